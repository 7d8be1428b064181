//! A shard's part in tiered storage. It describes its logs to `remote_log_manager`, and applies the decisions
//! that follow. All I/O runs in other tasks.

use super::state::Cleanup;
use crate::corruption::{CorruptionReporter, suspected_segment};
use crate::messages::tiered::{FileRead, LogSummary, SegmentFiles, TierChange, TierRequest, TieredLog};
use crate::replicas::{Partition, Replicas};
use crate::store::{LogOperation, Operation, Store};
use bytes::Bytes;
use log::{ExportedSegment, ReadError, SealedSegments};
use model::{Instant, Offset, PartitionKey, Timestamp};
use remote::ReadAt;
use runtime::{Disk, File};
use std::collections::BTreeSet;
use tiering::LocalSegment;

impl<D: Disk> Cleanup<D> {
    pub fn serve_tiered(
        &mut self,
        store: &mut Store<D>,
        replicas: &mut Replicas,
        request: TierRequest,
        wall: Timestamp,
        now: Instant,
    ) {
        match request {
            TierRequest::List(topics, reply) => {
                store.set_tiered_topics(&topics);
                let listed = replicas
                    .all(store)
                    .filter(|it| it.log.may_have_remote_prefix() || it.elected_in().is_some());
                let _ = reply.send(listed.map(|it| (it.key, summary(store, &it))).collect());
            }
            TierRequest::Measure(topics, reply) => {
                let led =
                    replicas.all(store).filter(|it| topics.contains(&it.key.topic) && it.leader().is_ok());
                let _ = reply.send(led.map(|it| (it.replica_view(), it.log.segment_extents())).collect());
            }
            TierRequest::Describe(key, reply) => {
                let time = self.retention_time(wall, now);
                drop(reply.send(replicas.online(store, key).ok().map(|it| self.describe(store, &it, time))));
            }
            TierRequest::Change(key, generation, change) if generation.is_current() => {
                change_tiers(store, replicas, key, change, now);
            }
            TierRequest::Change(..) => {}
        }
    }

    fn describe(&self, store: &Store<D>, partition: &Partition<'_, D>, now: Timestamp) -> TieredLog {
        let (key, log) = (partition.key, partition.log);
        let segment = |(offsets, bytes): (std::ops::Range<Offset>, u64)| {
            let known = log.active_timestamp().filter(|_| offsets.start == log.active_base());
            LocalSegment { base: offsets.start, end: offsets.end, bytes, max_timestamp: known.unwrap_or(now) }
        };
        let (disk, dir, corruption) = (self.dir.disk.clone(), log.name().dir(), self.corruption.clone());
        let lost_ends = partition.lost_offsets().into_iter().flat_map(|lost| log.ends_of_lost(lost));
        TieredLog {
            view: partition.replica_view(),
            summary: summary(store, partition),
            segments: log.segment_extents().into_iter().map(segment).collect(),
            stable: partition.last_stable_offset().min(log.recovery_point()),
            high_watermark: partition.high_watermark(),
            damage_ends: Vec::from_iter(BTreeSet::from_iter(log.damage_ends().chain(lost_ends))),
            lost: partition.lost_offsets().cloned(),
            is_incomplete: partition.is_corrupt(),
            files_start: log.files_start(),
            missing_snapshots: log.missing_producer_snapshots(),
            now,
            open: log.generation(),
            files: Box::new(Files { key, disk, dir, segments: log.sealed_segments(), corruption }),
        }
    }
}

fn summary<D: Disk>(store: &Store<D>, partition: &Partition<'_, D>) -> LogSummary {
    LogSummary {
        led_in: partition.leader().ok().map(|leader| leader.epoch()),
        elected_in: partition.elected_in(),
        is_tiered: partition.log.is_tiered(),
        start: partition.log.log_start(),
        active_base: partition.log.active_base(),
        lacks_space: store.space().must_free_space(),
        damaged: if partition.is_under_repair() { partition.log.damage_ends().count() } else { 0 },
    }
}

fn change_tiers<D: Disk>(
    store: &mut Store<D>,
    replicas: &mut Replicas,
    key: PartitionKey,
    change: TierChange,
    now: Instant,
) {
    let Ok(partition) = replicas.online(store, key) else { return };
    match change {
        TierChange::Offload(to) => store.offload(key, to.min(partition.high_watermark()), now),
        TierChange::AdvanceStart(to) if partition.leader().is_ok() => {
            store.request_start(key, to.min(partition.log.start()))
        }
        TierChange::Refetch => replicas.refetch_remote_prefix(store, key),
        TierChange::RestoreEpochs(epochs, known_from) => {
            store.restore_epochs(key, &epochs, known_from);
            replicas.update_fetcher(store, key);
        }
        TierChange::Roll(base) if base == partition.log.active_base() => {
            store.push(key, Operation::Log(LogOperation::SealAll))
        }
        TierChange::AdvanceStart(_) | TierChange::Roll(_) => {}
        TierChange::Lead(epoch) => replicas.lead_resumed(store, key, epoch, now),
        TierChange::ClearLost => replicas.clear_lost_offsets(key),
        TierChange::RestoreProducers(at, content) => {
            let restore = LogOperation::RestoreProducers(at, content, partition.log.generation());
            store.push(key, Operation::Log(restore));
        }
    }
}

struct Files<D: Disk> {
    key: PartitionKey,
    disk: D,
    dir: std::path::PathBuf,
    segments: SealedSegments<D>,
    corruption: CorruptionReporter,
}

impl<D: Disk> Files<D> {
    async fn run<T: Send>(&self, read: FileRead<'_, T>) -> Result<T, ReadError> {
        let result = self.disk.in_background(read).await;
        result.inspect_err(|error| {
            suspected_segment(error).into_iter().for_each(|it| self.report_corruption(it))
        })
    }
}

impl<D: Disk> SegmentFiles for Files<D> {
    fn latest(&self, base: Offset) -> FileRead<'_, Timestamp> {
        Box::pin(self.run(Box::pin(self.segments.latest(base))))
    }

    fn last_write(&self, base: Offset) -> FileRead<'_, Timestamp> {
        Box::pin(self.run(Box::pin(self.segments.last_write(base))))
    }

    fn export(&self, base: Offset) -> FileRead<'_, ExportedSegment<Box<ReadAt>>> {
        Box::pin(async move {
            let ExportedSegment { file, aborts, producers } =
                self.run(Box::pin(self.segments.export(base))).await?;
            let disk = self.disk.clone();
            let file: Box<ReadAt> = Box::new(move |position, len| {
                let (disk, file) = (disk.clone(), file.clone());
                Box::pin(async move { disk.in_background(file.read_once(position, len)).await })
            });
            Ok(ExportedSegment { file, aborts, producers })
        })
    }

    fn rebuild_producer_snapshot(&self, at: Offset) -> FileRead<'_, Option<Bytes>> {
        Box::pin(self.run(Box::pin(self.segments.rebuild_producer_snapshot(at))))
    }

    fn clear_lost(&self) -> FileRead<'_, ()> {
        Box::pin(async { Ok(log::lost_offsets::remove(&self.disk, &self.dir).await?) })
    }

    fn report_corruption(&self, base: Offset) {
        self.corruption.report_at(self.key, base);
    }
}
