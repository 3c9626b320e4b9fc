//! The keys of a `sweep.toml` without a number.

use bench_data::spec::clock_dates::ClockDates;
use bench_data::spec::description::Description;
use bench_data::spec::parameter::{BATCH_TIMEOUT, NO_BATCH_TIMEOUT};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::start_date::StartDate;
use bench_evidence::options::value_list::ValueList;
use jiff::Timestamp;

/// Parses the `text` of a file that has no number.
pub(in crate::store) fn parse(text: &str) -> Result<Description, toml::de::Error> {
    let mut description = Description::from_toml(&without_unused_keys(text))?;
    let file = &mut description.file;

    // A stored sweep without a timeout has left out the key.
    if file.is_stored() && file.node.bin.is_some() {
        let timeouts = file.parameters.entry(BATCH_TIMEOUT.to_owned());
        timeouts.or_insert_with(|| ValueList(NO_BATCH_TIMEOUT.to_owned()));
    }

    // That default lies in the future. The stored runs keep it, and later ones get today's.
    if file.dates.unwrap_or_default().current == StartDate::FORMER_DEFAULT {
        let spec = file.clone().resolve(EngineKind::Simulated, 0);
        let first_run = spec.and_then(|spec| spec.first_run());
        let workload = first_run.map(|run| run.settings.workload);
        file.dates = Some(ClockDates {
            current: StartDate::default_for(workload.unwrap_or_default()),
            // A row has its time in whole seconds.
            changed_at: Timestamp::from_second(Timestamp::now().as_second()).ok(),
        });
    }
    Ok(description)
}

/// Empties the lines of `is_retry_timer` and of the tables `extends`, so that an error still names the right line.
fn without_unused_keys(text: &str) -> String {
    let mut kept = String::new();
    let mut is_in_extends = false;
    for line in text.split_inclusive('\n') {
        if line.starts_with('[') {
            is_in_extends = line.trim_start_matches('[').starts_with("extends");
        }
        let is_unused = is_in_extends || line.starts_with("is_retry_timer");
        kept += if is_unused { "\n" } else { line };
    }
    kept
}

#[cfg(test)]
mod tests {
    use bench_data::spec::file::SpecFile;

    use super::*;

    fn stored(text: &str) -> String {
        let spec = parse(text).unwrap().resolve(EngineKind::Simulated, 1);
        SpecFile::from(&spec.unwrap()).to_toml().unwrap()
    }

    #[test]
    fn unused_keys_and_a_missing_timeout_change_nothing() {
        let text = stored("[node]\nbin = \"./a\"\n[parameters]\nbatch_timeout = \"none\"");
        let today = Description::from_toml(&text).unwrap();

        let extends = "[[extends]]\nrepetitions = 1\n[extends.parameters]\nrate = 0.5\n";
        let without_timeout = text.replace("batch_timeout = [\"none\"]\n", "");
        assert_ne!(without_timeout, text);
        assert_eq!(stored(&(without_timeout + extends)), text);

        let timer = parse(&(text + "[build.source]\nis_retry_timer = true\n"));
        assert_eq!(timer.unwrap().file, today.file);
    }

    #[test]
    fn a_sweep_leaves_the_former_date_and_its_rows_keep_it() {
        let dates = parse("start_date = \"2035-01-01\"").unwrap().file.dates;
        let dates = dates.unwrap();
        let earlier = "2027-01-01T12:00:00Z".parse().ok();

        assert_eq!(dates.of_run(earlier), StartDate::FORMER_DEFAULT);
        assert_eq!(dates.of_run(Some(Timestamp::now())), StartDate::DEFAULT);
        assert_eq!(parse(&dates.to_toml()).unwrap().file.dates, Some(dates));
    }
}
