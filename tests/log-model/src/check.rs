//! The two ways in which an operation ends early: a crash of the process, and a failed check.

use std::fmt::Debug;
use std::panic::Location;

/// A check that failed.
#[derive(Debug)]
pub struct Failure {
    /// The place of the check.
    pub location: &'static Location<'static>,
    /// What it found.
    pub message: String,
}

pub(crate) enum Stop {
    /// An injected fault has ended the process.
    Crashed,
    Failed(Failure),
}

pub(crate) type Outcome<T = ()> = Result<T, Stop>;

impl From<Stop> for Failure {
    fn from(stop: Stop) -> Failure {
        match stop {
            Stop::Failed(failure) => failure,
            Stop::Crashed => unreachable!("a restart follows every crash"),
        }
    }
}

#[track_caller]
pub(crate) fn fail<T>(message: String) -> Outcome<T> {
    Err(Stop::Failed(Failure { location: Location::caller(), message }))
}

macro_rules! ensure {
    ($condition:expr, $($message:tt)+) => {
        match $condition {
            true => {}
            false => return $crate::check::fail(format!($($message)+)),
        }
    };
}

macro_rules! ensure_eq {
    ($found:expr, $expected:expr, $($what:tt)+) => {
        match (&$found, &$expected) {
            (found, expected) => {
                ensure!(found == expected, "{}: found {found:?}, expected {expected:?}", format!($($what)+))
            }
        }
    };
}

/// The value of a result that must not be an error.
#[track_caller]
pub(crate) fn required<T>(result: Result<T, impl Debug>) -> Outcome<T> {
    match result {
        Ok(value) => Ok(value),
        Err(error) => fail(format!("unexpected error: {error:?}")),
    }
}

/// Runs disk operations without a fault. They must succeed.
#[track_caller]
pub(crate) fn complete<T, E: Debug>(work: impl Future<Output = Result<T, E>>) -> Outcome<T> {
    required(memory_disk::finish(work))
}
