//! Makes mimalloc the allocator of each program that says `use bench_allocator as _;`. No library may do so.
//!
//! Every allocation passes through code that is compiled here. This is a crate of its own so that it can be optimised,
//! unlike the command line and its tests.

/// A simulated run allocates and frees thousands of messages. With glibc's allocator, a sweep of 400 runs of
/// the bundled node takes 1.17 times as long.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
