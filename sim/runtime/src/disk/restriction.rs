//! States of a file system in which it rejects some operations, although it has free bytes.

use super::perform::{DiskRequest, INJECTED};
use super::tree::{NameError, Tree};
use ::runtime::{DiskErrorKind, OpenMode};

const NO_SPACE: NameError = (DiskErrorKind::Full, "no space left on device");
const READ_ONLY: NameError = (DiskErrorKind::Io, "read-only file system");

/// What a file system rejects. The rejected operation has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restriction {
    /// No inode is free, so no file or directory can be created.
    NoInodes,
    /// No directory can grow, so a rename to a new name fails too.
    NoNewNames,
    /// The file system is read-only, as after an error. Reads work.
    ReadOnly,
    /// The device has failed, so every operation fails.
    Failed,
}

impl Restriction {
    /// The error of `request`, if this restriction rejects it.
    pub(super) fn rejects(self, request: &DiskRequest, tree: &Tree) -> Option<NameError> {
        match (self, request) {
            (Restriction::NoNewNames, DiskRequest::Rename { from, to }) => {
                (tree.find(from).is_ok() && tree.find(to).is_err()).then_some(NO_SPACE)
            }
            (Restriction::NoInodes | Restriction::NoNewNames, _) => {
                request.creates_name(tree).then_some(NO_SPACE)
            }
            (
                Restriction::ReadOnly,
                DiskRequest::Read { .. }
                | DiskRequest::Len { .. }
                | DiskRequest::Modified { .. }
                | DiskRequest::Free
                | DiskRequest::List { .. }
                | DiskRequest::Writeback { .. }
                | DiskRequest::Open { mode: OpenMode::Read, .. },
            ) => None,
            (Restriction::ReadOnly, _) => Some(READ_ONLY),
            // Only the next fsync reports a failed writeback.
            (Restriction::Failed, DiskRequest::Writeback { .. }) => None,
            (
                Restriction::Failed,
                DiskRequest::Read { .. } | DiskRequest::Len { .. } | DiskRequest::Modified { .. },
            ) => Some((DiskErrorKind::Unreadable, INJECTED)),
            (Restriction::Failed, _) => Some((DiskErrorKind::Io, INJECTED)),
        }
    }
}
