//! The README, the manual and the example nodes.

mod examples;
mod licences;
mod links;
mod readme;
mod recipes;
