//! The README, the manual and the example nodes.

mod doctests;
mod examples;
mod links;
mod readme;
