name: Weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The tests that are too long for each push. `make timing` is missing, since it needs an idle machine.
  long-tests:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        command:
          - make statistical
          - make soak-embedded
          - cargo test --locked --workspace --test it -- --ignored sweep::interruption_table
    env:
      REQUIRE_TEST_TOOLS: 1
    steps:
      - uses: actions/checkout@v7
      - run: rustup update --no-self-update stable
      - run: ${{ matrix.command }}
