#!/usr/bin/env bash
# Packs the programs for one target into target/dist: an archive, a wheel, and the SHA-256 checksum of each.
#
# Usage: pack.sh [TARGET]
# Needs maturin; for Linux also ziglang and readelf. BENCH_CLI names a build for this machine, which writes the manual
# pages and completions for another target.
set -euo pipefail
cd "$(dirname "$0")/../.."

# That of Debian 10, Ubuntu 18.10 and RHEL 8.
glibc=2.28
host=$("${RUSTC:-rustc}" -vV | sed -n 's/^host: //p')
target=${1:-$host}
name=bench-cli-$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)-$target
dist=${CARGO_TARGET_DIR:-target}/dist
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if ! command -v maturin >/dev/null; then
    echo "maturin is missing: python3 -m venv target/venv && . target/venv/bin/activate &&" \
        "pip install -r bench-cli/dist/requirements.txt" >&2
    exit 2
fi

# Builds the wheel of the package in the folder $1, and copies its program $2, so that archive and wheel have the same
# file. --zig is cargo-zigbuild, which links against an older glibc than this machine has.
build() {
    local flags=(--profile shipped --locked --strip --bindings bin --target "$target" --out "$work/$1")
    [[ $target != *-linux-gnu ]] || flags+=(--zig --compatibility "manylinux_${glibc/./_}")
    maturin build --manifest-path "$1/Cargo.toml" "${flags[@]}"
    python3 -m zipfile -e "$work/$1"/*.whl "$work/$1/files"
    install -m 755 "$work/$1"/files/*.data/scripts/"$2" "$work/$name"
    [[ $target != *-linux-gnu ]] || check_symbols "$work/$name/$2"
}

check_symbols() {
    local newest
    newest=$(readelf --wide --version-info "$1" | sed -n 's/.*Name: GLIBC_\([^ ]*\).*/\1/p' | sort -V | tail -n 1)
    echo "${1##*/} needs glibc ${newest:?no symbol versions in $1}"
    if ! printf '%s\n' "$newest" "$glibc" | sort -CV; then
        echo "That is newer than $glibc:" >&2
        readelf --wide --dyn-syms "$1" | grep -F "@GLIBC_$newest" >&2
        exit 1
    fi
}

bench_cli() {
    if [ "$target" = "$host" ]; then
        "$work/$name/bench-cli" "$@"
    elif [ -n "${BENCH_CLI:-}" ]; then
        "$BENCH_CLI" "$@"
    else
        cargo run --locked --quiet --bin bench-cli -- "$@"
    fi
}

mkdir -p "$dist" "$work/$name/completions"
build bench-cli bench-cli
build node glomers-node
cp README.md bench-cli/LICENSE-* "$work/$name"
bench_cli man --out "$work/$name/man"
for shell in bash zsh fish; do bench_cli completions $shell >"$work/$name/completions/bench-cli.$shell"; done
# The variable keeps the tar of macOS from adding ._ files.
COPYFILE_DISABLE=1 tar -czf "$work/$name.tar.gz" -C "$work" "$name"

for file in "$work/$name.tar.gz" "$work"/bench-cli/*.whl; do
    mv "$file" "$dist"
    file=${file##*/}
    (cd "$dist" && { sha256sum "$file" 2>/dev/null || shasum -a 256 "$file"; } | tee "$file.sha256")
done
