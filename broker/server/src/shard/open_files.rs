//! Limits the number of active segment files that a shard keeps open, so that the process's file limit does
//! not bound its partitions.
//!
//! A log opens its file at its first write. Above three quarters of the limit, the shard closes the files
//! that were opened first, after an fsync in the background if they need one. At the limit, a write to
//! another log waits for such an fsync.

use crate::shard::Shard;
use model::PartitionKey;
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};

/// The logs of a shard whose file may be open.
pub(crate) struct OpenFiles {
    limit: usize,
    /// The logs that keep their file, by the order in which they opened it.
    by_age: BTreeMap<u64, PartitionKey>,
    next_age: u64,
    /// The logs whose file is closed after their next fsync.
    closing: BTreeSet<PartitionKey>,
}

impl OpenFiles {
    pub(crate) fn new(limit: usize) -> OpenFiles {
        OpenFiles { limit: limit.max(1), by_age: BTreeMap::new(), next_age: 0, closing: BTreeSet::new() }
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
    }
}

impl<R: Runtime> Shard<R> {
    /// Whether [`Shard::reserve_file`] would close other files. No append may be pending then.
    pub(crate) fn must_close_files(&self, key: PartitionKey) -> bool {
        let OpenFiles { limit, by_age, closing, .. } = &self.open_files;
        by_age.len() + closing.len() >= limit - limit / 4
            && self.partitions.get(&key).is_some_and(|partition| partition.file_age.is_none())
    }

    /// Makes room for the file of a log that is about to be written.
    pub(crate) async fn reserve_file(&mut self, key: PartitionKey) {
        if self.partitions.get(&key).is_none_or(|partition| partition.file_age.is_some()) {
            return;
        }
        loop {
            self.close_oldest_files();
            let OpenFiles { limit, by_age, closing, .. } = &self.open_files;
            if by_age.len() + closing.len() < *limit || self.dir_failure.has_failed() {
                break;
            }
            self.start_sync(self.rt.now());
            if self.group_commit.is_running() {
                let outcome = self.group_commit.done().await;
                self.synced(outcome);
            } else {
                // No fsync can close these files, because a failed write has left bytes in them.
                break;
            }
        }
        self.partitions.get_mut(&key).expect("checked above").file_age = Some(self.open_files.add(key));
    }

    fn close_oldest_files(&mut self) {
        while self.open_files.by_age.len() >= self.open_files.limit - self.open_files.limit / 4
            && let Some((_, key)) = self.open_files.by_age.pop_first()
        {
            self.open_files.closing.insert(key);
            if !self.close_file(key) {
                self.group_commit.mark_background(key);
            }
        }
    }

    /// Closes the file of a log that was chosen for it. A log that was written during the fsync is busy, so
    /// it keeps its file and becomes the last to be chosen again.
    pub(crate) fn close_file_after_sync(&mut self, key: PartitionKey) {
        if self.open_files.closing.contains(&key)
            && !self.close_file(key)
            && let Some(partition) = self.partitions.get_mut(&key)
        {
            self.open_files.closing.remove(&key);
            partition.file_age = Some(self.open_files.add(key));
        }
    }

    /// Closes the file of a chosen log, unless it needs an fsync first.
    fn close_file(&mut self, key: PartitionKey) -> bool {
        let Some(partition) = self.partitions.get_mut(&key) else { return false };
        let is_closed = partition.log.close_file();
        if is_closed {
            partition.file_age = None;
            self.open_files.closing.remove(&key);
        }
        is_closed
    }
}
