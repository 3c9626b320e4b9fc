# The targets that measure this folder. The Makefile includes this file, so run them from the repository's root.

##@ Measurements in results/
.PHONY: first
first: build ## Sweep tree and hub in simulated time, into results/first-plot
	$(BENCH) sweep --out results/first-plot --force --engine simulated --strategy tree,hub --seed 1

# About 12 minutes, since the runs mostly sleep.
REFERENCE_FLAGS ?= --engine embedded --strategy tree,hub,direct --batch-timeout 0,50,100,200,300,400,500,600,800,1000,1400,1800 --runs 5 \
	--seed 1 --jobs 8
# Simulated runs take milliseconds, so this sweep has more timeouts and repetitions.
SIMULATED_FLAGS ?= --engine simulated --strategy tree,hub,direct --batch-timeout 0,25,50..=800:50,1000..=1800:200 --runs 25 --seed 1

.PHONY: reference
reference: build ## Sweep all strategies in real and in simulated time, into results/reference*
	$(BENCH) sweep --out results/reference --force $(REFERENCE_FLAGS)
	$(BENCH) sweep --out results/reference-simulated --force $(SIMULATED_FLAGS)

# 20 runs of each configuration of the bundled node in the README.
RECORD_FLAGS ?= --engine embedded --strategy hub,direct --batch-timeout 0,485,1740 --runs 20 --seed 1 --jobs 10

.PHONY: records
records: build ## Run the node's best configurations in real time, into results/records
	$(BENCH) sweep --out results/records --force $(RECORD_FLAGS)

.PHONY: records-maelstrom
records-maelstrom: build ## Measure the node's best configurations under Maelstrom: make records-maelstrom MAELSTROM=FOLDER
	$(BENCH) sweep --out results/records-maelstrom --force --maelstrom $(or $(MAELSTROM),./maelstrom) \
		--strategy hub --batch-timeout 380,450,1740 --runs 10

JITTER_FLAGS := --force --engine simulated --latency-dist uniform,exponential --batch-timeout 300,800,1500 --runs 10 --seed 1

.PHONY: jitter
jitter: build ## Compare the hub with a plain star when latencies vary, into target/jitter
	$(CARGO) build --release --locked -p glomers-node --example star
	$(BENCH) sweep --out target/jitter/hub $(JITTER_FLAGS)
	$(BENCH) sweep --out target/jitter/star $(JITTER_FLAGS) --bin $(or $(CARGO_TARGET_DIR),target)/release/examples/star

# Each command has the exit status 1 if a median is outside the limits, and the next one runs all the same.
PARITY := $(BENCH) parity --out results/parity
PARITY_FLAGS ?= --runs 14 --jobs 8

.PHONY: parity
parity: build ## Compare the engines with recorded runs of real Maelstrom, and with each other, into results/parity
	$(PARITY)/embedded $(PARITY_FLAGS) --force || [ $$? = 1 ]
	$(PARITY)/simulated --engine simulated --runs 100 --seed 1 --force || [ $$? = 1 ]
	$(PARITY)/simulated-tree --from results/parity/simulated --reference tree || [ $$? = 1 ]
	$(PARITY)/engines --recorded results/reference --engine simulated --force || [ $$? = 1 ]

# Processes in simulated time.
PROCESSES := --engine simulated --bin $(or $(CARGO_TARGET_DIR),target)/release
# 20 challenge runs with all faults, and 20 with partitions alone.
KILL_FLAGS ?= $(PROCESSES)/glomers-node --node-args '--strategy hub --batch-timeout {batch_timeout}' --label hub \
	--batch-timeout 200 --nemesis-interval 5s --runs 20 --seed 1

.PHONY: kills
kills: build ## Partition, kill and pause the bundled node every 5 s, into results/kills
	$(BENCH) sweep --out results/kills/all --force $(KILL_FLAGS) --nemesis partition,kill,pause
	$(BENCH) sweep --out results/kills/partition --force $(KILL_FLAGS) --nemesis partition

# Challenge 5c, and the same with ten clients per node.
KAFKA_FLAGS ?= $(PROCESSES)/examples/log --challenge 5c --concurrency 2n,10n --batch-timeout 0,1,2,5,10,20,50,100 \
	--runs 3 --seed 1

.PHONY: kafka
kafka: build ## Sweep the batch timeout of the replicated log in node/examples, into results/kafka
	$(CARGO) build --release --locked -p glomers-node --example log
	$(BENCH) sweep --out results/kafka --force $(KAFKA_FLAGS)

.PHONY: tuned
tuned: build ## Tune for 3d in simulated time, then confirm with 30 runs of each recommendation in real time, into results/tuned
	$(BENCH) tune --engine simulated --limit 3d --seed 2 --out results/tuned --force
	$(BENCH) confirm results/tuned --limit 3d --engine embedded --runs 30 --jobs 6 --out results/tuned/embedded --force

.PHONY: tables
tables: ## Interrupt sweeps, and print the table of interruptions.md
	$(CARGO) test --locked --workspace --test it -- --include-ignored --nocapture sweep::interruption_table::

# On an idle machine this takes 40 minutes, without the runs of real Maelstrom.
.PHONY: results
results: first reference records parity kills kafka tuned tables ## Measure everything in results again
