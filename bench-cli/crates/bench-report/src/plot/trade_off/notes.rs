//! The entries of the key that all series of a figure share.

use bench_data::spec::names::distinct;

use crate::plot::fitted::{Caption, LatencyPanel, Scales};
use crate::plot::key::KeySymbol;
use crate::plot::layout;
use crate::plot::levels::{self, Levels};
use crate::plot::style::INK;

/// What a figure with several series shows beside them.
#[derive(Clone, Copy)]
pub(super) struct SharedNotes<'n> {
    pub(super) panels: &'n [LatencyPanel<'n>],
    pub(super) scales: &'n Scales,
    pub(super) levels: &'n Levels<'n>,
    /// Says that the figure leaves out series, if it does.
    pub(super) omitted: Option<&'n str>,
}

impl SharedNotes<'_> {
    /// Explains each symbol once, however many series have it.
    pub(super) fn add_to(self, caption: &mut Caption, has_open_markers: bool) {
        if has_open_markers {
            caption.add_note(Some(KeySymbol::Coinciding), "markers overlap");
        }
        for level in self.levels.entries() {
            let symbol = KeySymbol::Level(levels::look(INK));
            caption.add_note(Some(symbol), &format!("{}: {}", level.name, level.remark));
        }
        for name in self.levels.undrawn() {
            caption.add_note(None, &format!("{name}: no correct run"));
        }
        for (symbol, meaning) in self.symbols_of_runs() {
            caption.add_note(Some(symbol), &meaning);
        }

        let records = Vec::from_iter(self.panels.iter().flat_map(LatencyPanel::records));
        let mut remarks = self.scales.remarks();
        remarks.extend(layout::lateness_notice(&records));
        remarks.extend(self.omitted.map(str::to_owned));
        for remark in remarks {
            caption.add_note(None, &remark);
        }
    }

    /// Lists the hollow and the framed marker. The range of the fits is named only if all series have the same.
    fn symbols_of_runs(self) -> Vec<(KeySymbol, String)> {
        let mut entries: Vec<(KeySymbol, String)> = Vec::new();
        for entry in self.panels.iter().flat_map(LatencyPanel::symbols_of_runs) {
            if !entries.contains(&entry) {
                entries.push(entry);
            }
        }

        let ranges = distinct(self.panels.iter().map(LatencyPanel::partial_range));
        if let [Some(range)] = &ranges[..]
            && let Some((_, meaning)) = entries
                .iter_mut()
                .find(|(symbol, _)| *symbol == KeySymbol::Hollow)
        {
            *meaning += &format!(" (the fits cover {range})");
        }
        entries
    }
}
