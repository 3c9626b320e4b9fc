//! The result of a sweep with several designs or settings: one table of best timeouts for each challenge.

use bench_analysis::conclusions::best_timeouts::BestTimeouts;
use bench_analysis::conclusions::{ChallengeResult, Conclusions, Grade, SupportingRuns};
use bench_data::spec::names::distinct;

use super::{Block, BlockPart, Ending, MAX_BLOCKS, Step, cause, closing, engine, grid, title};
use crate::tables::best_timeouts;

/// The most rows and patches on a screen. `summary.md` has all of them.
const MAX_ROWS: usize = 24;

const TERMINAL_HINT: &str = "-v and summary.md explain each result.";

impl Ending {
    /// Builds the result for a screen. With several settings, only a failure has a block beside the tables.
    pub fn new(conclusions: &Conclusions<'_>) -> Ending {
        if !has_several_settings(conclusions) {
            return Ending::in_blocks(conclusions, MAX_BLOCKS).with_designs(conclusions);
        }

        let answers = conclusions.answers();
        let mut ending = Ending::default();
        for answer in answers
            .iter()
            .filter(|answer| needs_block(answer))
            .take(MAX_BLOCKS)
        {
            ending.add(answer);
        }
        for table in BestTimeouts::from_sweep(conclusions) {
            let mut block = Block::from_table(table, &answers, MAX_ROWS);
            block.parts.extend(patches(&block, &answers));
            ending.blocks.push(block);
        }

        let bug = answers
            .iter()
            .find_map(|answer| cause::remaining_bug(answer.outcome.passed()?));
        ending.closing.extend(bug.map(BlockPart::Cause));
        ending
            .closing
            .push(BlockPart::Text(TERMINAL_HINT.to_owned()));
        ending.closing.extend(closing(&answers, conclusions));
        ending
    }

    /// Removes the advice to add `-v`, which the reader of a page cannot follow.
    #[must_use]
    pub(crate) fn without_terminal_hint(mut self) -> Ending {
        self.closing
            .retain(|part| !matches!(part, BlockPart::Text(text) if text == TERMINAL_HINT));
        self
    }

    /// Builds the whole tables, and after them up to `max_blocks` results.
    pub fn in_full(conclusions: &Conclusions<'_>, max_blocks: usize) -> Ending {
        let mut ending = Ending::in_blocks(conclusions, max_blocks);
        let answers = conclusions.answers();
        let mut tables = BestTimeouts::from_sweep(conclusions);
        tables.retain(BestTimeouts::has_several_cells);

        if has_several_settings(conclusions) {
            let blocks = tables
                .into_iter()
                .map(|table| Block::from_table(table, &answers, usize::MAX));
            ending.blocks.splice(..0, blocks);
        } else {
            for table in &tables {
                if let Some(block) = ending.block_of(table) {
                    block.parts.splice(..0, parts(table));
                }
            }
        }
        ending
    }

    /// Gives each result the table of its designs, if it has several. In a pass, that replaces the figures of the winner.
    #[must_use]
    pub fn with_designs(mut self, conclusions: &Conclusions<'_>) -> Ending {
        for table in BestTimeouts::from_sweep(conclusions) {
            if table.rows.len() == 1
                && table.has_several_cells()
                && let Some(block) = self.block_of(&table)
            {
                if block.verdict == Grade::Passed.name() {
                    block
                        .parts
                        .retain(|part| !matches!(part, BlockPart::Figures(_)));
                }
                block.parts.splice(..0, parts(&table));
            }
        }
        self
    }

    fn block_of(&mut self, table: &BestTimeouts) -> Option<&mut Block> {
        self.blocks
            .iter_mut()
            .find(|block| block.limits.bounds == table.limits.bounds)
    }
}

impl Block {
    fn from_table(
        mut table: BestTimeouts,
        answers: &[ChallengeResult<'_, '_>],
        max_rows: usize,
    ) -> Block {
        let mut answers = Vec::from_iter(answers);
        answers.retain(|answer| answer.limits.bounds == table.limits.bounds);
        let passes = BestTimeouts::rows_with_pass(&answers);
        let settings = table.rows.len();
        let (verdict, reason) = if passes == settings {
            (
                Grade::Passed.name(),
                format!(" at each of {settings} settings"),
            )
        } else {
            ("", format!("a pass at {passes} of {settings} settings"))
        };
        let engines = answers.iter().map(|answer| engine(answer));
        let engine = match distinct(engines.filter(|name| !name.is_empty()))[..] {
            [only] => only,
            _ => "",
        };

        table.rows.truncate(max_rows);
        let mut parts = parts(&table);
        if settings > max_rows {
            parts.push(BlockPart::Text(format!(
                "These are {max_rows} of {settings} settings."
            )));
        }
        Block {
            question: String::new(),
            title: title(&table.limits, &table.limits.title()),
            limits: table.limits,
            verdict,
            reason: reason + engine,
            parts,
        }
    }
}

fn parts(table: &BestTimeouts) -> Vec<BlockPart> {
    let mut parts = vec![BlockPart::Table(best_timeouts::sheet(table, &[]))];
    parts.extend(best_timeouts::legend(table).map(BlockPart::Text));
    parts
}

/// Lists the steps that apply the patch of each setting. Their names tell them apart.
fn patches(block: &Block, answers: &[ChallengeResult<'_, '_>]) -> Vec<BlockPart> {
    answers
        .iter()
        .filter(|answer| answer.limits.bounds == block.limits.bounds)
        .filter_map(|answer| {
            Some(BlockPart::Step(Step::Apply(
                answer.patches.first()?.clone(),
            )))
        })
        .take(MAX_ROWS)
        .collect()
}

pub fn has_several_settings(conclusions: &Conclusions<'_>) -> bool {
    conclusions.scenarios().len() > 1
        && BestTimeouts::from_sweep(conclusions)
            .iter()
            .any(|table| table.rows.len() > 1)
}

/// Returns whether something has gone wrong that a cell cannot tell.
pub(super) fn needs_block(answer: &ChallengeResult<'_, '_>) -> bool {
    grid::is_failure(answer) || matches!(answer.basis, SupportingRuns::Unchecked(_))
}
