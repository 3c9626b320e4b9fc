//! `bench_cli::json` of earlier releases.

pub use bench_harness::json::{
    NotJson, Object, canonical, first_value, from_edn, is_whole, may_be_too_deep, quoted, record,
    to_edn,
};
