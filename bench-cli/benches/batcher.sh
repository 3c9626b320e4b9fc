#!/bin/sh
# Measures what the batcher adds to the time of a simulated run of 3e, in alternating pairs.
# Usage: batcher.sh BENCH_CLI NODE [PAIRS], on an idle machine. NODE is the absolute path of a program that does not batch.
set -eu
bench=$1 node=$2 pairs=${3:-3}
cd "$(mktemp -d)"

# Prints the milliseconds of one run. It may miss the challenge's limits.
milliseconds() {
    begin=$(date +%s%N)
    "$bench" test --challenge 3e --bin "$node" --no-plots --keep none -q "$@" >/dev/null || [ $? = 1 ]
    echo $((($(date +%s%N) - begin) / 1000000))
}

for seed in $(seq "$pairs"); do
    alone=$(milliseconds --seed "$seed")
    batched=$(milliseconds --seed "$seed" --batcher --batch-timeout 200)
    echo "alone: $alone ms, with the batcher: $batched ms, which is $((100 * batched / alone)) %"
done
