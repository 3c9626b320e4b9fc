#!/usr/bin/env bash
# Installs the programs into $1/bin: from the release at the URL $RELEASE if there is one, otherwise from source.
set -euo pipefail
root=$1
cd "$(dirname "$0")/../../.."

version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)
system=$([ "$(uname -s)" = Darwin ] && echo apple-darwin || echo unknown-linux-gnu)
name=bench-cli-$version-$(uname -m | sed s/arm64/aarch64/)-$system
mkdir -p "$root/bin"

download() { curl --fail --silent --show-error --location --retry 3 --output "$root/$1" "$RELEASE/$1"; }

if [[ ${RELEASE:-} == */v$version ]] && download "$name.tar.gz" && download "$name.tar.gz.sha256"; then
    cd "$root"
    shasum -a 256 --check "$name.tar.gz.sha256"
    tar -xzf "$name.tar.gz" -C bin --strip-components 1 "$name/bench-cli" "$name/glomers-node"
else
    cargo build --release --locked --target-dir "$root/target"
    mv "$root"/target/release/{bench-cli,glomers-node} "$root/bin"
fi
"$root/bin/bench-cli" --version
