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

use crate::shard::Shard;
use model::PartitionKey;
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum sealed segments that a shard keeps open, however many descriptors it has.
const ROLLED_MAX: usize = 1024;

/// The logs of a shard whose file may be open.
pub(crate) struct OpenFiles {
    limit: usize,
    /// The logs that keep their file, by the order in which they opened it.
    by_age: BTreeMap<u64, PartitionKey>,
    next_age: u64,
    /// The logs whose file is closed after their next fsync.
    closing: BTreeSet<PartitionKey>,
    /// The number of sealed segments that each log may still have open, and their sum.
    rolled: BTreeMap<PartitionKey, usize>,
    rolled_total: usize,
    rolled_max: usize,
}

impl OpenFiles {
    pub(crate) fn new(limit: usize) -> OpenFiles {
        let rolled_max = (limit / 8).clamp(1, ROLLED_MAX);
        let (by_age, closing, rolled) = Default::default();
        OpenFiles {
            limit: limit.saturating_sub(rolled_max).max(1),
            by_age,
            next_age: 0,
            closing,
            rolled,
            rolled_total: 0,
            rolled_max,
        }
    }

    /// Counts the file of a log, and returns its `Partition::file_age`.
    fn add(&mut self, key: PartitionKey) -> u64 {
        self.next_age += 1;
        self.by_age.insert(self.next_age, key);
        self.next_age
    }

    /// Stops counting the file of a removed log.
    pub(crate) fn remove(&mut self, key: PartitionKey, age: Option<u64>) {
        self.closing.remove(&key);
        age.and_then(|age| self.by_age.remove(&age));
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

    fn sealed_closed(&mut self, key: PartitionKey) {
        self.rolled_total -= self.rolled.remove(&key).unwrap_or(0);
    }
}

impl<R: Runtime> Shard<R> {
    /// Counts the file of a log that is about to be written. Returns false if other files must close first.
    pub(crate) fn reserve_file(&mut self, key: PartitionKey) -> bool {
        if self.keeps_file(key) {
            return true;
        }
        // A chosen log that is written again becomes the last to be chosen.
        let has_room = self.open_files.closing.remove(&key) || self.make_room();
        if has_room {
            self.partitions.get_mut(&key).expect("checked above").file_age = Some(self.open_files.add(key));
        }
        has_room
    }

    /// Whether the log's file is counted, and is not chosen to be closed.
    pub(crate) fn keeps_file(&self, key: PartitionKey) -> bool {
        self.partitions[&key].file_age.is_some() && !self.open_files.closing.contains(&key)
    }

    fn make_room(&mut self) -> bool {
        self.close_oldest_files();
        let OpenFiles { limit, by_age, closing, .. } = &self.open_files;
        // No fsync can close a file in which a failed write has left bytes, or on a full disk that of a log
        // with a write buffer. The shard then exceeds the limit.
        let will_close =
            |key: &PartitionKey| self.scheduler.will_sync(*key) || self.operations.is_running(*key);
        by_age.len() + closing.len() < *limit
            || self.scheduler.any_lacks_space()
            || !closing.iter().any(will_close)
    }

    /// Stops counting the log's sealed segments if they are closed.
    pub(crate) fn release_sealed_files(&mut self, key: PartitionKey) {
        if !self.partitions[&key].log.has_open_sealed_segment() {
            self.open_files.sealed_closed(key);
        }
    }

    /// Closes the log's file if it is chosen for that, or requests the fsync that this needs.
    pub(crate) fn continue_closing(&mut self, key: PartitionKey) {
        if self.open_files.closing.contains(&key) && !self.close_file(key) {
            self.scheduler.sync_in_background(key, self.rt.now());
        }
    }

    fn close_oldest_files(&mut self) {
        while self.open_files.by_age.len() >= self.open_files.limit - self.open_files.limit / 4
            && let Some((_, key)) = self.open_files.by_age.pop_first()
        {
            self.open_files.closing.insert(key);
            self.continue_closing(key);
        }
    }

    /// Closes the file of a chosen log, unless an operation uses it or it needs an fsync first.
    fn close_file(&mut self, key: PartitionKey) -> bool {
        let Some(partition) = self.partitions.get_mut(&key) else { return false };
        let is_closed = !self.operations.is_running(key) && partition.log.attached().close_file();
        if is_closed {
            partition.file_age = None;
            self.open_files.closing.remove(&key);
        }
        is_closed
    }
}
