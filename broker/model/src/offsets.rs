//! Offsets, the log end offset and the durable end offset.
//!
//! A record is *appended* when a reader of the file can see it, and *durable* when it survives a power loss.
//! The two ends have different types, so computing a high watermark from the wrong one does not compile.

use std::fmt;

/// The position of a record in its partition, counted from 0. Kafka's int64; -1 means "none" on the wire
/// only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Offset(pub i64);

impl Offset {
    /// The first offset of a new log.
    pub const ZERO: Offset = Offset(0);

    /// This offset plus `records`. Panics on overflow: offsets come from appends, never from a request.
    pub fn plus(self, records: i64) -> Offset {
        Offset(self.0.checked_add(records).expect("offset overflow"))
    }
}

/// One past the last appended record. Records below it survive a process kill, but not always a power loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct LogEnd(pub Offset);

/// One past the last record fsynced *in this incarnation of the process*. Never exceeds `LogEnd`.
///
/// Records recovered after a kill may exist only in the page cache, so they count only after the next fsync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct DurableEnd(pub Offset);

impl fmt::Display for Offset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for LogEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for DurableEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
