//! The schedule of the tasks that checkpoint log start offsets, delete segments and write segment lists. One
//! runs at a time.

use super::stored_log::StoredLog;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use runtime::Disk;
use std::collections::{BTreeMap, BTreeSet};

/// Delay of the write of a segment list, so that a log that rolls often writes it rarely.
const LISTING_DELAY: Duration = Duration::from_secs(1);

/// An entry can outlast its log, and is dropped when its turn comes.
#[derive(Debug, Default)]
pub(super) struct StartQueue {
    /// The logs that may have a requested start offset. Size limit: the shard's partitions.
    pub(super) requested: BTreeSet<PartitionKey>,
    /// End of the backoff after the disk was full.
    pub(super) backoff_until: Option<Instant>,
    /// Segments to delete: by due time and log, the offset below which they lie. Size limit: the number of
    /// segments.
    garbage: BTreeMap<(Instant, PartitionKey), Offset>,
    /// The logs that have an entry in `garbage` for their segment lists. Size limit: those entries.
    unlisted: BTreeSet<PartitionKey>,
    /// The logs of the running task. It is empty if none runs.
    pub(super) covered: BTreeSet<PartitionKey>,
}

impl StartQueue {
    /// Schedules the deletion of a log's segments below `below`.
    pub(super) fn delete_at(&mut self, at: Instant, key: PartitionKey, below: Offset) {
        self.garbage.insert((at, key), below);
    }

    /// Schedules the deletion of the closed segments below the log start offset, if there are any. A roll
    /// closes such a segment if all records of the log have been deleted.
    pub(super) fn schedule_deletion<D: Disk>(&mut self, key: PartitionKey, log: &StoredLog<D>, now: Instant) {
        if log.has_deletable_segments() {
            self.delete_at(now + log.file_delete_delay(), key, log.first_needed());
        }
    }

    /// Schedules the write of a log's segment list, if it needs one.
    pub(super) fn schedule_listing<D: Disk>(&mut self, key: PartitionKey, log: &StoredLog<D>, now: Instant) {
        if log.needs_listing() && self.unlisted.insert(key) {
            self.garbage.entry((now + LISTING_DELAY, key)).or_insert(Offset::ZERO);
        }
    }

    /// The logs with a scheduled deletion.
    pub(super) fn deleting(&self) -> BTreeSet<PartitionKey> {
        self.garbage.iter().filter(|(_, below)| below.0 > 0).map(|((_, key), _)| *key).collect()
    }

    /// Removes the entries for one task: each log with the offset below which it has garbage.
    pub(super) fn take_due(&mut self, now: Instant) -> BTreeMap<PartitionKey, Offset> {
        let mut due: BTreeMap<PartitionKey, Offset> = BTreeMap::new();
        while due.len() < limits().removal_logs
            && let Some(entry) = self.garbage.first_entry()
            && entry.key().0 <= now
        {
            let ((_, key), below) = entry.remove_entry();
            let before = due.entry(key).or_insert(below);
            *before = below.max(*before);
            self.unlisted.remove(&key);
        }
        due
    }

    pub(super) fn covers(&self, key: PartitionKey) -> bool {
        self.covered.contains(&key)
    }

    pub(super) fn is_running(&self) -> bool {
        !self.covered.is_empty()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.requested.is_empty() && self.garbage.is_empty()
    }

    /// When the next task is due.
    pub(super) fn due(&self) -> Option<Instant> {
        let garbage = self.garbage.first_key_value().map(|((at, _), _)| *at);
        let backoff_until = self.backoff_until.filter(|_| !self.requested.is_empty());
        backoff_until.into_iter().chain(garbage).min().filter(|_| !self.is_running())
    }
}
