#!/bin/sh
# Measures how soon a sweep gives its first verdict for the same node in five languages.
# Usage: languages.sh BENCH_CLI, on an idle machine. LIMIT is the seconds after which each sweep is stopped (60).
# It needs Python, Node.js, a JDK with Debian's libjackson2-databind-java, the .NET SDK, and Elixir 1.18.
set -eu
bench=$(realpath "$(command -v "$1")")
benches=$(realpath "$(dirname "$0")")
export LIMIT="${LIMIT:-60}"

measure() {
    cd "$benches/forwarders/$1"
    shift
    "$benches/answers.sh" "$bench" . -- --challenge 3e --engine simulated --answer-only --seed 1 "$@"
}

measure python
measure javascript
measure java --bin node.jar --build 'jar cfm node.jar MANIFEST.MF && javac -cp node.jar Node.java && jar uf node.jar Node.class'
measure csharp --bin bin/Release/Node --build 'dotnet build -c Release -o bin/Release'
measure elixir --bin forwarder --build 'mix escript.build'
