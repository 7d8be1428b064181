//! What a verification reports about a file.

use model::Offset;
use std::ops::Range;
use std::path::PathBuf;

/// Whether a finding needs an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// Nothing is known to be wrong.
    Note,
    /// The next start repairs it, for example a torn write.
    Repairable,
    /// Stored data has changed or is missing.
    Corrupt,
}

/// One defect or remark.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Whether it needs an operator.
    pub severity: Severity,
    /// The file or directory, relative to the data directory.
    pub path: PathBuf,
    /// The affected bytes of the file.
    pub bytes: Option<Range<u64>>,
    /// The first offset whose record is lost.
    pub lost_from: Option<Offset>,
    /// The offset after the last lost record, if it is known.
    pub lost_to: Option<Offset>,
    /// The description.
    pub message: String,
}

impl Finding {
    /// A finding that names no bytes and no offsets.
    pub fn new(severity: Severity, path: impl Into<PathBuf>, message: impl Into<String>) -> Finding {
        let (path, message) = (path.into(), message.into());
        Finding { severity, path, bytes: None, lost_from: None, lost_to: None, message }
    }

    pub(super) fn corrupt(path: impl Into<PathBuf>, message: impl Into<String>) -> Finding {
        Finding::new(Severity::Corrupt, path, message)
    }

    pub(super) fn at(self, bytes: Range<u64>) -> Finding {
        Finding { bytes: Some(bytes), ..self }
    }

    /// Adds the lost offsets, unless there are none.
    pub(super) fn losing(self, from: Offset, to: Option<Offset>) -> Finding {
        match to {
            Some(to) if to <= from => self,
            _ => Finding { lost_from: Some(from), lost_to: to, ..self },
        }
    }
}
