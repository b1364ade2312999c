# Runs a few tests for each push, and all others each night. test/README.md describes the commands.
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  push:
    strategy:
      fail-fast: false
      matrix:
        include:
          - runner: ubuntu-24.04
            command: test/tools/deps style && test/tools/format && .ci/lint && make test-all
          - runner: ubuntu-24.04-arm
            command: make test
          - runner: ubuntu-24.04
            command: make test-versions ARGS='18 release installcheck pinned pgvector minor'
    uses: ./.github/workflows/debian.yml
    with:
      runner: ${{ matrix.runner }}
      command: ${{ matrix.command }}
      logs: logs-push-${{ strategy.job-index }}

  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: |
          brew install postgresql@18
          echo "$(brew --prefix postgresql@18)/bin" >>"$GITHUB_PATH"
      - run: make -j3 && make install
      - run: |
          initdb -D "$RUNNER_TEMP/data" -E UTF8 --locale=C
          pg_ctl -D "$RUNNER_TEMP/data" -l server.log -o '-c autovacuum=off' start
      # the SQL and isolation tests
      - run: make installcheck TAP_TESTS=
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-macos
          path: |
            server.log
            regression.diffs

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04]
        command:
          - test/run neon avx512 minor && make test-long
          - make test-versions ARGS='15 16'
          - make test-versions ARGS='17 19'
          - make test-versions ARGS='18 sanitizers'
          - make test-versions ARGS='18-cassert'
          - make test-packages
          - make test-endurance
        include:
          - runner: ubuntu-24.04-arm
            command: make test-all
    uses: ./.github/workflows/debian.yml
    with:
      runner: ${{ matrix.runner }}
      command: ${{ matrix.command }}
      logs: logs-nightly-${{ strategy.job-index }}
