#!/usr/bin/env bash
# Tests simulated time on aarch64, under Debian's kernel in qemu. qemu's user mode would not do: it has no ptrace.
#
# Usage: run.sh [kernel|waits|stalls|nodes]...
# Needs Debian 12's qemu-system-arm, gcc-aarch64-linux-gnu, libc6-dev-arm64-cross, cpio and Go, and Rust's standard
# library for aarch64-unknown-linux-gnu. BENCH_CLI names a finished aarch64 build, and KERNEL another kernel image.
set -euo pipefail
cd "$(dirname "$0")/../../.."

parts=${*:-kernel waits stalls nodes}
target=aarch64-unknown-linux-gnu
export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc
builds=$(realpath -m "${CARGO_TARGET_DIR:-target}")
work=$builds/aarch64
root=$work/root
simtime=$PWD/bench-cli/crates/simtime

for tool in qemu-system-aarch64 aarch64-linux-gnu-gcc cpio go apt-get; do
    command -v $tool >/dev/null || { echo "$tool is missing; see the top of $0" >&2; exit 2; }
done

# Unpacks Debian's arm64 packages. apt has a state of its own, so this needs no root and changes no system.
unpack_system() {
    mkdir -p "$work"/apt/{lists/partial,archives/partial} "$work/system"
    local apt=(-o APT::Architecture=arm64 -o APT::Architectures=arm64 -o "Dir::State::lists=$work/apt/lists"
        -o Dir::State::status=/dev/null -o "Dir::Cache=$work/apt" -o Debug::NoLocking=1)
    apt-get "${apt[@]}" -qq update
    local kernel
    kernel=$(apt-cache "${apt[@]}" depends linux-image-cloud-arm64 | awk '/Depends/ { print $2 }')
    (cd "$work/apt" && apt-get "${apt[@]}" -qq download "$kernel" busybox-static dash libc6 libgcc-s1 zlib1g libexpat1 \
        python3-minimal python3.11-minimal libpython3.11-minimal libpython3.11-stdlib)
    for package in "$work"/apt/*.deb; do dpkg-deb -x "$package" "$work/system"; done
    rm -r "$work"/system/{lib/modules,usr/share}
    mv "$work"/system/boot/vmlinuz-* "$work/vmlinuz"
}

c() { aarch64-linux-gnu-gcc -pthread "${@:2}" -o "$root/built/$1"; }
go_() { GOARCH=arm64 CGO_ENABLED=0 go build -o "$root/built/$1" "${@:2}"; }
rust() { "${RUSTC:-rustc}" --target $target -Clinker=aarch64-linux-gnu-gcc "${@:2}" -o "$root/built/$1"; }

# The guest has no compilers, so what the tests of simtime would compile is built here; see `compiler`.
add_simtime() {
    cargo test --locked --no-run --target $target -p simtime --test kernel --test waits --test stalls 2>&1 |
        tee "$work/build.log" | sed -n 's/.*Executable .*(\(.*\))$/\1/p' |
        while read -r test; do name=${test##*/} && cp "$test" "$root/tests/${name%-*}"; done ||
        { cat "$work/build.log"; exit 1; }
    mkdir -p "$root$simtime" "$root$builds/$target/tmp" "$root$builds/tmp"
    cp -r "$simtime/tests" "$root$simtime"
    (
        cd "$simtime/tests"
        for source in kernel/*.c; do c "$(basename "$source" .c)" "$source"; done
        c waits -O2 waits.c
        cd stalls
        c family -g cases.c
        c alarm -g -no-pie cases.c
        c wall-clock cases.c
        go_ go -ldflags=-s race.go
        go_ go-pie -buildmode=pie race.go
        go_ go-collect race.go
        go_ go-maps maps.go
        rust rust -g --crate-name race race.rs
        rust rust-v0 -g -Csymbol-mangling-version=v0 --crate-name race race.rs
        rust optimized -g -O --crate-name race race.rs
        rust stripped -O -Cstrip=symbols race.rs
    )
    for name in cc go rustc; do cp bench-cli/tests/aarch64/compiler "$root/usr/bin/$name"; done
}

add_nodes() {
    [ -n "${BENCH_CLI:-}" ] || cargo build --release --locked --target $target -p bench-cli
    cargo build --release --locked --target $target -p glomers-node
    cp "${BENCH_CLI:-$builds/$target/release/bench-cli}" "$root/usr/bin/bench-cli"
    cp "$builds/$target/release/glomers-node" "$root/built/rust-node"
    cp bench-cli/examples/nodes/batching.py "$root/built/python-node"
    go_ go-node bench-cli/examples/nodes/broadcast.go
    go_ ids bench-cli/tests/fixtures/nodes/workloads/ids.go
}

[ -f "$work/vmlinuz" ] || unpack_system
rm -rf "$root"
cp -a "$work/system" "$root"
mkdir -p "$root"/{built,tests,proc,dev,tmp}
cp bench-cli/tests/aarch64/init "$root"
[ "$parts" = nodes ] || add_simtime
[[ $parts != *nodes* ]] || add_nodes
(cd "$root" && find . | cpio --quiet -o -H newc -R 0:0) >"$work/initramfs"

qemu-system-aarch64 -M virt -cpu "${CPU:-neoverse-n1}" -m 2G -smp "${CORES:-2}" -nographic -nic none -no-reboot \
    -kernel "${KERNEL:-$work/vmlinuz}" -initrd "$work/initramfs" -append "quiet panic=-1 -- $parts" </dev/null | tee "$work/log"
grep -q '^All parts passed' "$work/log"
