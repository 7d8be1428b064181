//! Limits the number of active segment files that a shard keeps open, so that the process's file limit does
//! not bound its partitions.
//!
//! A log opens its file at its first write. Above three quarters of the limit, the shard closes the files
//! that were opened first, after an fsync in the background if they need one. At the limit, a write to
//! another log waits for such an fsync.
//!
//! A sealed segment stays open until its fsync. An eighth of the shard's files are set apart for those, and a
//! write waits for their fsync when they are all in use.

use crate::shard::Shard;
use log::{AppendBatch, AppendError};
use model::{PartitionKey, Timestamp};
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
    /// The log of each roll whose sealed segment may still be open.
    rolled: Vec<PartitionKey>,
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
    }
}

impl<R: Runtime> Shard<R> {
    /// Whether [`Shard::reserve_file`] would close other files. No append may be pending then.
    pub(crate) fn must_close_files(&self, key: PartitionKey) -> bool {
        let OpenFiles { limit, by_age, closing, rolled, rolled_max, .. } = &self.open_files;
        rolled.len() >= *rolled_max
            || by_age.len() + closing.len() >= limit - limit / 4
                && self.partitions.get(&key).is_some_and(|partition| partition.file_age.is_none())
    }

    /// Makes room for the file of a log that is about to be written.
    pub(crate) async fn reserve_file(&mut self, key: PartitionKey) {
        if self.open_files.rolled.len() >= self.open_files.rolled_max {
            self.close_sealed_files().await;
        }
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
                // On a full disk, a log with a write buffer cannot close its file.
                if self.group_commit.has_retries() {
                    break;
                }
            } else {
                // No fsync can close these files, because a failed write has left bytes in them.
                break;
            }
        }
        self.partitions.get_mut(&key).expect("checked above").file_age = Some(self.open_files.add(key));
    }

    /// Waits until the next roll may leave another sealed segment open.
    async fn close_sealed_files(&mut self) {
        // The running group commit may have begun before the rolls. The next one covers them all.
        for _ in 0..2 {
            let OpenFiles { rolled, rolled_max, .. } = &mut self.open_files;
            rolled.retain(|key| {
                self.partitions.get(key).is_some_and(|open| open.log.has_open_sealed_segment())
            });
            if rolled.len() < *rolled_max {
                return;
            }
            rolled.iter().for_each(|key| self.group_commit.mark(*key));
            self.start_sync(self.rt.now());
            if self.group_commit.is_running() {
                let outcome = self.group_commit.done().await;
                self.synced(outcome);
            }
        }
        // A segment is still open only if the disk is full or has failed.
        self.open_files.rolled.clear();
    }

    /// As `Log::prepare_append`, but a roll waits for its descriptors. Call [`Shard::reserve_file`] first.
    pub(crate) async fn prepare_append(
        &mut self,
        key: PartitionKey,
        batches: &[AppendBatch],
        wall: Timestamp,
    ) -> Result<(), AppendError> {
        let log = &mut self.partitions.get_mut(&key).expect("checked by the caller").log;
        let mut _permit = None;
        if log.will_roll(batches, Some(wall)) {
            self.open_files.rolled.push(key);
            _permit = Some(self.others.fd_permits.roll().await);
        }
        log.prepare_append(batches, Some(wall)).await
    }

    /// As `Log::roll`, but waits for its descriptors. Call [`Shard::reserve_file`] first.
    pub(crate) async fn roll_segment(&mut self, key: PartitionKey) -> Result<(), AppendError> {
        self.open_files.rolled.push(key);
        let _permit = self.others.fd_permits.roll().await;
        self.partitions.get_mut(&key).expect("checked by the caller").log.roll().await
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
