#!/usr/bin/env bash
# Compiles unit tests without optimisation, which would take longer than they run. A profile cannot tell them from
# their library. Level 0 switches debug assertions on, unless a flag names them.
# Unlike dash, bash passes on the variable CARGO_BIN_EXE_bench-cli.
case " $* " in
*" --test "*debug-assertions=* | *debug-assertions=*" --test "*) exec "$@" -C opt-level=0 ;;
*" --test "*) exec "$@" -C opt-level=0 -C debug-assertions=off ;;
*) exec "$@" ;;
esac
