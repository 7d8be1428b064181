//! Checks that return an error. A panic ends the simulator's process, so it would prevent shrinking.

use std::fmt::Debug;
use std::panic::Location;

/// A check that failed.
#[derive(Debug)]
pub(crate) struct Violation {
    /// The place of the check, which identifies it during shrinking.
    pub(crate) location: &'static Location<'static>,
    pub(crate) message: String,
}

impl Violation {
    #[cold]
    #[track_caller]
    pub(crate) fn new(message: std::fmt::Arguments) -> Violation {
        Violation { location: Location::caller(), message: message.to_string() }
    }
}

pub(crate) type Checked<T = ()> = Result<T, Violation>;

/// Like `unwrap`, for a value that a correct core always returns.
pub(crate) trait Required<T> {
    #[track_caller]
    fn required(self) -> Checked<T>;
}

/// Like `panic!`.
macro_rules! fail {
    ($($message:tt)+) => {
        return Err($crate::check::Violation::new(format_args!($($message)+)))
    };
}

/// Like `assert!`.
macro_rules! ensure {
    ($condition:expr $(,)?) => {
        ensure!($condition, "expected {}", stringify!($condition))
    };
    ($condition:expr, $($message:tt)+) => {
        match $condition {
            true => {}
            false => fail!($($message)+),
        }
    };
}

/// Like `assert_eq!`, but shows only the fields that differ.
macro_rules! ensure_eq {
    ($left:expr, $right:expr $(,)?) => {
        ensure_eq!($left, $right, "expected {} == {}", stringify!($left), stringify!($right))
    };
    ($left:expr, $right:expr, $($message:tt)+) => {
        match (&$left, &$right) {
            (left, right) if *left == *right => {}
            (left, right) => {
                fail!("{}\n{}", format_args!($($message)+), $crate::check::differences::describe(&left, &right))
            }
        }
    };
}

impl<T> Required<T> for Option<T> {
    fn required(self) -> Checked<T> {
        let Some(value) = self else { fail!("a {} is missing", std::any::type_name::<T>()) };
        Ok(value)
    }
}

impl<T, E: Debug> Required<T> for Result<T, E> {
    fn required(self) -> Checked<T> {
        match self {
            Ok(value) => Ok(value),
            Err(error) => fail!("unexpected error: {error:?}"),
        }
    }
}

// Its tests use the macros above.
pub(crate) mod differences;
