//! `causes.csv`: the defects that the messages of a run prove. A run without any has no row.

use bench_evidence::causes::{Causes, Defect, Explanation};

use super::RunRecord;
use super::cell::{self, Cell};
use super::side_table::SideRow;

/// The name of the file in the folder of a sweep.
pub const CAUSES_FILE: &str = "causes.csv";

/// What stands between the entries of a field.
const SEPARATOR: &str = " | ";

impl SideRow for Causes {
    const FILE: &'static str = CAUSES_FILE;
    const MARK: &'static str = "habit";

    fn of(record: &RunRecord) -> Option<&Causes> {
        Some(record.causes()).filter(|causes| !causes.0.is_empty())
    }

    fn columns() -> Vec<String> {
        ["habit", "percent_of_messages", "explanation"]
            .map(str::to_owned)
            .into()
    }

    fn fields(&self) -> Vec<String> {
        let joined = |part: fn(&Explanation) -> String| {
            self.0.iter().map(part).collect::<Vec<_>>().join(SEPARATOR)
        };
        let defects = joined(|cause| {
            serde_json::json!(cause.defect)
                .as_str()
                .unwrap_or_default()
                .to_owned()
        });
        vec![
            defects,
            joined(|cause| cause.percent.to_string()),
            // The error of a crashed node may contain the separator.
            Cell::from(joined(|cause| cause.text.replace(SEPARATOR, " / ")).as_str()).field(),
        ]
    }

    /// Leaves out the defects of later releases.
    fn parse(fields: &[&str]) -> Result<Causes, String> {
        let entries = |index: usize| {
            cell::unescaped(fields[index])
                .split(SEPARATOR)
                .map(str::trim)
        };
        let mut causes = Vec::new();
        for ((defect, percent), text) in entries(0).zip(entries(1)).zip(entries(2)) {
            let Ok(defect) = serde_json::from_value::<Defect>(defect.to_lowercase().into()) else {
                continue;
            };
            let percent: f64 = percent
                .parse()
                .map_err(|_| format!("column percent_of_messages: {percent:?} is not a number"))?;
            causes.push(Explanation {
                defect,
                percent: percent as u8,
                text: text.to_owned(),
            });
        }
        Ok(Causes(causes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_reads_back() {
        let cause = |defect, percent| Explanation {
            defect,
            percent,
            text: "=1, and \"more\".".to_owned(),
        };
        let causes = Causes(vec![
            cause(Defect::ClientWaits, 0),
            cause(Defect::RepeatsEarly, 48),
        ]);
        let fields = causes.fields();
        assert_eq!(fields[..2], ["client-waits | repeats-early", "0 | 48"]);
        assert_eq!(
            Causes::parse(&fields.iter().map(String::as_str).collect::<Vec<_>>()),
            Ok(causes)
        );
    }
}
