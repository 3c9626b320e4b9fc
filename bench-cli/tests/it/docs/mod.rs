//! The README, the manual and the example nodes.

mod examples;
mod generated;
mod licences;
mod links;
mod readme;
mod recipes;
