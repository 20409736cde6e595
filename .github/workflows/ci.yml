# SPDX-License-Identifier: LGPL-2.1-or-later
# Each job runs one script that also works on any Debian 12 machine with GCC 16. Put logic into the scripts, not here.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: tests
            command: .ci/run
          - name: quickstart
            command: tools/quickstart
          - name: lint
            command: tests/run --long lint
          - name: portability
            command: tests/run --long portability
    container:
      image: debian:12
      # The tests create namespaces and mounts, and User-Mode Linux executes its memory from /dev/shm.
      options: --privileged --init --tmpfs /dev/shm:exec,size=4g
    steps:
      # Without Git, the checkout would have no repository. Some tests list its files or build an earlier commit.
      - name: Install Git
        run: |
          apt-get update -q
          apt-get install -q -y --no-install-recommends git ca-certificates
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - run: .github/install-gcc /opt/gcc /usr/local/bin
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - if: github.event_name != 'schedule' || matrix.name != 'tests'
        run: ${{ matrix.command }}
      - if: github.event_name == 'schedule' && matrix.name == 'tests'
        run: tests/run --all
      # The result depends on the date, so it must not decide whether a commit passes.
      - if: github.event_name == 'schedule' && matrix.name == 'tests'
        run: tests/run --daily
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.name }}
          # An artifact cannot contain a file with a colon in its name.
          path: |
            build-test/logs
            build-test/release/*.log
            !**/*:*
