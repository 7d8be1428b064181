//! Retention by `retention.ms` and `retention.bytes`, in any role. `log::Retention` has the rules.
//!
//! Most logs are checked in memory. If files must be read, another task does that, and its result is used
//! unless the log was truncated meanwhile. If all records have expired, the active segment is rolled first.
//!
//! Compaction shrinks a log, so a log with `retention.bytes` is not checked and compacted at the same time.
//! Otherwise retention would delete segments for a size that the log no longer has.

use super::state::{Cleanup, signed};
use crate::replicas::Replicas;
use crate::store::{LogOperation, Operation, Store, StoredLog};
use log::{Retention, RetentionCheck};
use model::limits::limits;
use model::{Instant, PartitionKey, Timestamp};
use runtime::Disk;
use sync::Generation;

impl<D: Disk> Cleanup<D> {
    /// Whether a retention check or its result may be about to delete segments of `key` for their size.
    pub(super) fn may_delete_for_size(&self, store: &Store<D>, key: PartitionKey) -> bool {
        store.log(key).and_then(retention).is_some_and(|limits| limits.bytes.is_some())
            && (store.is_checking_retention() || self.deferred.contains(&key) || store.is_deleting(key))
    }

    /// Starts retention checks if they are due.
    pub fn check_retention(
        &mut self,
        store: &mut Store<D>,
        replicas: &Replicas,
        wall: &dyn Fn() -> Timestamp,
        now: Instant,
    ) {
        let is_due = self.retention.take_due(now, store.logs().len());
        if store.space().rejects_records() {
            self.retention.disk_is_full(now);
        }
        if is_due {
            store.schedule_leftover_segments(now);
            if self.unchecked.is_empty() {
                self.unchecked = store.logs().map(|(key, _)| key).collect();
            }
        }
        if store.is_checking_retention() {
            return;
        }
        for key in self.deferred.extract_if(.., |key| !store.is_rewriting(*key)) {
            self.unchecked.push_front(key);
        }
        if self.unchecked.is_empty() {
            return;
        }
        let (wall, mut checks) = (self.retention_time(wall(), now), Vec::new());
        while checks.len() < limits().retention_check_logs
            && let Some(key) = self.unchecked.pop_front()
        {
            checks.extend(self.plan_check(store, replicas, key, wall));
        }
        if !checks.is_empty() {
            let corruption = self.corruption.clone();
            store.check_retention(checks, move |key, base| corruption.report_at(key, base));
        }
    }

    fn plan_check(
        &mut self,
        store: &mut Store<D>,
        replicas: &Replicas,
        key: PartitionKey,
        wall: Timestamp,
    ) -> Option<(PartitionKey, Generation, RetentionCheck<D>)> {
        // No append can roll the active segment on a full disk.
        if let Some(log) = store.log(key).filter(|_| store.space().rejects_records()) {
            let end = log.end().0;
            if log.start() == end && log.active_base() < end {
                // DeleteRecords has emptied it.
                store.delete_expired(key, end);
                return None;
            } else if log.topic_config().cleanup.compact && log.is_roll_overdue(wall) {
                // Only sealed segments are compacted.
                store.push(key, Operation::Log(LogOperation::SealAll));
            }
        }
        let partition = replicas.get(store, key)?;
        let retention = retention(partition.log)?;
        if retention.bytes.is_some() && store.is_rewriting(key) {
            self.deferred.insert(key);
            return None;
        }
        let check = partition.log.plan_retention(retention, wall, partition.high_watermark())?;
        Some((key, partition.log.generation(), check))
    }
}

/// The topic's retention limits; `None` if only DeleteRecords removes records, or while the remote prefix has
/// older ones.
fn retention<D: Disk>(log: &StoredLog<D>) -> Option<Retention> {
    let config = log.topic_config();
    let retention = Retention { bytes: config.retention_bytes, ms: config.retention_ms.map(signed) };
    let has_limit = config.cleanup.delete && (retention.bytes.is_some() || retention.ms.is_some());
    (has_limit && !log.has_remote_prefix()).then_some(retention)
}
