//! `bench-cli plot`: plots and the report of a sweep.

mod advice;
mod best_timeouts;
mod figure;
mod files;
mod fit;
mod further;
mod hops;
mod report;
mod shape;
mod slope;
mod slope_advice;
mod tutorial;
