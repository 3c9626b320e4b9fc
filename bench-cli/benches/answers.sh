#!/bin/sh
# Measures how soon `sweep --source` shows its first verdict and its answer, and when it ends.
# Usage: answers.sh BENCH_CLI FOLDER... [-- FLAG...], on an idle machine. Each FOLDER has the source of a node.
# LIMIT is the seconds after which a sweep is stopped (300), and OUT the folder for the sweeps and their logs.
set -eu
bench=$(realpath "$(command -v "$1")")
shift
limit=${LIMIT:-300}
out=${OUT:-$(mktemp -d)}
mkdir -p "$out"
folders=
while [ $# -gt 0 ] && [ "$1" != -- ]; do
    folders="$folders$1
"
    shift
done
[ $# -eq 0 ] || shift

milliseconds() {
    echo $(($(date +%s%N) / 1000000))
}

# Puts the seconds since the call before each line.
stamp() {
    begin=$(milliseconds)
    while IFS= read -r line; do
        elapsed=$(($(milliseconds) - begin))
        printf '%d.%d\t%s\n' $((elapsed / 1000)) $((elapsed % 1000 / 100)) "$line"
    done
}

# Prints the time of the first line of the log $2 that matches $1.
first() {
    grep -E -m 1 "$1" "$2" | cut -f 1
}

echo "logs: $out" >&2
printf 'node\tfirst run starts (s)\tfirst verdict or figure (s)\tanswer (s)\tall (s)\truns\texit status\n'
printf '%s' "$folders" | while IFS= read -r folder; do
    name=$(realpath "$folder" | tr / '\n' | tail -n 2 | paste -s -d -)
    while [ -e "$out/$name.log" ]; do name=$name+; done
    log=$out/$name.log
    # The first build fetches and compiles the node's dependencies, which is not the sweep's time.
    "$bench" sweep --source "$folder" "$@" --node-count 1 --time-limit 1 --recovery 1 --batch-timeout none --runs 1 --no-plots \
        --out "$out/$name-build" </dev/null >"$out/$name-build.log" 2>&1 || true
    {
        status=0
        timeout -s INT -k 20 "$limit" "$bench" sweep --source "$folder" --out "$out/$name" "$@" </dev/null 2>&1 || status=$?
        echo "exit status $status"
    } | stamp >"$log"
    all=$(tail -n 1 "$log" | cut -f 1)
    status=$(tail -n 1 "$log" | cut -d ' ' -f 3)
    answer=$(first 'Ctrl-C keeps (this|the simulated) result' "$log")
    [ -n "$answer" ] || [ "$status" = 124 ] || answer=$all
    runs=$(find "$out/$name" -name sweep.csv -exec tail -q -n +2 {} + 2>/dev/null | wc -l)
    start=$(first 'Measuring your' "$log")
    verdict=$(first 'Provisional|[0-9] msgs/op|msgs/op [0-9]' "$log")
    printf '%s\t%s\t%s\t%s\t%s\t%s\t%s\n' "$name" "${start:--}" "${verdict:--}" "${answer:--}" "$all" "$runs" "$status"
done
