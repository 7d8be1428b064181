//! State that the cluster's tasks share.

#![allow(clippy::disallowed_types, reason = "all tasks run on one thread, so the lock decides no order")]

use std::sync::{Mutex, MutexGuard, PoisonError};

/// A value behind a lock, which only makes the tasks `Send`. No task holds it across an `await`.
#[derive(Default)]
pub(super) struct Shared<T>(Mutex<T>);

impl<T> Shared<T> {
    pub(super) fn new(value: T) -> Shared<T> {
        Shared(Mutex::new(value))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
