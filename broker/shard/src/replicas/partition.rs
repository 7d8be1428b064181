//! A view of an open replica and its log, through which the later parts read them.

use super::open::Open;
use crate::messages::LogStats;
use crate::messages::fetch::{FetchPart, LogDivergence};
use crate::messages::repair::RepairStatus;
use crate::remote_reads::ReplicaView;
use crate::store::StoredLog;
use inspection::{EpochStart, ReplicaLog};
use model::config::{Durability, TopicConfig};
use model::{LeaderEpoch, Offset, PartitionKey};
use protocol::ErrorCode;
use replica::Fit;
use runtime::Disk;
use std::ops::Deref;
use tiering::TopicPartition;

/// Maximum entries of the leader epoch cache in a description. Replicas diverge in the latest ones.
const EPOCHS_MAX: usize = 20;

/// The replication state is read through `Deref`.
pub struct Partition<'a, D: Disk> {
    pub key: PartitionKey,
    pub log: &'a StoredLog<D>,
    pub config: &'a TopicConfig,
    open: &'a Open,
}

impl<D: Disk> Deref for Partition<'_, D> {
    type Target = Open;

    fn deref(&self) -> &Open {
        self.open
    }
}

impl<'a, D: Disk> Partition<'a, D> {
    pub(super) fn new(key: PartitionKey, open: &'a Open, log: &'a StoredLog<D>) -> Partition<'a, D> {
        Partition { key, log, config: log.topic_config(), open }
    }

    pub fn last_stable_offset(&self) -> Offset {
        self.log.last_stable_offset(self.high_watermark())
    }

    /// The offset above which no record may be acknowledged, under the flush policy that applies.
    pub fn stored_end(&self) -> Offset {
        match self.durability {
            Durability::Durable => self.log.durable_end().0,
            Durability::PageCache => self.log.end().0,
        }
    }

    /// Rejects a request whose leader epoch differs from this replica's (KIP-320).
    pub fn check_epoch(&self, theirs: LeaderEpoch) -> Result<(), ErrorCode> {
        match theirs {
            LeaderEpoch::UNKNOWN => Ok(()),
            theirs if theirs < self.epoch() => Err(ErrorCode::FencedLeaderEpoch),
            theirs if theirs > self.epoch() => Err(ErrorCode::UnknownLeaderEpoch),
            _ => Ok(()),
        }
    }

    /// How the fetcher's log diverges from this one, if it does. Fails if the offset is below the log start.
    pub fn divergence(&self, part: &FetchPart) -> Result<Option<LogDivergence>, ErrorCode> {
        let start = self.log.log_start();
        let known = self.log.epoch_end_offset(part.last);
        match replica::fit(part.from, part.last, start, known) {
            Fit::Diverges(ours) => Ok(Some(LogDivergence::At(ours))),
            Fit::Agrees if part.from <= self.log.end().0 => Ok(None),
            Fit::OutOfRange if part.from < start => Err(ErrorCode::OffsetOutOfRange),
            Fit::Agrees | Fit::OutOfRange => Ok(Some(LogDivergence::Beyond)),
        }
    }

    /// The log's size and offsets.
    pub fn stats(&self) -> LogStats {
        let is_damaged = self.is_under_repair() && self.log.damaged_segments().next().is_some();
        let obstacle = self.repair.as_ref().and_then(|repair| repair.obstacle());
        LogStats {
            partition: self.key,
            bytes: self.log.size_bytes(),
            start: self.log.log_start(),
            end: self.log.end(),
            high_watermark: self.high_watermark(),
            last_stable: self.last_stable_offset(),
            open_transactions: self.log.producers().open_transactions(),
            repair: (is_damaged || obstacle.is_some() || self.is_corrupt())
                .then_some(RepairStatus { obstacle }),
            traffic: self.traffic().clone(),
        }
    }

    /// The replica's role, offsets and size, for the console.
    pub fn describe(&self) -> ReplicaLog {
        let (stats, epochs) = (self.stats(), self.log.epochs());
        let latest = epochs[epochs.len().saturating_sub(EPOCHS_MAX)..].iter();
        ReplicaLog {
            is_leader: self.leader().is_ok(),
            leader_epoch: self.epoch().0,
            log_start: stats.start.0,
            log_end: stats.end.0.0,
            durable_end: self.log.durable_end().0.0,
            high_watermark: stats.high_watermark.0,
            last_stable: stats.last_stable.0,
            bytes: stats.bytes,
            segments: self.log.segments(),
            open_transactions: stats.open_transactions,
            epochs: latest.map(|entry| EpochStart { epoch: entry.epoch.0, start: entry.start.0 }).collect(),
        }
    }

    /// The log's offsets and epochs, for tiered storage.
    pub fn replica_view(&self) -> ReplicaView {
        ReplicaView {
            partition: TopicPartition { name: self.log.name().topic.as_str().into(), key: self.key },
            start: self.log.log_start(),
            local_start: self.log.start(),
            end: self.log.end().0,
            epochs: self.log.epochs().to_vec(),
        }
    }
}
