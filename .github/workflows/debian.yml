# Runs one command of test.yml on Debian 12, and uploads the logs if it fails.
name: debian

on:
  workflow_call:
    inputs:
      runner: { type: string, required: true }
      command: { type: string, required: true }
      logs: { type: string, required: true, description: the name of the artifact }

jobs:
  run:
    runs-on: ${{ inputs.runner }}
    timeout-minutes: 180
    # The tests install Debian's packages. Chroots need privileges, and directories outside the
    # container's overlay file system. Crash tests need an init process.
    container:
      image: debian:12
      options: --privileged --init --shm-size 2g
      volumes: ["tmp:/tmp", "var-tmp:/var/tmp"]
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # .ci/lint compares its list of exemptions with earlier commits
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - run: ${{ inputs.command }}
      - if: failure()
        run: tar -czf logs.tar.gz --exclude='*_data' /tmp/hnswc-test.*/work/*log
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: ${{ inputs.logs }}
          path: logs.tar.gz
