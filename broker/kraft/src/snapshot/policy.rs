//! Snapshot policy: tracks the metadata snapshots, when the next one is due, and when the oldest expires
//! (KIP-630). It does no I/O.
//!
//! The log begins at offset 0 or at the oldest retained snapshot, so a follower below the log start can
//! always be sent a snapshot ID. Removing the oldest snapshot therefore advances the log start offset to the
//! next one. The latest snapshot is never removed.

use model::config::SnapshotSettings;
use model::time::Duration;
use model::{Instant, SnapshotId, Timestamp};
use std::collections::VecDeque;

/// Delay before a failed snapshot is retried.
const RETRY_AFTER: Duration = Duration::from_secs(60);

/// An existing snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RetainedSnapshot {
    /// Its end offset and epoch.
    pub id: SnapshotId,
    /// Size of its file in bytes.
    pub bytes: u64,
    /// Timestamp of the last log record that it covers.
    pub(crate) last_contained: Timestamp,
}

/// The retained snapshots, and the state that triggers the next one.
#[derive(Debug)]
pub(crate) struct SnapshotPolicy {
    settings: SnapshotSettings,
    /// Oldest first.
    kept: VecDeque<RetainedSnapshot>,
    /// Bytes appended here as the leader that are not known to be committed.
    appended_bytes: u64,
    /// Committed bytes of the log since the last snapshot was begun.
    log_bytes: u64,
    /// When the next snapshot is due by time; `None` while nothing new has committed.
    due: Option<Instant>,
}

impl SnapshotPolicy {
    /// Creates the policy with the existing snapshots, oldest first.
    pub fn new(settings: SnapshotSettings, kept: Vec<RetainedSnapshot>) -> SnapshotPolicy {
        let policy =
            SnapshotPolicy { settings, kept: kept.into(), appended_bytes: 0, log_bytes: 0, due: None };
        policy.assert_invariants();
        policy
    }

    /// The latest snapshot.
    pub fn latest(&self) -> Option<SnapshotId> {
        self.kept.back().map(|kept| kept.id)
    }

    /// Records bytes that this node appended as the leader.
    pub fn appended(&mut self, bytes: u64) {
        self.appended_bytes += bytes;
    }

    /// Records a commit of the locally appended bytes and of `replayed` bytes from another leader.
    pub fn committed(&mut self, replayed: u64, now: Instant) {
        let bytes = replayed + std::mem::take(&mut self.appended_bytes);
        if bytes == 0 {
            return;
        }
        self.log_bytes += bytes;
        if self.due.is_none() {
            self.due = self.settings.interval_ms.map(|interval| now + Duration::from_millis(interval));
        }
    }

    /// Discards the count of appended bytes, which may never commit.
    pub(crate) fn resigned(&mut self) {
        self.appended_bytes = 0;
    }

    /// When a snapshot is due at the latest.
    pub fn deadline(&self) -> Option<Instant> {
        self.due
    }

    /// Whether a snapshot is due.
    pub(crate) fn is_due(&self, now: Instant) -> bool {
        self.log_bytes >= self.settings.log_bytes_max || self.due.is_some_and(|due| due <= now)
    }

    /// Resets the triggers, because a snapshot has begun or would have nothing new.
    pub fn begun(&mut self) {
        (self.log_bytes, self.due) = (0, None);
    }

    /// Delays the next snapshot, because the disk is full or a transaction is open.
    pub fn postpone(&mut self, now: Instant) {
        (self.log_bytes, self.due) = (0, Some(now + RETRY_AFTER));
    }

    /// Adds a new snapshot.
    pub fn add(&mut self, kept: RetainedSnapshot) {
        self.kept.push_back(kept);
        self.assert_invariants();
    }

    /// Replaces all snapshots with one that replaces the whole log.
    pub fn replace(&mut self, kept: RetainedSnapshot) {
        self.kept = VecDeque::from([kept]);
        self.begun();
    }

    /// Records the removal of the snapshots before `id`.
    pub(crate) fn removed_before(&mut self, id: SnapshotId) {
        self.kept.retain(|kept| kept.id >= id);
        assert!(!self.kept.is_empty(), "the latest snapshot stays");
    }

    /// The second-oldest snapshot, as the next log start, if the retention size or age is exceeded.
    /// `log_bytes` is the size of the log. As in Kafka, a snapshot's age is that of the last record that it
    /// covers.
    pub(crate) fn next_log_start(&self, log_bytes: u64, now: Timestamp) -> Option<SnapshotId> {
        let (oldest, next) = (self.kept.front()?, self.kept.get(1)?);
        let bytes = self.kept.iter().fold(log_bytes, |sum, kept| sum.saturating_add(kept.bytes));
        let age = u64::try_from(now.0.saturating_sub(oldest.last_contained.0)).unwrap_or(0);
        let too_large = self.settings.retention_bytes.is_some_and(|limit| bytes > limit);
        let too_old = self.settings.retention_ms.is_some_and(|limit| age > limit);
        (too_large || too_old).then_some(next.id)
    }

    fn assert_invariants(&self) {
        let ascend = self.kept.iter().zip(self.kept.iter().skip(1)).all(|(one, next)| one.id < next.id);
        assert!(ascend, "snapshots out of order: {:?}", self.kept);
    }
}

#[cfg(test)]
#[path = "policy_test.rs"]
mod tests;
