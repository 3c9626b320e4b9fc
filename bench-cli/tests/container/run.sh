#!/usr/bin/env bash
# Tests simulated time in podman, under Docker's default seccomp profile and without added capabilities.
#
# Usage: run.sh PROFILE
# PROFILE is seccomp/default.json of github.com/moby/profiles. Needs root, Go, and Debian's podman, runc and python3.
# The root file system is copied from this machine, so no registry is needed. BENCH_CLI names a finished build.
set -euo pipefail
profile=$(realpath -e "${1:?name the seccomp profile; see the top of $0}")
cd "$(dirname "$0")/../../.."

for tool in podman runc go /usr/bin/python3; do
    command -v $tool >/dev/null || { echo "$tool is missing; see the top of $0" >&2; exit 2; }
done
[ -n "${BENCH_CLI:-}" ] || cargo build --release --locked -p bench-cli
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root

mkdir -p "$root"/{usr/bin,nodes,tmp} "$work/run"
cp "${BENCH_CLI:-${CARGO_TARGET_DIR:-target}/release/bench-cli}" "$root/usr/bin/bench-cli"
cp /usr/bin/{env,python3} "$root/usr/bin"
cp -r --parents "$(/usr/bin/python3 -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')" "$root"
ldd "$root"/usr/bin/* | grep -o '/[^ ]*\.so[^ ]*' | sort -u | xargs cp --parents -t "$root"
cp bench-cli/examples/nodes/batching.py "$root/nodes/python"
CGO_ENABLED=0 go build -o "$root/nodes/go" bench-cli/examples/nodes/broadcast.go
CGO_ENABLED=0 go build -o "$root/nodes/ids" bench-cli/tests/fixtures/nodes/workloads/ids.go
cd "$work/run"

# Runs bench-cli in a new container, and fails unless it exits with $1 and stays in simulated time.
bench() {
    local status=0
    rm -rf store
    # podman's default limits may be above this machine's hard limits.
    podman --root "$work/storage" --runtime runc --cgroup-manager cgroupfs --storage-driver vfs run --rm --network none \
        --ulimit nofile=1024:4096 --ulimit nproc=4096:4096 \
        --security-opt "seccomp=$profile" -v "$PWD:/work" -w /work --rootfs "$root" bench-cli "${@:2}" >output 2>&1 ||
        status=$?
    if [ $status != "$1" ] || grep -q 'in real time, since' output; then
        cat output
        echo "FAILED with exit status $status: ${*:2}"
        exit 1
    fi
}

# Runs `bench` twice, and compares what the function $1 prints.
twice() {
    for round in 1 2; do
        bench "${@:2}"
        "$1" >result$round
    done
    test -s result1
    diff result1 result2
    echo "ok: ${*:3}"
}

operations() { cat store/latest/history.edn; }
coverage() { sed 's/passed in [^:]*:/passed:/' output; }
stalls() { grep stall store/latest/plan.txt && operations; }

for node in go python; do
    flags=(-w broadcast --bin "/nodes/$node" --seed 1 --node-count 3 --time-limit 5 --rate 50)
    twice operations 0 test --nemesis partition "${flags[@]}"
    # The profile keeps address randomisation on, and the notice names the flag that lifts it.
    grep -q -- '--security-opt seccomp=unconfined' output
    twice coverage 0 soak --runs 20 "${flags[@]}"
done
twice stalls 1 soak -w unique-ids --bin /nodes/ids --node-count 1 --rate 50 --nemesis none --runs 60 -- race

profile=unconfined
bench 0 test "${flags[@]}"
if grep 'address randomisation' output; then exit 1; fi
echo "All passed."
