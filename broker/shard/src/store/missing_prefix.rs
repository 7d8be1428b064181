//! Detection of a missing log prefix. A log that begins after its checkpointed start offset may have lost
//! segments, until another replica is seen to begin no earlier. This covers the segments that no segment list
//! had.
//!
//! A follower compares its start with the leader's. A leader compares it with each follower's, and does not
//! tell one that begins earlier to delete those records. The log start offset is normally checkpointed before
//! segments are deleted, but not on a full disk or by Apache Kafka. In those cases a healthy log may be
//! replicated again.

use model::Offset;

/// A suspected loss of a log's prefix.
#[derive(Debug)]
pub struct MissingPrefix {
    /// The checkpointed log start offset, which is below `found`. `None` once the log start is accepted.
    checkpointed: Option<Offset>,
    /// The log start offset when the log was opened.
    found: Offset,
    /// Whether a follower has had earlier records.
    has_follower_with_prefix: bool,
}

impl MissingPrefix {
    /// Checks a log that was not closed cleanly. `None` if it does not begin after its checkpointed start.
    pub fn suspect(checkpointed: Offset, found: Offset) -> Option<MissingPrefix> {
        (found > checkpointed).then_some(MissingPrefix {
            checkpointed: Some(checkpointed),
            found,
            has_follower_with_prefix: false,
        })
    }

    /// The start offset to keep in the checkpoint of a log that begins at `ours`, so that the next start
    /// suspects the same loss.
    pub fn start_to_checkpoint(&self, ours: Offset) -> Option<Offset> {
        self.checkpointed.filter(|_| ours == self.found)
    }

    /// Accepts the log start of a leader, so that the next start suspects nothing.
    pub fn accept(&mut self) {
        self.checkpointed = None;
    }

    /// Records a request to delete the records below `to`, so that no follower keeps them.
    pub fn delete_below(&mut self, to: Offset) {
        self.checkpointed = self.checkpointed.map(|start| start.max(to.min(self.found)));
    }

    /// Compares a leader's log start with that of a follower whose log continues the leader's. Returns the
    /// start offset to report to that follower.
    pub fn compare_follower(&mut self, ours: Offset, theirs: Offset, is_in_sync: bool) -> Offset {
        match self.start_to_checkpoint(ours) {
            // Fetch has no log start offset before version 5.
            Some(checkpointed) if (Offset::ZERO..ours).contains(&theirs) => {
                self.has_follower_with_prefix = true;
                return theirs.max(checkpointed);
            }
            Some(_) if is_in_sync && !self.has_follower_with_prefix => self.accept(),
            _ => {}
        }
        ours
    }

    /// Whether a leader's log that begins at `ours` lacks records of a follower. A deletion ends that.
    pub fn is_confirmed_by_follower(&self, ours: Offset) -> bool {
        self.has_follower_with_prefix && ours == self.found
    }

    /// Whether a log that begins at `ours` lacks records of the leader's log, which begins at `theirs`.
    pub fn is_confirmed(&self, ours: Offset, theirs: Offset) -> bool {
        self.found.min(ours) > theirs
    }
}

#[cfg(test)]
#[path = "missing_prefix_test.rs"]
mod tests;
