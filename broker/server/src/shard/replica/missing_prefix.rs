//! A log that begins later than its checkpoint says: the disk may have lost what was before, until a leader's log begins no earlier.
//!
//! As a leader such a replica would have all others delete those records too. A start is noted before segments go, but not on a full
//! disk, nor by Apache Kafka: then a sound log may be copied anew.

use crate::shard::corruption::Damage;
use model::{Offset, PartitionKey};
use std::sync::Arc;

/// The suspicion.
#[derive(Debug)]
pub struct LostStart {
    /// What the checkpoint said. Below `found`; none once the replica has led.
    noted: Option<Offset>,
    /// Where the log began when it was opened.
    found: Offset,
    /// Since it was told as damage, which is seen to for as long as this lives.
    told: Option<Arc<()>>,
}

impl LostStart {
    /// Of a log that was not closed in order; none if it begins where it was to.
    pub fn suspect(noted: Offset, found: Offset) -> Option<LostStart> {
        (found > noted).then_some(LostStart { noted: Some(noted), found, told: None })
    }

    /// What the checkpoint has to go on saying of a log that begins at `ours`, for the next start to suspect the same.
    pub fn to_note(&self, ours: Offset) -> Option<Offset> {
        self.noted.filter(|_| ours == self.found)
    }

    /// The replica leads: the next start suspects nothing. One that has no others would never hear that all is well.
    pub fn believe(&mut self) {
        self.noted = None;
    }

    /// Whether a log that begins at `ours` lacks what its leader's has, which begins at `theirs`.
    pub fn is_confirmed(&self, ours: Offset, theirs: Offset) -> bool {
        self.found.min(ours) > theirs
    }

    /// Tells it, once.
    pub fn tell(&mut self, damage: &Damage, partition: PartitionKey) {
        if self.told.is_none() {
            let lasts = Arc::new(());
            self.told = damage.lasts(partition, Arc::downgrade(&lasts)).then_some(lasts);
        }
    }
}

#[cfg(test)]
#[path = "missing_prefix_test.rs"]
mod tests;
