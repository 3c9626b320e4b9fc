//! Error rates of intervals, `compare` and `tune` over hundreds of runs. Only `make statistical` runs these tests.

mod compare;
mod intervals;
mod tune;
