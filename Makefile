# `make help` lists the targets. A newcomer needs two of them: `make sweep` and `make test`.

CARGO ?= cargo
# Wherever cargo builds it.
BENCH := $(CARGO) run --release --locked --quiet --bin bench-cli --
# The folder of the sweep. By default bench-cli names a new one, such as results/sweep-20260131-120000. With
# `make sweep OUT=results/mine`, the same command resumes the sweep, and SWEEP_FLAGS=--force starts over.
OUT ?=
# More flags, such as SWEEP_FLAGS='--strategy tree,hub --repetitions 5'.
SWEEP_FLAGS ?=
FUZZ_SECONDS ?= 60

.DEFAULT_GOAL := help

.PHONY: help
help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: build
build: ## Build the node and bench-cli (release)
	$(CARGO) build --release --locked

# Such as target/dist/bench-cli-0.2.0-x86_64-linux.tar.gz.
DIST := target/dist
DIST_NAME = bench-cli-$(shell sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)-$(shell uname -m)-$(shell uname -s | tr A-Z a-z)

.PHONY: dist
dist: build ## Pack the programs with manual pages and shell completions into target/dist
	rm -rf $(DIST) && mkdir -p $(DIST)/$(DIST_NAME)/man $(DIST)/$(DIST_NAME)/completions
	cp $(addprefix $(or $(CARGO_TARGET_DIR),target)/release/,bench-cli glomers-node) README.md LICENSE-* $(DIST)/$(DIST_NAME)
	cd $(DIST)/$(DIST_NAME) && ./bench-cli man > man/bench-cli.1 \
		&& for command in test soak sweep tune plot compare serve confirm merge check doctor; do ./bench-cli man $$command > man/bench-cli-$$command.1; done \
		&& for shell in bash zsh fish; do ./bench-cli completions $$shell > completions/bench-cli.$$shell; done
	tar -czf $(DIST)/$(DIST_NAME).tar.gz -C $(DIST) $(DIST_NAME)

.PHONY: sweep
sweep: build ## Sweep the bundled node's batch timeout: CSV, plots and a report
	$(BENCH) sweep $(if $(OUT),--out $(OUT)) $(SWEEP_FLAGS)

.PHONY: plot
plot: $(if $(OUT),build) ## Redraw plots and report: make plot OUT=results/NAME
	$(if $(OUT),,$(error no sweep given; use make plot OUT=results/NAME))
	$(BENCH) plot $(OUT)

# The sweep behind the README's plot: about 12 minutes, since the runs mostly sleep.
REFERENCE_FLAGS ?= --engine embedded --strategy tree,hub,direct --batch-timeout 0,50,100,200,300,400,500,600,800,1000,1400,1800 --repetitions 5 \
	--seed 1 --jobs 8
# Simulated runs take milliseconds, so this sweep has more timeouts and repetitions.
SIMULATED_FLAGS ?= --engine simulated --strategy tree,hub,direct --batch-timeout 0,25,50..=800:50,1000..=1800:200 --repetitions 25 --seed 1

.PHONY: reference
reference: build ## Sweep all strategies, embedded and simulated, into results/reference*
	$(BENCH) sweep --out results/reference --force $(REFERENCE_FLAGS)
	$(BENCH) sweep --out results/reference-simulated --force $(SIMULATED_FLAGS)

# 20 runs of each configuration in the README's table.
RECORD_FLAGS ?= --engine embedded --strategy hub,direct --batch-timeout 0,485,1740 --repetitions 20 --seed 1 --jobs 10

.PHONY: records
records: build ## Run the node's best configurations, embedded, into results/records
	$(BENCH) sweep --out results/records --force $(RECORD_FLAGS)

# Each command has the exit status 1 if a median is outside the limits, and the next one runs all the same.
PARITY := $(BENCH) parity --out results/parity
PARITY_FLAGS ?= --repetitions 14 --jobs 8

.PHONY: parity
parity: build ## Compare the engines with recorded runs of real Maelstrom, and with each other, into results/parity
	$(PARITY)/embedded $(PARITY_FLAGS) --force || [ $$? = 1 ]
	$(PARITY)/simulated --engine simulated --repetitions 100 --seed 1 --force || [ $$? = 1 ]
	$(PARITY)/simulated-tree --from results/parity/simulated --reference tree || [ $$? = 1 ]
	$(PARITY)/engines --recorded results/reference --engine simulated --force || [ $$? = 1 ]

# Processes in simulated time.
PROCESSES := --engine simulated --bin $(or $(CARGO_TARGET_DIR),target)/release
# 20 challenge runs with all faults, and 20 with partitions alone.
KILL_FLAGS ?= $(PROCESSES)/glomers-node --node-args '--strategy hub --batch-timeout {batch_timeout}' --label hub \
	--batch-timeout 200 --nemesis-interval 5s --repetitions 20 --seed 1

.PHONY: kills
kills: build ## Partition, kill and pause the bundled node every 5 s, into results/kills
	$(BENCH) sweep --out results/kills/all --force $(KILL_FLAGS) --nemesis partition,kill,pause
	$(BENCH) sweep --out results/kills/partition --force $(KILL_FLAGS) --nemesis partition

# Challenge 5c, and the same with ten clients per node.
KAFKA_FLAGS ?= $(PROCESSES)/examples/log --challenge 5c --concurrency 2n,10n --batch-timeout 0,1,2,5,10,20,50,100 \
	--repetitions 3 --seed 1

.PHONY: kafka
kafka: build ## Sweep the batch timeout of the replicated log in node/examples, into results/kafka
	$(CARGO) build --release --locked -p glomers-node --example log
	$(BENCH) sweep --out results/kafka --force $(KAFKA_FLAGS)

.PHONY: tuned
tuned: build ## Tune for 3d in simulated time, then confirm with 30 embedded runs of each recommendation, into results/tuned
	$(BENCH) tune --engine simulated --limit 3d --seed 2 --out results/tuned --force
	$(BENCH) confirm results/tuned --limit 3d --engine embedded --repetitions 30 --jobs 6 --out results/tuned/embedded --force

.PHONY: tables
tables: ## Interrupt sweeps and run misbehaving nodes, for the two tables in results
	INTERRUPTION_TABLE=$(CURDIR)/results/interruptions.md MISBEHAVIOUR_TABLE=$(CURDIR)/results/parity/misbehaviour.md \
		$(CARGO) test --locked --workspace --test it -- --include-ignored sweep::interruption_table:: test::misbehaviour::

# On an idle machine this takes 40 minutes, without the runs of real Maelstrom.
.PHONY: results
results: reference records parity kills kafka tuned tables ## Measure everything in results again

.PHONY: test
test: ## Run all tests but the slow statistical ones
	$(CARGO) test --locked --workspace --no-run
	$(CARGO) test --locked --workspace --lib --examples --test api --test it -- --test-threads=4
	$(CARGO) test --locked --workspace --test kernel --test stalls --test waits --test real_time
	$(CARGO) test --locked --workspace --doc

.PHONY: test-aarch64
test-aarch64: ## Test simulated time on aarch64, in qemu (needs what bench-cli/tests/aarch64/run.sh lists)
	bench-cli/tests/aarch64/run.sh

.PHONY: statistical
statistical: ## Run the slow tests: error rates of compare and tune, and a report of 20,000 runs
	$(CARGO) test --release --locked -p bench-cli --test it -- --ignored statistical:: sweep::large::
	$(CARGO) test --release --locked -p bench-sweep --lib -- --ignored statistical_

# A factor on the number of cases of `make test`.
PROPS_CASES_FACTOR ?= 20
# Chosen at random. To repeat a failure, pass the printed seed: `make props PROPTEST_RNG_SEED=…`.
PROPTEST_RNG_SEED := $(or $(PROPTEST_RNG_SEED),$(shell od -An -N4 -tu4 /dev/urandom | tr -d ' '))
# The integration tests with properties. Unit tests take seconds, so all of them run.
PROPS_MODULES := parsers:: faults::everyone

.PHONY: props
props: ## Run the property tests on PROPS_CASES_FACTOR (20) times as many cases, from a fresh seed
	export PROPTEST_RNG_SEED=$(PROPTEST_RNG_SEED) PROPS_CASES_FACTOR=$(PROPS_CASES_FACTOR) && \
		$(CARGO) test --locked --workspace --lib && \
		$(CARGO) test --locked --workspace --test it -- $(PROPS_MODULES)

.PHONY: doc
doc: ## Build the documentation, private items included; a warning is an error
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc --locked --workspace --no-deps --document-private-items --lib --examples

.PHONY: lint
lint: ## Check formatting and lints as CI does
	$(CARGO) fmt --all --check
	$(CARGO) clippy --locked --workspace --all-targets -- -D warnings

# The bench-cli of another checkout to compare with, for example BASELINE=old/target/release/bench-cli.
BASELINE ?=
# A broadcast node to measure in place of the example in Go.
NODE ?=

# More nodes to run: a file with the path of a program and its flags for `bench-cli test` on each line.
NODES ?=
# Only the nodes whose names contain one of these words, such as ONLY=erlang,gossip.py.
ONLY ?=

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
zoo: build ## Give soak two minutes for each of the 16 bugs in bench-cli/zoo (needs Go and Python)
	bench-cli/zoo/run.py $(or $(CARGO_TARGET_DIR),target)/release/bench-cli $(ZOO_FLAGS)

.PHONY: soak
soak: build ## Search 10,000 random simulated runs for lost values
	$(BENCH) soak --runs 10000

# A stable toolchain does, without a sanitizer: no parser has unsafe code. Without --target, cargo-fuzz would instrument
# build scripts too, which cannot be linked then.
FUZZ_FLAGS := --sanitizer none --target $(shell rustc -vV | sed -n 's/^host: //p')

.PHONY: fuzz
fuzz: ## Fuzz every parser for FUZZ_SECONDS each (needs cargo-fuzz)
	export RUSTC_BOOTSTRAP=1 && cd bench-cli && for target in $$($(CARGO) fuzz list); do \
		$(CARGO) fuzz run $(FUZZ_FLAGS) $$target -- -max_total_time=$(FUZZ_SECONDS) -rss_limit_mb=2048 -timeout=10 \
			-print_final_stats=1 || exit 1; \
	done

.PHONY: deny
deny: ## Check the dependencies' licences and sources (needs cargo-deny)
	$(CARGO) deny --config .deny.toml check licenses bans sources

.PHONY: soak-embedded
soak-embedded: build ## Check that SOAK_RUNS (40) short runs in a row leave memory, files and processes flat
	$(CARGO) build --locked
	$(CARGO) test --locked -p bench-cli --test real_time sweep_leaks:: -- --ignored --nocapture

.PHONY: clean
clean: ## Remove all build products
	$(CARGO) clean
