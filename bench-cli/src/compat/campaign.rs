//! `bench_cli::campaign` of earlier releases.

pub mod confirm {
    pub use bench_sweep::campaign::confirm::{
        ensure_no_older_runs as refuse_older_runs, is_another_build, recommended, sweep_of,
    };
}

pub mod merge {
    pub use bench_sweep::campaign::merge::{Merged, Missing, merge, shards_in};
}

pub mod parity {
    pub use bench_sweep::campaign::parity::{RecordedNodes, Reference};
}

pub mod slurm {
    pub use bench_sweep::campaign::slurm::{ClusterSweep, SlurmJobs, SlurmPaths, active_jobs};

    pub mod client {
        pub use bench_sweep::campaign::slurm::client::{
            SlurmError, Submitted, Task, cancel, find_sbatch, submit, tasks,
        };
    }

    pub mod job {
        pub use bench_sweep::campaign::slurm::job::{SlurmJobs, SlurmPaths};
    }

    pub mod script {
        pub use bench_sweep::campaign::slurm::script::{Scripts, defaults, options, ranges};
    }
}

pub mod soak {
    pub use bench_sweep::campaign::bundled_soak::{Case, CaseFailure, Passed, reduce, run};

    pub mod program {
        pub use bench_test::search::{
            FailedTrial as Failing, Failure, Search, SearchResult as EndedSearch, SearchStage,
            ShrunkFailure as FoundFailure, Trial,
        };
    }
}

pub mod sweep {
    pub use bench_sweep::campaign::sweep::{
        CSV_FILE, CannotResume, Event, Existing, Jobs, Keep, KeptNode, MeasuredJobs, Observer, Options, Pace,
        Plan, RUNS_FOLDER, SHARDS_FOLDER, StoredSweep as Recorded, SweepResult as Ended, commands,
        ended_runs, ensure_runnable as refuse_impossible, expected_duration, extended, pending_runs as left,
        run, run_chosen, validate, validate_chosen,
    };

    pub mod folder {
        pub use bench_sweep::campaign::sweep::folder::{
            COPY_FOLDER, CSV_FILE, ORIGIN_FILE, RUNS_FOLDER, SHARDS_FOLDER, StoredSweep as Recorded, csv_of,
            engine_in, ensure_owned_by_sweep as refuse_others_files, files_in, shard_folder, spec_in,
        };
    }

    pub mod origin {
        pub use bench_sweep::campaign::sweep::origin::Origin;
    }
}

pub mod tune {
    pub use bench_sweep::campaign::tune::{
        Budget, Ending, Outlook, Recommendation, TuneResult, TuneSpec, check_runs, run,
    };
}
