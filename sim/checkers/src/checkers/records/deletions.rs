//! Decides which records retention, compaction and clients may have deleted.

use super::Verdicts;
use super::partition::Partition;
use super::records_kept::LOG_START;
use super::written::{Batch, Record};
use model::{BrokerId, Offset};

impl Partition {
    pub(super) fn trimmed(&mut self, broker: BrokerId, start: Offset, verdicts: &mut Verdicts) {
        // A broker drops the checkpoint of a removed replica before its directory.
        if self.assigned.contains(&broker) {
            self.replica(broker).start = start;
        }
        verdicts.require(LOG_START, start <= self.high_watermark, || {
            format!(
                "{}: broker {broker} advanced the log start offset to {start}, beyond the high watermark {}",
                self.name, self.high_watermark
            )
        });
        self.check_start(broker, start, verdicts);
    }

    /// Requires that the records below a broker's log start offset may be deleted.
    pub(super) fn check_start(&mut self, broker: BrokerId, start: Offset, verdicts: &mut Verdicts) {
        if start <= self.deleted_below {
            return;
        }
        let own = self.replica(broker).log;
        let log = if self.written.end(own) < start { self.committed } else { own };
        let mut bytes_after = verdicts.remote_size_error;
        let mut batches = self.written.batches(log, self.deleted_below).rev();
        let kept = batches.find(|batch| {
            let age_ms =
                verdicts.wall_ms.saturating_sub(batch.header().max_timestamp.0).max(0).unsigned_abs();
            let has_expired = age_ms > self.policy.retention_ms || bytes_after >= self.policy.retention_bytes;
            bytes_after += batch.header().total_len() as u64;
            let is_needed = |record| !self.may_lack(batch, record, verdicts);
            batch.base() < start && !has_expired && batch.contents.records.iter().any(is_needed)
        });
        let kept = kept.filter(|_| !self.policy.is_released).map(Batch::base);
        drop(batches);
        verdicts.require(LOG_START, kept.is_none(), || {
            format!(
                "{}: broker {broker} has log start offset {start}, but nothing permits deleting offset {}",
                self.name,
                kept.unwrap_or_default()
            )
        });
        self.deleted_below = start;
    }

    /// Whether a log may lack a record above its start offset.
    pub(super) fn may_lack(&self, batch: &Batch, record: &Record, verdicts: &Verdicts) -> bool {
        let has_expired = || {
            let age = (verdicts.now - batch.written_at).saturating_add(verdicts.clock_error);
            record.is_tombstone
                && age >= self.policy.tombstone_retention
                && self.written.outcome(batch).is_some()
        };
        self.is_obsolete(batch, record)
            || self.policy.is_compacted && has_expired()
            || self.is_destroyed(batch)
    }

    /// Whether compaction may remove a record at once. A marker has no key, and stays while its transaction
    /// has records.
    pub(super) fn is_obsolete(&self, batch: &Batch, record: &Record) -> bool {
        let Some(key) = record.key.filter(|_| self.policy.is_compacted) else {
            return self.policy.is_compacted;
        };
        let replaces = |later: &Batch| {
            later.committed_at.is_some()
                && self.written.begins_with(later.tip, batch.tip)
                && self.written.outcome(later) == Some(true)
        };
        self.written.outcome(batch) == Some(false) || self.written.with_key(key, record.offset).any(replaces)
    }
}
