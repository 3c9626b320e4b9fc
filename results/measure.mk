# The targets that measure this folder. The Makefile includes this file, so run them from the repository's root.

##@ Measurements in results/
.PHONY: hub-maelstrom
hub-maelstrom: build ## Measure the README's plot under Maelstrom: make hub-maelstrom MAELSTROM=FOLDER
	$(BENCH) sweep --out results/hub-maelstrom --force --maelstrom $(or $(MAELSTROM),./maelstrom) \
		--strategy tree,hub --batch-timeout 400,800,1200
	$(BENCH) plot results/hub-maelstrom --plot trade-off --y steady,msgs --no-limits -o results/hub-maelstrom/trade-off.png

RECORD_FLAGS ?= --engine embedded --strategy hub,direct --batch-timeout 0,485,1740 --runs 20 --seed 1 --jobs 10

.PHONY: records
records: build ## Run the node's best configurations in real time, into results/records
	$(BENCH) sweep --out results/records --force $(RECORD_FLAGS)

.PHONY: records-maelstrom
records-maelstrom: build ## Measure the node's best configurations under Maelstrom: make records-maelstrom MAELSTROM=FOLDER
	$(BENCH) sweep --out results/records-maelstrom --force --maelstrom $(or $(MAELSTROM),./maelstrom) \
		--strategy hub --batch-timeout 380,450,1740 --runs 10

# To vary another setting, add it: make jitter SWEEP_FLAGS='--node-count 100'.
JITTER_FLAGS := --force --engine simulated --latency-dist uniform,exponential --batch-timeout 300,800,1500 --runs 10 --seed 1 $(SWEEP_FLAGS)

.PHONY: jitter
jitter: build ## Compare the hub with a plain star when latencies vary, into target/jitter
	$(CARGO) build --release --locked -p glomers-node --example star
	$(BENCH) sweep --out target/jitter/hub $(JITTER_FLAGS)
	$(BENCH) sweep --out target/jitter/star $(JITTER_FLAGS) --bin $(or $(CARGO_TARGET_DIR),target)/release/examples/star

# Each command has the exit status 1 if a median is outside the limits, and the next one runs all the same.
PARITY := $(BENCH) parity --out results/parity
PARITY_FLAGS ?= --runs 14 --jobs 8

.PHONY: parity
parity: build ## Compare the engines with recorded runs of Maelstrom, into results/parity
	$(PARITY)/embedded $(PARITY_FLAGS) --force || [ $$? = 1 ]
	$(PARITY)/simulated --engine simulated --runs 100 --seed 1 --force || [ $$? = 1 ]

# Challenge 5c, and the same with ten clients per node.
KAFKA_FLAGS ?= --engine simulated --bin $(or $(CARGO_TARGET_DIR),target)/release/examples/log --challenge 5c --concurrency 2n,10n \
	--batch-timeout 0,1,2,5,10,20,50,100 --runs 3 --seed 1

.PHONY: kafka
kafka: build ## Sweep the batch timeout of the replicated log in node/examples, into results/kafka
	$(CARGO) build --release --locked -p glomers-node --example log
	$(BENCH) sweep --out results/kafka --force $(KAFKA_FLAGS)

.PHONY: results
results: records parity kafka ## Measure all folders again that need no Maelstrom

##@ Slower checks
.PHONY: interruptions
interruptions: ## Interrupt sweeps with each signal, and print which runs and processes remain
	$(CARGO) test --locked --workspace --test it -- --include-ignored --nocapture sweep::interruption_table::
