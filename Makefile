# `make help` lists the targets. A newcomer needs two of them: `make sweep` and `make test`.

CARGO ?= cargo
# A clean build is faster without incremental compilation. To edit and test in turn, export CARGO_INCREMENTAL=1.
ONE_BUILD := CARGO_INCREMENTAL=$(or $(CARGO_INCREMENTAL),0)
# Wherever cargo builds it.
BENCH := $(CARGO) run --release --locked --quiet --bin bench-cli --
# The folder of the sweep. By default bench-cli names a new one, such as results/sweep-20260131-120000. With
# `make sweep OUT=results/mine`, the same command resumes the sweep, and SWEEP_FLAGS=--force starts over.
OUT ?=
# More flags, such as SWEEP_FLAGS='--strategy hub,direct --runs 5'.
SWEEP_FLAGS ?=

.DEFAULT_GOAL := help

.PHONY: help
# A line that begins with ##@ names the group of the targets below it. A group may be continued further down.
help:
	@awk -F ':.*## ' '/^##@ / { group = substr($$0, 5); if (!(group in lines)) order[++groups] = group; lines[group] = lines[group] } \
		/^[a-z0-9-]+:.*## / { lines[group] = lines[group] sprintf("  make %-18s %s\n", $$1, $$2) } \
		END { for (i = 1; i <= groups; i++) printf "%s%s\n%s", (i > 1 ? "\n" : ""), order[i], lines[order[i]] }' $(MAKEFILE_LIST)

##@ To begin with

.PHONY: build
build: ## Build the node and bench-cli (release)
	$(CARGO) build --release --locked

# The default sweep takes seconds without optimisation, which would take minutes. Any other gets a release build.
PROFILE ?= $(if $(SWEEP_FLAGS),release,dev)
# With the features that tests turn on, `make test` compiles no library a second time.
AS_IN_TESTS := --features bench-cli/as-in-tests
QUICK := $(ONE_BUILD) $(CARGO) run --profile $(PROFILE) --locked $(if $(filter dev,$(PROFILE)),$(AS_IN_TESTS)) --bin bench-cli --

# The tutorial's tree beside the default strategy, unless SWEEP_FLAGS chooses the node.
STRATEGIES := $(if $(filter --strateg% --bin% --spec% --node-args% strategy=%,$(SWEEP_FLAGS)),,--strategy tree,hub)

.PHONY: sweep
sweep: ## Sweep the bundled node's batch timeout: CSV, plots and a report
	$(QUICK) sweep $(if $(OUT),--out $(OUT)) $(STRATEGIES) $(SWEEP_FLAGS)

TUTORIAL := $(or $(OUT),results/tutorial-$(shell date +%Y%m%d-%H%M%S)/ours)

.PHONY: tutorial
tutorial: ## Sweep the tutorial's timeouts, and compare our figures with its published table
	$(QUICK) sweep --out $(TUTORIAL) --strategy tree --batch-timeout 10,20,50,100,200,500,1000,2000 --challenge 3e --seed 1 $(SWEEP_FLAGS)
	@# The published table was fitted over all timeouts. Only the two fits and the figure's path are shown here.
	@said=$$($(QUICK) plot results/tutorial/between-servers/table.csv $(TUTORIAL) --fit-range .. --plot trade-off --y median,max -o $(TUTORIAL)/tutorial.png \
		--rename "table, unknown settings (between-servers)=the tutorial's figures (Maelstrom)" 2>&1) || { echo "$$said" >&2; exit 1; }; \
		echo; echo "$$said" | sed -n '/^ series /,/^Latency in ms/p; /^warning/p; /^drew /p'

.PHONY: plot
plot: ## Redraw plots and report: make plot OUT=results/NAME
	$(if $(OUT),,$(error no sweep given; use make plot OUT=results/NAME))
	$(QUICK) plot $(OUT)

TEST := $(CARGO) test --locked --workspace $(AS_IN_TESTS)
# Only the tests or nodes whose names contain one of these words, such as ONLY=answer::,plan:: or ONLY=erlang.
ONLY ?=
# More flags of bench-cli/crates/test-pool, such as POOL_FLAGS=--record.
POOL_FLAGS ?=
POOL := $(CARGO) run --locked --quiet $(AS_IN_TESTS) --bin test-pool -- $(if $(ONLY),--only $(ONLY)) $(POOL_FLAGS)

.PHONY: test
test: ## Run the quick tests, or with ONLY the named tests of both tiers
	$(ONE_BUILD) $(TEST) --no-run
	@$(ONE_BUILD) $(POOL) $(if $(ONLY),,--tier quick) --doc -- $(TEST)

##@ While you change the code
.PHONY: test-slow
test-slow: ## Run the slow tests, whose names begin with slow_
	$(ONE_BUILD) $(TEST) --no-run
	@$(ONE_BUILD) $(POOL) --tier slow -- $(TEST)

.PHONY: test-all
test-all: ## Run the quick and the slow tests
	$(ONE_BUILD) $(TEST) --no-run
	@$(ONE_BUILD) $(POOL) --doc -- $(TEST)

.PHONY: check
check: ## Run the tests that start no node, with an incremental build
	$(TEST) --lib --no-run
	@$(POOL) -- $(TEST) --lib

# Such as aarch64-unknown-linux-gnu. The default is this machine.
TARGET ?=

##@ Packages
.PHONY: dist
dist: ## Pack an archive and a wheel, with checksums, into target/dist (needs bench-cli/dist/requirements.txt)
	bench-cli/dist/pack.sh $(TARGET)

LICENCES := bench-cli/LICENSE-THIRD-PARTY

# Without the network, the result depends only on Cargo.lock.
.PHONY: licences
licences: ## List the licences of the libraries and the font again, after a change of Cargo.lock (needs cargo-about)
	$(CARGO) fetch --locked
	$(CARGO) about generate --frozen --fail -m bench-cli/Cargo.toml -c bench-cli/dist/about.toml -o $(LICENCES) bench-cli/dist/about.hbs
	cat bench-cli/crates/bench-report/assets/fonts/LICENSE-Roboto >>$(LICENCES)

CONTAINER_ENGINE ?= $(if $(shell command -v docker),docker,podman)
# More Debian packages for the image, such as PACKAGES=default-jre-headless.
PACKAGES ?=

.PHONY: image
image: ## Build the container image localhost/bench-cli (needs Docker or Podman)
	$(CONTAINER_ENGINE) build -t localhost/bench-cli --build-arg 'PACKAGES=$(PACKAGES)' -f bench-cli/dist/Containerfile .

.PHONY: image-dev
image-dev: ## Build the image localhost/bench-cli-dev, which also has Go and Rust, for --source
	$(CONTAINER_ENGINE) build -t localhost/bench-cli-dev --target dev -f bench-cli/dist/Containerfile .

##@ Other platforms
.PHONY: check-aarch64
check-aarch64: ## Type-check simtime for aarch64 (needs that target's standard library)
	$(CARGO) check --locked -p simtime --all-targets --target aarch64-unknown-linux-gnu

.PHONY: test-aarch64
test-aarch64: ## Test simulated time on aarch64, in qemu (needs what bench-cli/tests/aarch64/run.sh lists)
	bench-cli/tests/aarch64/run.sh

# Docker's profile: seccomp/default.json of github.com/moby/profiles.
SECCOMP ?=

.PHONY: test-container
test-container: ## Test simulated time in podman: make test-container SECCOMP=default.json
	$(if $(SECCOMP),,$(error no profile given; download seccomp/default.json of github.com/moby/profiles, and add SECCOMP=default.json))
	bench-cli/tests/container/run.sh $(SECCOMP)

PORTABLE := $(CARGO) test --locked --workspace --features bench-cli/portable --no-fail-fast

# As on macOS, the folder for temporary files is behind a symbolic link, and the soft limit on open files is 256.
.PHONY: test-portable
test-portable: ## Run the tests with the code for macOS, on Linux
	$(PORTABLE) --no-run
	work=$$(mktemp -d) && trap 'rm -rf $$work' EXIT && mkdir $$work/private && ln -s private $$work/tmp && \
		ulimit -Sn 256 && export TMPDIR=$$work/tmp && $(PORTABLE) --lib --examples --test it -- --test-threads=4 && \
		$(PORTABLE) --test real_time

.PHONY: check-portable
check-portable: ## Type-check the code for macOS and its tests, on Linux
	$(CARGO) check --locked -p bench-cli --features portable --bins --test it --test real_time

# --config skips the build script of mimalloc, whose C code would need Apple's SDK.
.PHONY: check-apple
check-apple: ## Type-check all code for both Apple targets (needs their standard libraries)
	$(CARGO) check --locked --workspace --all-targets $(foreach target,aarch64-apple-darwin x86_64-apple-darwin, \
		--target $(target) --config 'target.$(target).mimalloc.rustc-link-lib=[]')

##@ Packages
.PHONY: test-wheel
test-wheel: ## Install the wheel of make dist into a new virtual environment, and use it
	bench-cli/dist/test-wheel.sh

##@ Slower checks
.PHONY: statistical
statistical: ## Run the statistical tests: error rates of intervals, compare and tune, a report of 20,000 runs, and mutants
	$(CARGO) test --release --locked --no-fail-fast -p bench-cli -p bench-data -p bench-analysis -p bench-sweep --lib --test it -- --ignored --show-output \
		statistical sweep::large::
	$(MAKE) mutation

# Flags of bench-cli/tests/mutation/run.py, such as MUTATION_FLAGS='--count 60 --seed 2'.
MUTATION_FLAGS ?=

.PHONY: mutation
mutation: build ## Check the results of sweeps on mutants of the Go examples (needs Go and Python)
	bench-cli/tests/mutation/test_oracle.py
	bench-cli/tests/mutation/run.py $(or $(CARGO_TARGET_DIR),target)/release/bench-cli $(MUTATION_FLAGS)

.PHONY: timing
timing: ## Run the tests with upper limits on real time (needs an idle machine, and Python)
	$(ONE_BUILD) $(TEST) --test real_time -- --ignored --test-threads=1 timing_

# A factor on the number of cases of `make test`.
PROPS_CASES_FACTOR ?= 20
# Chosen at random. To repeat a failure, pass the printed seed: `make props PROPTEST_RNG_SEED=…`.
PROPTEST_RNG_SEED := $(or $(PROPTEST_RNG_SEED),$(shell od -An -N4 -tu4 /dev/urandom | tr -d ' '))
# The integration tests with properties. Unit tests take seconds, so all of them run.
PROPS_MODULES := parsers:: typed_tables:: faults::everyone day::

.PHONY: props
props: ## Run the property tests on PROPS_CASES_FACTOR (20) times as many cases, from a fresh seed
	export PROPTEST_RNG_SEED=$(PROPTEST_RNG_SEED) PROPS_CASES_FACTOR=$(PROPS_CASES_FACTOR) && \
		$(CARGO) test --locked --workspace --lib && \
		$(CARGO) test --locked --workspace --test it -- $(PROPS_MODULES)

##@ While you change the code
.PHONY: doc
doc: ## Build the documentation, private items included; a warning is an error
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc --locked --workspace --no-deps --document-private-items --lib --examples

.PHONY: lint
lint: ## Check formatting and lints as CI does
	$(CARGO) fmt --all --check
	$(CARGO) clippy --locked --workspace --all-targets -- -D warnings

.PHONY: lint-scripts
lint-scripts: ## Lint Python, Go, JavaScript and shell (needs ruff, mypy, shellcheck and Go)
	.ci/lint-scripts

# The bench-cli of another checkout to compare with, for example BASELINE=old/target/release/bench-cli.
BASELINE ?=
# A broadcast node to measure in place of the example in Go.
NODE ?=

# More nodes to run: a file with the path of a program and its flags for `bench-cli test` on each line.
NODES ?=

##@ Slower checks
.PHONY: clocks
clocks: ## Compare runs in simulated time with runs in real time (about 10 minutes)
	$(if $(NODES),NODES=$(abspath $(NODES))) ONLY='$(ONLY)' $(CARGO) bench --locked -p bench-cli --bench clocks

.PHONY: bench
bench: ## Measure simulated runs and sweeps, the embedded runner and the node (about 10 minutes, on an idle machine)
	BASELINE=$(abspath $(BASELINE)) NODE=$(abspath $(NODE)) $(CARGO) bench --locked -p bench-cli --bench processes
	BASELINE=$(abspath $(BASELINE)) $(CARGO) bench --locked -p bench-cli --bench cost
	$(CARGO) bench --locked -p bench-cli --bench embedded
	$(CARGO) bench --locked -p glomers-node --bench state_machine
	$(CARGO) build --release --locked -p glomers-node
	node/benches/process.py

# Flags of bench-cli/zoo/run.py, such as ZOO_FLAGS='--method correct'.
ZOO_FLAGS ?=

.PHONY: zoo
zoo: build ## Give soak two minutes for each bug in bench-cli/zoo (needs Go and Python)
	bench-cli/zoo/run.py $(or $(CARGO_TARGET_DIR),target)/release/bench-cli $(ZOO_FLAGS)

.PHONY: soak
soak: build ## Search 10,000 random simulated runs for lost values
	$(BENCH) soak --runs 10000

FUZZ_SECONDS ?= 60
# A stable toolchain does, without a sanitizer: no parser has unsafe code. Without --target, cargo-fuzz would instrument
# build scripts too, which cannot be linked then.
FUZZ_FLAGS := --sanitizer none --target $(shell rustc -vV | sed -n 's/^host: //p')

.PHONY: fuzz
fuzz: ## Fuzz every parser for FUZZ_SECONDS each (needs cargo-fuzz)
	export RUSTC_BOOTSTRAP=1 && cd bench-cli && for target in $$($(CARGO) fuzz list); do \
		$(CARGO) fuzz run $(FUZZ_FLAGS) $$target -- -max_total_time=$(FUZZ_SECONDS) -rss_limit_mb=2048 -timeout=10 \
			-print_final_stats=1 || exit 1; \
	done

# CUSTOM_LIBFUZZER_PATH skips the build of libFuzzer, which needs a C++ compiler.
.PHONY: check-fuzz
check-fuzz: ## Type-check the fuzz targets
	CUSTOM_LIBFUZZER_PATH=/none/libfuzzer.a $(CARGO) check --locked --manifest-path bench-cli/fuzz/Cargo.toml

.PHONY: deny
deny: ## Check the dependencies' advisories, licences and sources (needs cargo-deny)
	$(CARGO) deny check

.PHONY: soak-embedded
soak-embedded: build ## Check that SOAK_RUNS (40) short runs in a row leave memory, files and processes flat
	$(CARGO) build --locked
	$(CARGO) test --locked -p bench-cli --test real_time sweep_leaks:: -- --ignored --nocapture

##@ While you change the code
.PHONY: clean
clean: ## Remove all build products
	$(CARGO) clean

include results/measure.mk
