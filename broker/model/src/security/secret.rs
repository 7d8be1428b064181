//! A wrapper that keeps passwords and keys out of logs and errors.

use std::fmt;

/// A value that must never be printed. It has no `Display`, and its `Debug` shows Kafka's `[hidden]`.
///
/// `==` is not constant-time. It serves to compare settings and metadata, never a client's input.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secret<T = String>(T);

impl<T> Secret<T> {
    /// Wraps a value.
    pub fn new(value: T) -> Secret<T> {
        Secret(value)
    }

    /// The value.
    pub fn expose(&self) -> &T {
        &self.0
    }
}

impl<T> fmt::Debug for Secret<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}
