//! How a test has ended.

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum TestVerdict {
    #[default]
    Passed,
    /// For lack of this tool.
    Skipped(String),
    Failed,
    /// The pool has ended it.
    TimedOut,
}

impl TestVerdict {
    /// To its binary, a skipped test has passed. Only the line that `tests/common/skip.rs` prints tells them apart.
    pub fn from_exit(is_success: bool, output: &str) -> TestVerdict {
        if !is_success {
            return TestVerdict::Failed;
        }
        match output.lines().find_map(missing_tool) {
            Some(tool) => TestVerdict::Skipped(tool.to_owned()),
            None => TestVerdict::Passed,
        }
    }

    pub fn is_failure(&self) -> bool {
        matches!(self, TestVerdict::Failed | TestVerdict::TimedOut)
    }

    pub fn word(&self) -> &'static str {
        match self {
            TestVerdict::Passed => "ok",
            TestVerdict::Skipped(_) => "skipped",
            TestVerdict::Failed => "FAILED",
            TestVerdict::TimedOut => "TIMEOUT",
        }
    }
}

fn missing_tool(line: &str) -> Option<&str> {
    let (_, test_and_tool) = line.split_once("skipped ")?;
    let (_, tool) = test_and_tool.split_once(", which needs ")?;
    Some(tool)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_skipped_test_has_not_passed_and_a_failed_one_is_not_skipped() {
        const SKIPS: &str = "test x ... skipped x, which needs Go\n";
        assert_eq!(
            TestVerdict::from_exit(true, "test x ... ok\n"),
            TestVerdict::Passed
        );
        assert_eq!(
            TestVerdict::from_exit(true, SKIPS),
            TestVerdict::Skipped("Go".to_owned())
        );
        assert_eq!(TestVerdict::from_exit(false, SKIPS), TestVerdict::Failed);
    }
}
