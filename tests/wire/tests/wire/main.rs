//! The tests of the wire formats. The documentation of `tidemark_wire_tests` describes each module.

// The tests read files and the environment.
#![allow(clippy::disallowed_methods)]

mod bombs;
mod fuzz;
mod golden;
mod readme;
mod round_trips;
mod schemas;
mod second_opinion;

use tidemark_wire_tests::allocator::CountingAllocator;

/// It counts for each thread, so parallel tests do not affect each other's counts.
#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;
