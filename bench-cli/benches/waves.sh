#!/bin/sh
# Compares a sweep in real time with the same under --jobs 1, in time and in the medians.
# Usage: waves.sh BENCH_CLI SOURCE TIMEOUTS, on an idle machine. TIMEOUTS should include that of the source.
set -eu
bench=$1 source=$2 timeouts=$3
work=$(mktemp -d)

# The limit is not that of a challenge, so no run with partitions follows.
sweep() {
    "$bench" sweep --source "$source" --real-time --seed 1 --max-latency 1m --no-plots "$@"
}

# Prints the seconds from a sweep's start to the last run of its grid. The search after it does not count.
seconds() {
    echo $(($(date -r "$1/sweep.csv" +%s) - $(date -r "$1/sweep.toml" +%s)))
}

# The first command finds the constant, and builds the node for each timeout.
sweep --batch-timeout "$timeouts" --runs 1 --time-limit 2s --recovery 5s -q --out "$work/builds" >/dev/null
flags="--spec $work/builds --runs 3 --time-limit 20s --recovery 10s"
# shellcheck disable=SC2086 # the flags are words
{
    sweep $flags --out "$work/waves"
    sweep $flags --jobs 1 --out "$work/serial"
}
waves=$(seconds "$work/waves") serial=$(seconds "$work/serial")
"$bench" plot "$work/waves" --format markdown
"$bench" plot "$work/serial" --format markdown
echo "waves: $waves s, --jobs 1: $serial s; the runs are in $work"
