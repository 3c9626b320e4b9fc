//! The README, the manual and the example nodes.

mod examples;
mod links;
mod readme;
mod recipes;
