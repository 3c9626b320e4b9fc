name: CI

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
  # The toolchain is pinned, since each new clippy or rustdoc has new warnings.
  lint:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      RUSTUP_TOOLCHAIN: "1.100.1"
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: >-
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --no-self-update --profile minimal --component clippy,rustfmt
          --target aarch64-unknown-linux-gnu
      - run: python3 -m venv ~/linters && ~/linters/bin/pip install -r .ci/linters.txt && echo ~/linters/bin >> "$GITHUB_PATH"
      - run: make lint lint-scripts doc check-fuzz check-portable check-aarch64

  # A job of its own, since a new advisory can fail it without a change here.
  deny:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup update --no-self-update stable
      - run: cargo install --locked cargo-deny
      - run: make deny

  # The oldest Rust that the README promises, which is rust-version in Cargo.toml.
  oldest-rust:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      RUSTUP_TOOLCHAIN: "1.100"
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --no-self-update --profile minimal
      - run: cargo build --locked --workspace --all-targets

  # All tests, with the latest Rust, and with debug assertions in every crate.
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: rustup update --no-self-update stable
      # The tests need root for their private Slurm, and for mount and PID namespaces.
      - run: sudo env "PATH=$PATH" "HOME=$HOME" SKIP_LINTS=1 CARGO_PROFILE_DEV_DEBUG_ASSERTIONS=true .ci/run

  # Tests that need Linux (/proc, Slurm) are left out by cfg(linux). The tests in real_time measure
  # timers, for which shared macOS machines are too busy. They are also too busy for the skipped modules, which start
  # dozens of nodes at once: macOS has no simulated time.
  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: rustup update --no-self-update stable
      - run: >-
          cargo test --locked --workspace --lib --bins --test it --
          --skip test::misbehaviour:: --skip test::protocol:: --skip test::workloads:: --skip docs::examples::
      - run: cargo test --locked --workspace --doc
