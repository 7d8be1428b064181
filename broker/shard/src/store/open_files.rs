//! Limits the number of active segment files that a shard keeps open, so that the process's file limit does
//! not bound its partitions.
//!
//! A log opens its file at its first write. Above three quarters of the limit, the shard closes the files
//! that were opened first, after an fsync in the background if they need one. At the limit, a write to
//! another log waits for such an fsync. Writes to the chosen logs then wait behind it, or their files might
//! never close.
//!
//! A sealed segment stays open until its fsync. An eighth of the shard's files are set apart for those, and a
//! roll waits for their fsync when they are all in use.

use model::PartitionKey;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum sealed segments that a shard keeps open, however many descriptors it has.
const ROLLED_MAX: usize = 1024;

/// What [`OpenFiles`] needs from the logs.
pub(crate) trait LogFiles {
    /// Closes the log's file and returns true, or requests the fsync that must come first.
    fn try_close(&mut self, key: PartitionKey) -> bool;
    /// Whether an fsync or an operation of the log is pending. The shard tries to close its file after that.
    fn is_busy(&self, key: PartitionKey) -> bool;
    /// Whether the disk is too full for a log's write buffer.
    fn lacks_space(&self) -> bool;
}

/// The logs of a shard whose file may be open.
pub(crate) struct OpenFiles {
    limit: usize,
    /// The logs that keep their file, by the order in which they opened it.
    by_age: BTreeMap<u64, PartitionKey>,
    /// The reverse of `by_age`.
    ages: BTreeMap<PartitionKey, u64>,
    next_age: u64,
    /// The logs whose file is closed after their next fsync.
    closing: BTreeSet<PartitionKey>,
    /// The number of sealed segments that each log may still have open, and their sum.
    rolled: BTreeMap<PartitionKey, usize>,
    rolled_total: usize,
    rolled_max: usize,
}

impl OpenFiles {
    pub fn new(limit: usize) -> OpenFiles {
        let rolled_max = (limit / 8).clamp(1, ROLLED_MAX);
        let (by_age, ages, closing, rolled) = Default::default();
        OpenFiles {
            limit: limit.saturating_sub(rolled_max).max(1),
            by_age,
            ages,
            next_age: 0,
            closing,
            rolled,
            rolled_total: 0,
            rolled_max,
        }
    }

    /// Counts the file of a log that is about to be written. Returns false if other files must close first.
    pub fn reserve(&mut self, key: PartitionKey, logs: &mut impl LogFiles) -> bool {
        if self.keeps(key) {
            return true;
        }
        // A chosen log that is written again becomes the last to be chosen.
        let has_room = self.closing.remove(&key) || self.make_room(logs);
        if has_room {
            self.next_age += 1;
            self.by_age.insert(self.next_age, key);
            self.ages.insert(key, self.next_age);
        }
        has_room
    }

    /// Whether the log's file is counted, and is not chosen to be closed.
    pub(crate) fn keeps(&self, key: PartitionKey) -> bool {
        self.ages.contains_key(&key)
    }

    fn make_room(&mut self, logs: &mut impl LogFiles) -> bool {
        while self.by_age.len() >= self.limit - self.limit / 4
            && let Some((_, key)) = self.by_age.pop_first()
        {
            self.ages.remove(&key);
            self.closing.insert(key);
            self.continue_closing(key, logs);
        }
        // No fsync can close a file in which a failed write has left bytes, or on a full disk that of a log
        // with a write buffer. The shard then exceeds the limit.
        self.by_age.len() + self.closing.len() < self.limit
            || logs.lacks_space()
            || !self.closing.iter().any(|key| logs.is_busy(*key))
    }

    /// Closes the log's file if it is chosen for that, or requests the fsync that this needs.
    pub(crate) fn continue_closing(&mut self, key: PartitionKey, logs: &mut impl LogFiles) {
        if self.closing.contains(&key) && logs.try_close(key) {
            self.closing.remove(&key);
        }
    }

    /// Stops counting the file of a removed log.
    pub fn remove(&mut self, key: PartitionKey) {
        self.closing.remove(&key);
        self.ages.remove(&key).and_then(|age| self.by_age.remove(&age));
        self.sealed_closed(key);
    }

    /// Whether another sealed segment may stay open.
    pub(crate) fn may_roll(&self) -> bool {
        self.rolled_total < self.rolled_max
    }

    pub(crate) fn roll_began(&mut self, key: PartitionKey) {
        *self.rolled.entry(key).or_default() += 1;
        self.rolled_total += 1;
    }

    pub(crate) fn sealed_closed(&mut self, key: PartitionKey) {
        self.rolled_total -= self.rolled.remove(&key).unwrap_or(0);
    }
}

#[cfg(test)]
#[path = "open_files_prop.rs"]
mod properties;
