//! The error of every operation of the launcher.

use std::path::Path;
use std::{fmt, io};

/// A message for the user. `Debug` does not escape it, so `expect` prints a quoted log line by line.
pub struct Error(pub(crate) String);

impl Error {
    pub(crate) fn file(path: &Path, why: io::Error) -> Error {
        Error(format!("{}: {why}", path.display()))
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl From<Error> for String {
    fn from(error: Error) -> String {
        error.0
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Error {}
