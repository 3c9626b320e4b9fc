#!/usr/bin/env bash
# Installs the wheel of `make dist` into a new virtual environment outside the repository, and uses it without Rust.
set -euo pipefail
cd "$(dirname "$0")/../.."

dist=$(cd "${CARGO_TARGET_DIR:-target}/dist" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp bench-cli/examples/nodes/*.py "$work"
cd "$work"

python3 -m venv venv
venv/bin/pip install --quiet --no-index --find-links "$dist" maelstrom-bench-cli
export PATH=$work/venv/bin:/usr/bin:/bin
bench-cli --version
grep -q Roboto venv/lib/*/site-packages/maelstrom_bench_cli-*/licenses/LICENSE-THIRD-PARTY
bench-cli test --challenge 1 --time-limit 2 --bin ./echo.py -q
# The wheel has no glomers-node, so this sweep must find the node inside bench-cli.
bench-cli sweep --engine embedded --node-count 2 --time-limit 2 --recovery 2 --batch-timeout 50 --runs 1 --out out -q
test -s out/report.html
# With a constant in place of the variable, the sweep must rewrite the source.
mkdir own
sed -e 's/^WINDOW = .*/WINDOW = 0.2/' -e 's/BATCH_TIMEOUT_MS/WINDOW/' batching.py >own/node.py
bench-cli sweep --source own --vary WINDOW --node-count 2 --time-limit 2 --recovery 2 --batch-timeout 50,400 --runs 2 \
    --max-latency 5s --out own-out -q
test -s own-out/best.patch
echo "The wheel works."
