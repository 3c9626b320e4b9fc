#!/bin/sh
# Compares a sweep with `--jobs 1` and with a shell loop around real Maelstrom, in time and in the figures.
# Usage: maelstrom.sh BENCH_CLI MAELSTROM NODE [RUNS], with absolute paths, on an idle machine.
set -eu
bench=$1 maelstrom=$2 node=$3 runs=${4:-10}
work=$(mktemp -d)
cd "$work"

loop() {
    for _ in $(seq "$runs"); do
        BATCH_TIMEOUT_MS=200 "$maelstrom" test -w broadcast --bin "$node" --node-count 25 --time-limit 20 --rate 100 \
            --latency 100
    done
}

sweep() {
    "$bench" sweep --maelstrom "$maelstrom" --bin "$node" --batch-timeout 200 --runs "$runs" --no-plots "$@"
}

# Runs a command, and prints how many seconds it took.
seconds() {
    began=$(date +%s)
    "$@" >>log 2>&1 || { tail log >&2; exit 1; }
    echo $(($(date +%s) - began))
}

# Prints a row of the table: a name, a time, and the means of the runs in a sweep's folder.
row() {
    awk -F, -v name="$1" -v seconds="$2" '
        function mean(column) { return sum[column] / (NR - 1) }
        NR == 1 { split($0, columns) }
        NR > 1 { for (i in columns) sum[columns[i]] += $i }
        END {
            printf "| %s | %d s | %.0f | %.2f | %.0f ms | %.0f ms |\n", name, seconds, mean("operations"),
                mean("msgs_per_op"), mean("stable_p50_ms"), mean("stable_max_ms")
        }' "$3/sweep.csv"
}

echo "| $runs runs | time | operations | msgs/op | median | max |"
echo "|---|--:|--:|--:|--:|--:|"
took=$(seconds sweep --out default)
row "sweep" "$took" default
took=$(seconds sweep --jobs 1 --out apart)
row "sweep --jobs 1" "$took" apart
took=$(seconds loop)
"$bench" import store --batch-timeout "$(yes 200 | head -n "$runs" | paste -sd, -)" --out loop >>log 2>&1
row "a shell loop" "$took" loop
echo "The runs are in $work"
