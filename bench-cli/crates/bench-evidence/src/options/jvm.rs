//! Detects whether the user's JVM options already choose a compiler or a garbage collector.

/// The variables from which a JVM takes options.
pub const OPTION_VARIABLES: [&str; 3] = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];

/// The ways to name a file with further options.
const FILE_WORDS: [&str; 3] = ["@", "VMOptionsFile", "Flags="];

pub fn may_choose_compiler(options: &str) -> bool {
    may_choose(
        options,
        &["Tiered", "-Xint", "-Xcomp", "CompilationMode", "JVMCI"],
    )
}

pub fn may_choose_collector(options: &str) -> bool {
    may_choose(options, &["GC", "AggressiveHeap"])
}

/// Returns whether `options` contain one of `words`, or name a file that may.
fn may_choose(options: &str, words: &[&str]) -> bool {
    words
        .iter()
        .chain(&FILE_WORDS)
        .any(|word| options.contains(word))
}
