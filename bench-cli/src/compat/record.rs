//! `bench_cli::record` of earlier releases.

pub use bench_sweep::record::{
    Distribution, Measured, Metrics as Figures, Outcome, Quantile, RunRecord, StableLatencies,
    Status, Validity,
};

pub mod columns {
    pub use bench_sweep::record::columns::{
        Cell, Column, all, cells, header, line, names, seconds, to_the_second,
    };
}

pub mod csv_file {
    pub use bench_sweep::record::csv_file::{
        CsvFile, Rows, is_being_written, may_be_one, parse, read, read_to_extend,
    };
}

pub mod distribution {
    pub use bench_sweep::record::distribution::{Distribution, LATENCIES_FILE, LatencyFile, read};
}

pub mod parameter_columns {
    pub use bench_sweep::record::parameter_columns::ParameterColumns;
}

pub mod results {
    pub use bench_sweep::record::results::{Metrics as Figures, figures, read};
}
