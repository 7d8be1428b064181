//! Restores the metadata at startup from the snapshots and the log.
//!
//! ```text
//! latest snapshot                                   action
//! intact, and the log contains its end              load it, then replay the log after it
//! intact, and the log is shorter or diverges        finish its interrupted installation
//! corrupt, and the log reaches an older one or 0    use that, and remove the corrupt snapshot
//! corrupt, and the log does not                     fail the start
//! intact, with records that cannot be replayed      fail the start and change nothing
//! ```
//!
//! Snapshots below the log start offset, which a crash can leave behind, are removed.

use super::policy::RetainedSnapshot;
use crate::driver::METADATA;
use crate::log_replay;
use crate::startup::BootError;
use controller::ClusterImage;
use log::snapshot::{Snapshot, SnapshotError, Snapshots};
use log::{Log, PartitionName};
use model::{ClusterId, LeaderEpoch, Offset, SnapshotId, Timestamp};
use raft::{EpochStart, InvalidVoters, LogView, VoterHistory};
use records::control::ControlRecord;
use records::snapshot::{Part, ReadError, metadata};
use runtime::{Disk, Event, Runtime};
use std::fmt;
use storage::checkpoints::{Checkpoints, LogOffsets};
use tracing::{info, warn};

/// The restored state.
pub(crate) struct Restored<D: Disk> {
    /// The snapshot files.
    pub(crate) snapshots: Snapshots<D>,
    /// The existing snapshots, oldest first.
    pub kept: Vec<RetainedSnapshot>,
    /// The image of the latest snapshot.
    pub image: Option<ClusterImage>,
    /// The Raft core's view of the log.
    pub view: LogView,
    /// The voter sets from the latest snapshot on.
    pub history: VoterHistory,
}

/// Restores the metadata from `log`, which was just opened, and the snapshots in its directory.
pub(crate) async fn restore<R: Runtime>(
    rt: &R,
    log: &mut Log<R::Disk>,
    name: &PartitionName,
    checkpoints: &Checkpoints,
    cluster: &ClusterId,
) -> Result<Restored<R::Disk>, BootError> {
    let failed = |error: &dyn fmt::Display| BootError(error.to_string());
    let opened = Snapshots::open(rt.disk().clone(), log.dir().to_owned()).await;
    let (snapshots, mut ids) = opened.map_err(|error| failed(&error))?;
    // Kafka may keep a bootstrap snapshot at offset 0. It covers no record of the log.
    let formatted = ids.iter().copied().find(|id| id.end == Offset::ZERO);
    ids.retain(|id| id.end > Offset::ZERO);
    let chosen = choose(&snapshots, &ids, log.start(), cluster).await?;
    let latest = chosen.as_ref().map(|(id, _)| *id);
    for corrupt in ids.iter().filter(|id| latest.is_none_or(|latest| **id > latest)) {
        snapshots.remove(*corrupt).await.map_err(|error| failed(&error))?;
    }
    ids.retain(|id| latest.is_some_and(|latest| *id <= latest));
    if let Some(latest) = latest.filter(|latest| !log_contains(log, *latest)) {
        warn!(snapshot = %latest, end = %log.end(), "finishing an interrupted snapshot installation, which replaces the metadata log");
        let replaced = replace_log(rt, log, name, checkpoints, latest).await;
        replaced.map_err(|error| failed(&error))?;
    }
    let start = log.start();
    let base = ids.iter().copied().find(|id| id.end == start);
    if let Some(base) = base {
        snapshots.remove_before(base).await.map_err(|error| failed(&error))?;
    }
    let mut kept = Vec::new();
    for id in ids.into_iter().filter(|id| base.is_none_or(|base| *id >= base)) {
        let snapshot = snapshots.read(id).await.map_err(|error| failed(&error))?;
        let snapshot = snapshot.ok_or_else(|| BootError(format!("snapshot {id} no longer exists")))?;
        let last_contained = last_contained(&snapshot).await.map_err(|error| failed(&error))?;
        kept.push(RetainedSnapshot { id, bytes: snapshot.len(), last_contained });
    }
    let base = base.unwrap_or(SnapshotId { end: start, epoch: first_epoch(log) });
    let view = log_view(log, base, latest)?;
    if let Some(latest) = latest {
        info!(snapshot = %latest, log_start = %start, log_end = %log.end(), "restored the metadata");
    }
    let mut history = match latest.or(formatted) {
        Some(id) => {
            voters(&snapshots, id).await.map_err(|error| BootError(format!("snapshot {id}: {error}")))?
        }
        None => VoterHistory::default(),
    };
    log_replay::read_voters(log, latest.map_or(start, |id| id.end), &mut history).await.map_err(BootError)?;
    Ok(Restored { snapshots, kept, image: chosen.map(|(_, image)| image), view, history })
}

/// The voter set in the control batches at the start of a snapshot.
pub async fn voters<D: Disk>(snapshots: &Snapshots<D>, id: SnapshotId) -> Result<VoterHistory, LoadError> {
    let snapshot =
        snapshots.read(id).await.map_err(|error| LoadError::Snapshot(SnapshotError::Disk(error)))?;
    let Some(snapshot) = snapshot else { return Ok(VoterHistory::default()) };
    let (mut parts, mut voters) = (snapshot.parts(), None);
    while let Some(Part::Control(records)) = parts.next().await.map_err(LoadError::Snapshot)? {
        for record in records {
            if let ControlRecord::Voters(record) = record {
                voters = Some(record);
            }
        }
    }
    VoterHistory::of_snapshot(id.end, voters).map_err(LoadError::Voters)
}

/// Loads the latest usable snapshot. `None` if there is none and the log starts at offset 0.
async fn choose<D: Disk>(
    snapshots: &Snapshots<D>,
    ids: &[SnapshotId],
    start: Offset,
    cluster: &ClusterId,
) -> Result<Option<(SnapshotId, ClusterImage)>, BootError> {
    let mut corrupt = String::new();
    for id in ids.iter().rev().copied().take_while(|id| id.end >= start) {
        match load(snapshots, id, cluster).await {
            Ok(Some(image)) => return Ok(Some((id, image))),
            Ok(None) => {}
            Err(LoadError::Snapshot(SnapshotError::Disk(error))) => {
                return Err(BootError(format!("snapshot {id} of the metadata: {error}")));
            }
            // Probably written by another Kafka version, which can still use it.
            Err(error @ (LoadError::Read(_) | LoadError::Inconsistent(_))) => {
                return Err(BootError(format!(
                    "snapshot {id} of the metadata has unsupported or invalid records: {error}"
                )));
            }
            Err(error) => {
                warn!(snapshot = %id, %error, "skipping a corrupt metadata snapshot");
                corrupt += &format!("; snapshot {id} is corrupt: {error}");
            }
        }
    }
    if start == Offset::ZERO {
        return Ok(None);
    }
    Err(BootError(format!(
        "the metadata log begins at {start}, and no snapshot covers the earlier records{corrupt}"
    )))
}

/// Whether the log has the records up to the end of `id`, which are committed.
fn log_contains<D: Disk>(log: &Log<D>, id: SnapshotId) -> bool {
    let last = Offset(id.end.0 - 1);
    id.end == log.start() || (id.end <= log.end().0 && log.epoch_at(last) == Some(id.epoch))
}

/// Replaces the log by the snapshot `id`, which is durable.
pub(crate) async fn replace_log<R: Runtime>(
    rt: &R,
    log: &mut Log<R::Disk>,
    name: &PartitionName,
    checkpoints: &Checkpoints,
    id: SnapshotId,
) -> Result<(), runtime::DiskError> {
    let recovery_point = log.recovery_point().min(id.end);
    checkpoints
        .record_durably(LogOffsets { name: name.clone(), recovery_point, log_start: log.start() })
        .await?;
    log.reset_to(id.end).await?;
    rt.report(Event::SnapshotInstalled { partition: METADATA, end: id.end, epoch: id.epoch });
    rt.report(Event::Synced { partition: METADATA, end: log.durable_end() });
    Ok(())
}

/// The epoch of the log's first record; 0 if the log is empty or starts at offset 0.
fn first_epoch<D: Disk>(log: &Log<D>) -> LeaderEpoch {
    let known = log.start() > Offset::ZERO && log.end().0 > log.start();
    known.then(|| log.epoch_at(log.start())).flatten().unwrap_or(LeaderEpoch(0))
}

/// The Raft core's view of a log that begins at `base`.
fn log_view<D: Disk>(
    log: &Log<D>,
    base: SnapshotId,
    latest: Option<SnapshotId>,
) -> Result<LogView, BootError> {
    // Skip epochs that had no records when the process ended.
    let with_records = log.epochs().iter().filter(|entry| entry.start < log.end().0);
    let epochs = with_records.map(|entry| EpochStart { epoch: entry.epoch, start: entry.start }).collect();
    LogView::recovered(base, latest, epochs, log.end()).map_err(|error| BootError(error.to_string()))
}

/// Why a snapshot cannot be loaded.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoadError {
    /// The file is not a valid snapshot, or the disk failed.
    #[error("{0}")]
    Snapshot(SnapshotError),
    /// Its records cannot be decoded.
    #[error("{0}")]
    Read(ReadError),
    /// A record is inconsistent with the earlier ones.
    #[error("{0}")]
    Inconsistent(controller::ReplayError),
    /// Its voter set is invalid.
    #[error("{0}")]
    Voters(InvalidVoters),
    /// It has more records than the log prefix that it replaces.
    #[error("more records than the log had")]
    TooManyRecords,
}

/// Loads the image of a snapshot; `None` if the snapshot does not exist.
pub async fn load<D: Disk>(
    snapshots: &Snapshots<D>,
    id: SnapshotId,
    cluster: &ClusterId,
) -> Result<Option<ClusterImage>, LoadError> {
    let failed = |error| LoadError::Snapshot(SnapshotError::Disk(error));
    let Some(snapshot) = snapshots.read(id).await.map_err(failed)? else { return Ok(None) };
    let mut image = ClusterImage::new(cluster.clone());
    let mut parts = snapshot.parts();
    while let Some(part) = parts.next().await.map_err(LoadError::Snapshot)? {
        let Part::Data(batch) = part else { continue };
        for record in metadata(&batch).map_err(LoadError::Read)? {
            let at = image.end();
            image.replay(at, &record).map_err(LoadError::Inconsistent)?;
        }
    }
    if image.end() > id.end {
        return Err(LoadError::TooManyRecords);
    }
    image.skip_to(id.end);
    Ok(Some(image))
}

/// Timestamp of the last log record that a snapshot covers. Returns 0 if the header is invalid, so that the
/// snapshot counts as old.
pub(crate) async fn last_contained<D: Disk>(snapshot: &Snapshot<D>) -> Result<Timestamp, SnapshotError> {
    match snapshot.parts().next().await {
        Ok(Some(Part::Control(control_records))) => match control_records.first() {
            Some(ControlRecord::SnapshotHeader(header)) => Ok(Timestamp(header.last_contained_log_timestamp)),
            _ => Ok(Timestamp(0)),
        },
        Err(error @ SnapshotError::Disk(_)) => Err(error),
        Ok(_) | Err(_) => Ok(Timestamp(0)),
    }
}
