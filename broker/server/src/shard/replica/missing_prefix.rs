//! Detection of a missing log prefix. A log that begins after its checkpointed start offset may have lost
//! segments, until a leader's log is seen to begin no earlier. This covers the segments that no segment list
//! had yet.
//!
//! As the leader, such a replica would make all others delete those records too. The log start offset is
//! normally checkpointed before segments are deleted, but not on a full disk or by Apache Kafka. In those
//! cases a healthy log may be replicated again.

use model::Offset;

/// A suspected loss of a log's prefix.
#[derive(Debug)]
pub struct MissingPrefix {
    /// The checkpointed log start offset, which is below `found`. `None` once the replica has led.
    checkpointed: Option<Offset>,
    /// The log start offset when the log was opened.
    found: Offset,
}

impl MissingPrefix {
    /// Checks a log that was not closed cleanly. `None` if it does not begin after its checkpointed start.
    pub fn suspect(checkpointed: Offset, found: Offset) -> Option<MissingPrefix> {
        (found > checkpointed).then_some(MissingPrefix { checkpointed: Some(checkpointed), found })
    }

    /// The start offset to keep in the checkpoint of a log that begins at `ours`, so that the next start
    /// suspects the same loss.
    pub fn start_to_checkpoint(&self, ours: Offset) -> Option<Offset> {
        self.checkpointed.filter(|_| ours == self.found)
    }

    /// Accepts the log start because the replica leads, so that the next start suspects nothing. A sole
    /// replica would otherwise never clear the suspicion.
    pub fn accept(&mut self) {
        self.checkpointed = None;
    }

    /// Whether a log that begins at `ours` lacks records of the leader's log, which begins at `theirs`.
    pub fn is_confirmed(&self, ours: Offset, theirs: Offset) -> bool {
        self.found.min(ours) > theirs
    }
}

#[cfg(test)]
#[path = "missing_prefix_test.rs"]
mod tests;
