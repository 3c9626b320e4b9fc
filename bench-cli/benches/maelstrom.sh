#!/bin/sh
# Compares a sweep with a shell loop around real Maelstrom, in time and in the figures.
# Usage: maelstrom.sh BENCH_CLI MAELSTROM NODE [RUNS], with absolute paths, on an idle machine.
set -eu
bench=$1 maelstrom=$2 node=$3 runs=${4:-10}
work=$(mktemp -d)
cd "$work"

began=$(date +%s)
for _ in $(seq "$runs"); do
    BATCH_TIMEOUT_MS=200 "$maelstrom" test -w broadcast --bin "$node" --node-count 25 --time-limit 20 --rate 100 \
        --latency 100 >loop.log 2>&1
done
between=$(date +%s)
"$bench" sweep --maelstrom "$maelstrom" --bin "$node" --batch-timeout 200 --runs "$runs" --no-plots -q --out sweep
ended=$(date +%s)

"$bench" import store --batch-timeout "$(yes 200 | head -n "$runs" | paste -sd, -)" --out loop >/dev/null
"$bench" plot loop --format markdown
"$bench" plot sweep --format markdown
echo "loop: $((between - began)) s, sweep: $((ended - between)) s; the runs are in $work"
