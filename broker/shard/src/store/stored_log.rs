//! All that the store keeps for one open log. The other parts read it, and cannot change the log through it.

use super::io::LogEvent;
use super::missing_prefix::MissingPrefix;
use log::{Log, PartitionName};
use model::config::{Durability, TopicConfig};
use model::time::Duration;
use model::{Offset, PartitionKey};
use runtime::Disk;
use scheduler::LogUsage;
use std::collections::BTreeMap;
use std::ops::Deref;
use storage::checkpoints::LogOffsets;
use sync::{Generation, Generations};

/// The value of `flush.ms` and `flush.messages` that means no limit.
pub(super) const NO_LIMIT: u64 = i64::MAX as u64;

/// Reads of the log go through `Deref`.
pub struct StoredLog<D: Disk> {
    /// The log or, while a job has it, a copy that serves reads.
    pub(super) log: Log<D>,
    pub(super) job: Option<Box<RunningJob<D>>>,
    /// The partition's name, which is also its directory's name.
    pub(super) name: PartitionName,
    pub(super) config: TopicConfig,
    /// Whether its topic was tiered when the log was opened, or at the last listing of the tiered logs.
    pub(super) is_tiered: bool,
    /// A generation ends when the log is truncated or closed. After that, other records may have the same
    /// offsets or directory name.
    pub(super) generations: Generations,
    /// Set while the log may have lost its prefix.
    pub(super) missing_prefix: Option<MissingPrefix>,
    pub(super) checkpointed_watermark: Option<Offset>,
    /// A log start offset whose checkpoint has not begun.
    pub(super) requested_start: Option<Offset>,
    /// A log start offset that is being checkpointed.
    pub(super) pending_start: Option<Offset>,
    /// Whether the log waits for the roll of its expired active segment.
    pub(super) is_expiring: bool,
    /// Whether the log has rolled for the running append.
    pub(super) has_rolled: bool,
}

pub(super) struct RunningJob<D: Disk> {
    /// Whether it removes records.
    pub(super) is_truncating: bool,
    /// Size limit: the log's I/O that was running, and one for each periodic check.
    pub(super) events: Vec<LogEvent<D>>,
}

impl<D: Disk> Deref for StoredLog<D> {
    type Target = Log<D>;

    fn deref(&self) -> &Log<D> {
        &self.log
    }
}

impl<D: Disk> StoredLog<D> {
    pub fn name(&self) -> &PartitionName {
        &self.name
    }

    pub fn topic_config(&self) -> &TopicConfig {
        &self.config
    }

    pub fn is_tiered(&self) -> bool {
        self.is_tiered
    }

    /// Whether a start would take the offsets below the first segment for a remote prefix.
    pub fn may_have_remote_prefix(&self) -> bool {
        self.is_tiered || self.has_remote_prefix()
    }

    /// Whether a job removes records. The copy's offsets must then reach no checkpoint, and its files must
    /// not be read.
    pub fn is_truncating(&self) -> bool {
        self.job.as_ref().is_some_and(|job| job.is_truncating)
    }

    /// The generation for a read of the log's files. During a truncation, none is current.
    pub fn generation(&self) -> Generation {
        if self.is_truncating() { Generation::default() } else { self.generations.current() }
    }

    /// The suspicion that the log has lost its prefix, for a comparison with another replica.
    pub fn missing_prefix(&mut self) -> &mut Option<MissingPrefix> {
        &mut self.missing_prefix
    }

    /// The log start offset to keep in the checkpoint, if the log may have lost its prefix.
    pub fn start_before_loss(&self) -> Option<Offset> {
        self.missing_prefix.as_ref()?.start_to_checkpoint(self.log_start())
    }

    /// Whether the checkpoint's log start offset is meant to be the log's.
    pub fn has_known_start(&self) -> bool {
        self.pending_start.is_none() && self.start_before_loss().is_none()
    }

    /// Lets the log drop the transactions that have become stable. It ignores that during a job.
    pub fn forget_stable_transactions(&mut self, high_watermark: Offset) {
        // The cleaner also waits until a marker is durable.
        let needed = if self.config.cleanup.compact { self.durable_end().0 } else { self.end().0 };
        if self.job.is_none() {
            self.log.forget_unstable(high_watermark.min(needed));
        }
    }

    /// The log's entries in the checkpoints.
    pub(super) fn offsets(&self) -> LogOffsets {
        let recovery_point = self.log.recovery_point();
        let log_start = self.pending_start.or(self.start_before_loss()).unwrap_or(self.log_start());
        let end = self.end().0;
        assert!(!self.is_truncating(), "{} is checkpointed during its truncation", self.name);
        assert!(recovery_point <= end, "{}: recovery point {recovery_point} is beyond {end}", self.name);
        assert!(log_start <= end, "{}: log start offset {log_start} is beyond {end}", self.name);
        LogOffsets { name: self.name.clone(), recovery_point, log_start }
    }

    /// Whether requests may wait for its fsyncs. They do until a former durable topic has written its buffer.
    pub(super) fn is_durable(&self) -> bool {
        self.config.durability() == Durability::Durable || self.buffered_bytes() > 0
    }

    pub(super) fn usage(&self) -> LogUsage {
        let pinned_file = self.needed_journal_file();
        LogUsage { buffer_memory: self.buffer_memory(), dirty_bytes: self.dirty_bytes(), pinned_file }
    }

    /// The bytes that a snapshot would save a recovery. It reads everything above the recovery point anyway.
    pub(super) fn bytes_for_snapshot(&self) -> u64 {
        let is_ever_fsynced = self.config.flush_messages < NO_LIMIT || self.config.flush_ms < NO_LIMIT;
        let is_useful = is_ever_fsynced || self.recovery_point() == self.end().0;
        if is_useful { self.bytes_after_snapshot() } else { 0 }
    }

    pub(super) fn file_delete_delay(&self) -> Duration {
        Duration::from_millis(self.config.file_delete_delay_ms)
    }
}

/// The open logs. Boxed, because a map allocates up to twice as many slots as it has entries, and a log
/// takes over a kilobyte.
pub(super) struct Logs<D: Disk>(pub(super) BTreeMap<PartitionKey, Box<StoredLog<D>>>);

impl<D: Disk> Logs<D> {
    pub(super) fn get(&self, key: PartitionKey) -> Option<&StoredLog<D>> {
        self.0.get(&key).map(Box::as_ref)
    }

    /// A log that a job may have.
    pub(super) fn get_mut(&mut self, key: PartitionKey) -> Option<&mut StoredLog<D>> {
        self.0.get_mut(&key).map(Box::as_mut)
    }

    /// The log for an operation, an event or the scheduler's work. A job is its partition's running
    /// operation, events wait for its end, and the scheduler plans nothing meanwhile.
    pub(super) fn attached(&mut self, key: PartitionKey) -> Option<&mut StoredLog<D>> {
        self.get_mut(key).inspect(|stored| assert!(stored.job.is_none(), "a job has the log of {key}"))
    }
}
