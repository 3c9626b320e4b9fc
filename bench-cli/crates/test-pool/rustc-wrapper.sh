#!/usr/bin/env bash
# Runs rustc for `make sweep`, `make test` and `make check`, with savings that a cargo profile cannot express.
# Without it, the same build takes longer.
# Unlike dash, bash passes on the variable CARGO_BIN_EXE_bench-cli.

# Inlining, and keeping values in registers, give most of the speed of LLVM's hundred passes in half of their time.
few_passes='passes=cgscc(inline,function(sroa,simplifycfg)),globaldce,function(early-cse,memcpyopt,simplifycfg)'
# Selects instructions quickly, and inlines only small functions.
quick_llvm='llvm-args=-fast-isel -inline-threshold=50 -inlinehint-threshold=100'

# Level 0 switches debug assertions on, unless a flag names them.
level_0=(-C opt-level=0)
[[ " $* " == *debug-assertions=* ]] || level_0+=(-C debug-assertions=off)

# Huge pages for rustc's allocator.
[[ $OSTYPE != linux* ]] || export MALLOC_CONF=${MALLOC_CONF:-thp:always,metadata_thp:always}

case " $* " in
# Optimising unit tests and examples would take longer than they run. A profile cannot tell them from their library.
*" --test "* | *" node/examples/"*) exec "$@" "${level_0[@]}" ;;
# A true level 1 compiles nearly as slowly as level 2, so these crates get level 0 with inlining.
*" opt-level=1 "*) exec "$@" "${level_0[@]}" -C "$few_passes" ;;
*" opt-level=2 "*) exec "$@" -C no-prepopulate-passes -C "$few_passes" -C "$quick_llvm" ;;
*) exec "$@" ;;
esac
