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
          - make props
          - make soak-embedded
          - cargo test --locked --workspace --test it -- --ignored sweep::interruption_table
    env:
      REQUIRE_TEST_TOOLS: 1
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: rustup update --no-self-update stable
      - run: ${{ matrix.command }}

  # All tests, with other seeds than the fixed ones. A failure has usually found a fault of the product.
  other-seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        draw: [1, 2, 3]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: rustup update --no-self-update stable
      - run: |
          seed=$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')
          seeds=("BENCH_CLI_TEST_SEED=$seed" "PROPTEST_RNG_SEED=$seed")
          echo "To repeat these tests: ${seeds[*]} make test-all" | tee -a "$GITHUB_STEP_SUMMARY"
          sudo env "PATH=$PATH" "HOME=$HOME" SKIP_LINTS=1 "${seeds[@]}" .ci/run
