//! The blocks of a result as Markdown.

use bench_analysis::Conclusions;

use super::{escape, table};
use crate::block::{BlockPart, Ending};

pub(super) fn render(conclusions: &Conclusions<'_>, change: Option<&str>) -> String {
    let ending = Ending::in_full(conclusions, usize::MAX).with_change(change);
    let mut text = String::new();
    for block in &ending.blocks {
        text += &format!("## {}\n\n", escape(&block.headline()));
        text.extend(
            block
                .parts
                .iter()
                .map(|part| render_part(part, conclusions)),
        );
    }
    text.extend(
        ending
            .closing
            .iter()
            .map(|part| render_part(part, conclusions)),
    );
    text
}

fn render_part(part: &BlockPart, conclusions: &Conclusions<'_>) -> String {
    match part {
        BlockPart::Text(prose) | BlockPart::Cause(prose) => format!("{}\n\n", escape(prose)),
        BlockPart::Figures(sheet) | BlockPart::Table(sheet) => format!("{}\n", table(sheet)),
        BlockPart::Step(step) => format!(
            "{}:\n\n    {}\n\n",
            step.label(),
            step.in_report(conclusions).replace('\n', "\n    ")
        ),
    }
}
