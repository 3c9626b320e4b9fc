#!/usr/bin/env bash
# Compiles unit tests and examples without optimisation, which would take longer than they run. A profile cannot tell them
# from their library. Level 0 switches debug assertions on, unless a flag names them.
# Unlike dash, bash passes on the variable CARGO_BIN_EXE_bench-cli.
case " $* " in
*" --test "* | *" node/examples/"*) ;;
*) exec "$@" ;;
esac
case " $* " in
*debug-assertions=*) exec "$@" -C opt-level=0 ;;
*) exec "$@" -C opt-level=0 -C debug-assertions=off ;;
esac
