//! What the files of all workloads use: `use super::prelude::*`.

pub(super) use super::{Caller, Errors, FinalTurn, Function, Step, Workload};
pub(super) use crate::edn::Value;
pub(super) use crate::harness::checker::story::{Diagram, Moment, Story, ValueRow, list, merged};
pub(super) use crate::harness::checker::{Validity, WorkloadResult};
pub(super) use crate::harness::history::{History, Kind, Op, OpValue, Operation, Process};
pub(super) use crate::harness::history_file;
pub(super) use crate::harness::payload::{Call, Malformed, Shape, fields, short};
pub(super) use crate::harness::rng_streams::RngStream;
pub(super) use crate::harness::run::Turn;
pub(super) use crate::harness::settings::Settings;
pub(super) use crate::json::{self, Object};
