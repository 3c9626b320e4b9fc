//! `bench_cli::engine` of earlier releases.

pub use bench_sweep::engine::{
    Engine, EngineResult as Finished, Execute, Interrupted, Phase, Progress, RunRequest as Request,
    RunRequest,
};

pub mod child {
    pub use bench_runner::store::maelstrom_log::reported_crash;
    pub use bench_sweep::engine::child::{DATA_FOLDER, LOG_FILE, STORE_FOLDER};
}

pub mod locate {
    pub use bench_sweep::engine::locate::{Launcher, Places, java_complaint, version};
}

pub mod programs {
    pub use bench_sweep::engine::programs::{NODE_COMMAND, Programs};
}

pub mod simulated {
    pub use bench_sweep::engine::in_process::{
        SimulatedRun as Finished, SimulatedRun, Simulation, Storage, run,
    };

    pub mod figures {
        use bench_sweep::engine::in_process::SimulatedRun;
        use bench_sweep::record::Metrics;

        pub fn of(finished: &SimulatedRun) -> Metrics {
            finished.metrics()
        }
    }
}
