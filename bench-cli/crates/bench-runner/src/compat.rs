//! Names kept for compatibility with earlier releases. Do not use them in this workspace or add new ones.

use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::History;
use bench_harness::run::SetupError;

use crate::error::RunError;
use crate::options::shell;
use crate::options::template::ArgsTemplate;
use crate::store::journal::{Journal, Message};

impl RunError {
    #[doc(hidden)]
    #[deprecated(note = "use `is_slow_start`, which also counts a node that wrote something")]
    pub fn is_silence(&self) -> bool {
        let RunError::SetUp {
            error: SetupError::Silent { .. },
            tail,
        } = self
        else {
            return false;
        };
        tail.stdout.is_empty() && tail.unfinished.is_empty()
    }
}

impl ArgsTemplate {
    #[doc(hidden)]
    #[deprecated(note = "parse the quoted arguments, with their braces doubled")]
    pub fn literal(args: &[String]) -> ArgsTemplate {
        let escaped: Vec<String> = args
            .iter()
            .map(|arg| arg.replace('{', "{{").replace('}', "}}"))
            .collect();
        shell::join(&escaped).parse().unwrap_or_default()
    }
}

impl Journal {
    #[doc(hidden)]
    #[deprecated(note = "use `of_counterexample`")]
    pub fn of_story<'a>(
        &'a self,
        history: &History,
        story: &'a Counterexample,
    ) -> impl Iterator<Item = &'a Message> {
        self.of_counterexample(history, story)
    }
}
