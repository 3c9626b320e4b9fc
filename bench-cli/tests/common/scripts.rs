//! Nodes that start quickly. In a short run, starting or building a node takes longer than all else.

use std::path::Path;

use super::{copy_program, fixture_node, program};

/// Writes a node in Python that has imported `json` and `sys`.
pub fn write_python_node(path: &Path, code: &str) {
    program(
        path,
        &format!("#!/usr/bin/env -S python3 -S\nimport json, sys\n{code}"),
    );
}

/// Writes a shell script that executes `lines`, and then `node` with the words of `arguments`.
///
/// As a `--source`, it is varied and patched like any other, but needs no build for each value.
pub fn write_shell_node(path: &Path, lines: &str, node: &Path, arguments: &str) {
    // `--source` takes a script for a node if it names a reply.
    program(
        path,
        &format!("#!/bin/sh\n# Answers with init_ok.\n{lines}\nexec {node:?} {arguments}\n"),
    );
}

/// Writes a script that runs `lines`, and then the bundled node with the sweep's batch timeout.
pub fn write_node_with_timeout(path: &Path, lines: &str) {
    let arguments = "--batch-timeout ${BATCH_TIMEOUT_MS}ms";
    write_shell_node(path, lines, &super::built_node(), arguments);
}

/// Writes a script that runs `batching.py` with a timeout of `ms`, whatever the sweep asks for.
pub fn write_deaf_node(path: &Path, ms: u64) {
    let node = super::example_node("batching.py");
    write_shell_node(path, &format!("export BATCH_TIMEOUT_MS={ms}"), &node, "");
}

/// Copies `node.py`, which misbehaves as the name of its file says.
pub fn copy_misbehaving_node(path: &Path) {
    copy_program(&fixture_node("node.py"), path);
}
