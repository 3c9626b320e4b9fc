//! The imports that all workloads share: `use super::prelude::*`.

pub(super) use super::{Caller, ErrorPolicy, FinalTurn, Step, Turn, Workload};
pub(super) use crate::checker::counterexample::{
    Counterexample, Diagram, ValueRow, WitnessOp, list, merged,
};
pub(super) use crate::checker::{Validity, WorkloadResult};
pub(super) use crate::edn::Value;
pub(super) use crate::function::Function;
pub(super) use crate::history::{History, Invocation, Op, OpType, OpValue, Process};
pub(super) use crate::json::Object;
pub(super) use crate::payload::{Call, Malformed, Shape, fields, short};
pub(super) use crate::rng_streams::RngStream;
pub(super) use crate::settings::Settings;
pub(super) use crate::{history, json};
