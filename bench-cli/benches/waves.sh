#!/bin/sh
# Times the whole default command in real time, and compares its medians with those of runs that are strictly apart.
# Usage: waves.sh BENCH_CLI SOURCE, on an idle machine. With SERIAL=no, it leaves out the comparison.
set -eu
bench=$1 source=$2
work=$(mktemp -d)

sweep() {
    "$bench" sweep --source "$source" --challenge 3e --real-time --seed 1 --no-plots "$@"
}

begin=$(date +%s)
sweep --out "$work/waves"
listed=$(($(date -r "$work/waves/sweep.csv" +%s) - $(date -r "$work/waves/sweep.toml" +%s)))
echo "the listed timeouts: $listed s; the whole answer: $(($(date +%s) - begin)) s; the runs are in $work"

if [ "${SERIAL:-yes}" != no ]; then
    # Given by name, the timeouts are not followed by a search.
    timeouts=$(sed -n 's/^batch_timeout = //p' "$work/waves/sweep.toml" | tr -d '[]" ')
    "$bench" sweep --spec "$work/waves" --batch-timeout "$timeouts" --jobs 1 --no-plots --out "$work/serial"
    "$bench" plot "$work/waves" --format markdown
    "$bench" plot "$work/serial" --format markdown
fi
