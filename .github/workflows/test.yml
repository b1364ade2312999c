# Checks the formatting, and runs the tests on x86-64 and on native arm64.
# test/README.md describes the targets.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # Other versions of clang-format give other results, so this uses that of Debian 12.
  format:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    container:
      image: debian:12
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
      - run: test/tools/deps style
      - run: test/tools/format

  test:
    name: ${{ matrix.target }} (${{ matrix.runner }})
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        target:
          - test
          - test-installcheck
          - test-versions ARGS='15 release assertions sanitizers'
          - test-versions ARGS='16 release assertions sanitizers'
          - test-versions ARGS='17 release assertions sanitizers'
          - test-versions ARGS='18 release assertions sanitizers'
          - test-versions ARGS='19 release assertions sanitizers'
          - test-versions ARGS='18-cassert'
          - test-versions ARGS='18 pgvector'
    # The tests install Debian's packages. The chroot of PostgreSQL 19 needs privileges, and
    # directories outside the container's overlay file system. Crash tests need an init process.
    container:
      image: debian:12
      options: --privileged --init --shm-size 2g
      volumes: ["tmp:/tmp", "var-tmp:/var/tmp"]
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: make ${{ matrix.target }}
