# Runs the README's two commands on new Debian systems. tests/integration/packaging/new_machine_check.sh reads the same commands from
# this file, so keep each command on one `- run:` line.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  debian:
    strategy:
      fail-fast: false
      matrix:
        suite: [bookworm, trixie] # Debian 12 and 13
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: debian:${{ matrix.suite }}
      options: --init # The tests kill processes, and an init process must reap the orphans.
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends make git ca-certificates
      # The checkout directory belongs to the runner's account, but the steps run as root.
      - run: git config --system --add safe.directory "$PWD"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: make run
      - run: make test
