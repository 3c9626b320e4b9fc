//! `bench_cli::campaign` of earlier releases.

pub mod confirm {
    use bench_sweep::analysis::Series;
    pub use bench_sweep::campaign::confirm::{
        ensure_no_older_runs as refuse_older_runs, is_another_build, recommended, sweep_of,
    };
    use bench_sweep::record::RunRecord;

    use crate::compat::analysis::confirm::{Confirmation, Recommended};

    /// Compares each recommendation with its runs among `records`.
    pub fn compare(recommended: Vec<Recommended>, records: &[RunRecord]) -> Vec<Confirmation> {
        let series = Series::group(records);
        recommended
            .into_iter()
            .map(|one| Confirmation::against(one, &series))
            .collect()
    }
}

pub mod merge {
    pub use bench_sweep::campaign::merge::{Merged, Missing, merge, shards_in};
}

pub mod parity {
    use std::path::PathBuf;

    use anyhow::ensure;
    use bench_runner::options::engine::EngineKind;
    use bench_sweep::analysis::parity::Parity;
    pub use bench_sweep::campaign::parity::{RecordedNodes, Reference};
    use bench_sweep::record::RunRecord;
    use bench_sweep::spec::SweepSpec;

    pub mod reference {
        pub use bench_sweep::campaign::parity::{RecordedNodes as Nodes, Reference};
    }

    /// Calls [`Reference::sweep`], and overrides the repetitions and the seed if they are given.
    pub fn sweep_of(
        reference: &Reference,
        engine: EngineKind,
        program: Option<PathBuf>,
        repetitions: Option<u32>,
        seed: Option<u64>,
    ) -> anyhow::Result<SweepSpec> {
        let mut spec = reference.sweep(engine, program)?;
        spec.grid.repetitions = repetitions.unwrap_or(spec.grid.repetitions);
        spec.seed = seed.unwrap_or(spec.seed);
        Ok(spec)
    }

    /// Calls [`Parity::of`], and fails if the two sides have no configuration in common.
    pub fn compare_with<'a>(
        reference: &'a Reference,
        records: &'a [RunRecord],
    ) -> anyhow::Result<Parity<'a>> {
        let parity = Parity::of(&reference.records, records);
        ensure!(
            !parity.ratios.is_empty(),
            "there is nothing to compare: no run that is ok has the configuration of a run in {}",
            reference.name
        );
        Ok(parity)
    }
}

pub mod slurm {
    pub use bench_sweep::campaign::slurm::{
        ClusterSweep, SlurmJobs as Jobs, SlurmJobs, SlurmPaths as Layout, SlurmPaths, active_jobs,
    };

    pub mod client {
        pub use bench_sweep::campaign::slurm::client::{
            SlurmError as Refused, SlurmError, Submitted, Task, cancel, find_sbatch, submit, tasks,
        };
    }

    pub mod job {
        pub use bench_sweep::campaign::slurm::job::{
            SlurmJobs as Jobs, SlurmJobs, SlurmPaths as Layout, SlurmPaths,
        };
    }

    pub mod script {
        pub use bench_sweep::campaign::slurm::script::{Scripts, defaults, options, ranges};
    }
}

pub mod soak {
    pub use bench_sweep::campaign::bundled_soak::{
        Case, CaseFailure as Failure, CaseFailure, Passed, reduce, run,
    };

    pub mod program {
        pub use bench_test::search::{
            FailedTrial as Failing, Failure, Search, SearchResult as EndedSearch, SearchStage,
            ShrunkFailure as FoundFailure, Trial,
        };
    }
}

pub mod sweep {
    pub use bench_sweep::campaign::sweep::{
        CSV_FILE, CannotResume, Event, Existing, Jobs, Keep, KeptNode, MeasuredJobs, Observer,
        Options, Pace, Plan, RUNS_FOLDER, SHARDS_FOLDER, StoredSweep as Recorded,
        SweepResult as Ended, commands, ended_runs, ensure_runnable as refuse_impossible,
        expected_duration, extended, pending_runs as left, run, run_chosen, validate,
        validate_chosen,
    };

    pub mod folder {
        pub use bench_sweep::campaign::sweep::folder::{
            COPY_FOLDER, CSV_FILE, ORIGIN_FILE, RUNS_FOLDER, SHARDS_FOLDER,
            StoredSweep as Recorded, csv_of, engine_in,
            ensure_owned_by_sweep as refuse_others_files, files_in, shard_folder, spec_in,
        };
    }

    pub mod origin {
        pub use bench_sweep::campaign::sweep::origin::Origin;
    }
}

pub mod tune {
    pub use bench_sweep::campaign::tune::{
        Budget, Ending, Outlook, Recommendation, TuneResult as Found, TuneResult, TuneSpec,
        check_runs, run,
    };
}
