#!/usr/bin/env bash
# Runs each argument as a command that runs tests, even after a failure, and ends with one total.
set -uo pipefail

log=$(mktemp)
trap 'rm -f "$log"' EXIT
status=0
for command in "$@"; do
    echo "$command"
    sh -c "$command" 2>&1 | tee -a "$log" || status=1
done

# To cargo, a skipped test has passed. common/skip.rs prints the lines that tell them apart.
awk -v status=$status -v seconds=$SECONDS '
    /^ +(Running|Doc-tests) / { binary++ }
    /^test result: / { passed += $4; failed += $6; ignored += $8 }
    /^---- .* stdout ----$/ { failures = failures "  " $2 "\n" }
    match($0, /skipped [^ ]+, which needs .*/) {
        split(substr($0, RSTART + 8), part, ", which needs ")
        if (!seen[binary, part[1]]++) skipped++
        if (!seen[binary, part[1], part[2]]++) tests[part[2]] = tests[part[2]] "  " part[1] "\n"
    }
    END {
        for (need in tests) printf "\nSkipped for lack of %s:\n%s", need, tests[need]
        if (failures) printf "\nFailed:\n%s", failures
        if (status && !failed) print "\nA command failed outside any test; its error is above."
        printf "\n%d passed, %d failed, %d skipped, in %d min %d s. ", passed - skipped, failed, skipped, seconds / 60, seconds % 60
        printf "%d slow tests have targets of their own; see make help.\n", ignored
    }' "$log"
exit $status
