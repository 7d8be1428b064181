//! Taking, serving, fetching and installing metadata snapshots (KIP-630).
//!
//! ```text
//! take     a task writes the committed image ─▶ quorum notified ─▶ log start advances, old files removed
//! install  chunks written in order ─▶ complete, fsynced, loaded ─▶ recovery point lowered
//!          ─▶ log restarts at its end ─▶ old files removed ─▶ controller loads the image
//! ```
//!
//! The driver keeps running while a snapshot is written, because the image is a persistent map. No snapshot
//! is taken inside a metadata transaction, which may be aborted. Snapshots with the same ID are
//! byte-identical on all nodes.

pub(crate) mod policy;
pub(crate) mod restore;

use super::driver::{KraftDriver, METADATA};
use super::driver_error::DriverError;
use super::log_replay::ReplayError;

use bytes::Bytes;
use controller::{ClusterImage, features};
use log::AppendError;
use log::snapshot::{SnapshotError, Snapshots};
use model::{Offset, SnapshotId, Timestamp};
use policy::RetainedSnapshot;
use raft::{Input, Rejection, SnapshotPiece};
use records::batch::BatchHeader;
use records::control::VotersRecord;
use runtime::{Disk, DiskError, Event, Runtime};
use storage::checkpoints::LogOffsets;
use storage::dir_failure::LogDirFailure;
use tokio::sync::oneshot;
use tracing::{error, info, warn};

/// A snapshot that is being taken.
pub(super) struct SnapshotInProgress {
    id: SnapshotId,
    last_contained: Timestamp,
    outcome: Outcome,
}

enum Outcome {
    Awaited(oneshot::Receiver<Result<u64, SnapshotError>>),
    /// `None` if a log directory failure ended the write.
    Known(Option<Result<u64, SnapshotError>>),
}

impl SnapshotInProgress {
    /// Waits until the snapshot's outcome is known.
    pub(super) async fn ended(&mut self) {
        if let Outcome::Awaited(receiver) = &mut self.outcome {
            self.outcome = Outcome::Known(receiver.await.ok());
        }
    }
}

impl<R: Runtime> KraftDriver<R> {
    /// Handles a finished snapshot, and begins one if it is due.
    pub(super) async fn maintain_snapshots(&mut self) -> Result<(), DriverError> {
        if matches!(&self.taking, Some(SnapshotInProgress { outcome: Outcome::Known(_), .. })) {
            let SnapshotInProgress { id, last_contained, outcome } =
                self.taking.take().expect("checked above");
            let Outcome::Known(Some(outcome)) = outcome else { return Err(DriverError::DirFailed) };
            self.snapshot_finished(id, last_contained, outcome).await?;
        }
        if self.incoming.as_ref().is_some_and(|incoming| self.quorum.fetching() != Some(incoming.id())) {
            self.discard_incoming().await?;
        }
        if self.taking.is_none() && self.incoming.is_none() && self.snapshot_policy.is_due(self.rt.now()) {
            self.begin_snapshot().await?;
        }
        self.purge_timestamp_deltas().await
    }

    pub(super) async fn begin_snapshot(&mut self) -> Result<(), DriverError> {
        self.check_dir()?;
        let image = self.controller.committed();
        if image.transaction().is_some() {
            self.snapshot_policy.postpone(self.rt.now());
            return Ok(());
        }
        let (end, latest) =
            (image.end(), self.snapshot_policy.latest().map_or(Offset::ZERO, |latest| latest.end));
        self.snapshot_policy.begun();
        if end <= latest.max(self.log.start()) {
            return Ok(());
        }
        let last = self.log.slice(Offset(end.0 - 1), end, 1, true).read().await;
        let last = last.map_err(|error| DriverError::Replay(ReplayError::Read(error)))?;
        let last = BatchHeader::parse(&last)
            .map_err(|error| DriverError::Replay(ReplayError::Batch(Offset(end.0 - 1), error)))?;
        assert_eq!(last.next_offset(), end, "an image that does not end with a batch");
        let (id, last_contained) = (SnapshotId { end, epoch: last.leader_epoch }, last.max_timestamp);
        let (sender, receiver) = oneshot::channel();
        let (files, dir_failure, image) = (self.snapshots.clone(), self.dir_failure.clone(), image.clone());
        self.taking = Some(SnapshotInProgress { id, last_contained, outcome: Outcome::Awaited(receiver) });
        let voters = self.quorum.voter_history().below(end).cloned();
        self.rt.spawn_detached("snapshot", async move {
            if let Some(written) = write(&files, &dir_failure, id, &image, voters, last_contained).await {
                // The driver may have stopped.
                let _ = sender.send(written);
            }
        });
        Ok(())
    }

    async fn snapshot_finished(
        &mut self,
        id: SnapshotId,
        last_contained: Timestamp,
        outcome: Result<u64, SnapshotError>,
    ) -> Result<(), DriverError> {
        let bytes = match outcome {
            Ok(bytes) => bytes,
            Err(error) => {
                // A retry may find disk space, or a different image.
                self.snapshot_policy.postpone(self.rt.now());
                self.postpone_purge();
                return self.discard_failed(id, error).await;
            }
        };
        if self.snapshot_policy.latest() >= Some(id) {
            // The leader's snapshot was installed meanwhile and covers at least as much.
            return match self.snapshot_policy.latest() == Some(id) {
                true => Ok(()),
                false => self.snapshots.remove(id).await.map_err(DriverError::Disk),
            };
        }
        info!(snapshot = %id, bytes, "took a snapshot of the metadata");
        self.snapshot_policy.add(RetainedSnapshot { id, bytes, last_contained });
        self.rt.report(Event::SnapshotTaken { partition: METADATA, end: id.end, epoch: id.epoch });
        self.process(Input::SnapshotTaken(id)).await?;
        self.apply_retention().await
    }

    /// Removes the snapshots that exceed retention, and the log below the oldest remaining one.
    pub(super) async fn apply_retention(&mut self) -> Result<(), DriverError> {
        while let Some(to) = self.snapshot_policy.next_log_start(self.log.size_bytes(), self.wall()) {
            if !self.advance_log_start(to).await? {
                break;
            }
        }
        Ok(())
    }

    /// Moves the log start to the snapshot `to`, and removes older segments and snapshots. False on a full
    /// disk.
    pub(super) async fn advance_log_start(&mut self, to: SnapshotId) -> Result<bool, DriverError> {
        self.check_dir()?;
        if self.log.active_base() < to.end {
            // Roll, so that the next advance can delete the segment file.
            match self.log.roll().await {
                Ok(()) | Err(AppendError::NoSpace(_)) => {}
                Err(error) => return Err(DriverError::Append(error)),
            }
        }
        let LogOffsets { name, recovery_point, .. } = self.log_offsets();
        let points = LogOffsets { name, recovery_point, log_start: to.end };
        match self.checkpoints.record_durably(points).await {
            Ok(()) => {}
            Err(error) if error.is_shortage() => {
                self.space.optional_write_failed(&error);
                warn!(%error, "cannot advance the metadata log's start offset: {}", error.shortage());
                return Ok(false);
            }
            Err(error) => return Err(DriverError::Disk(error)),
        }
        self.check_dir()?;
        self.log.advance_start(to.end).await.map_err(DriverError::Disk)?;
        self.snapshots.remove_before(to).await.map_err(DriverError::Disk)?;
        self.snapshot_policy.removed_before(to);
        info!(snapshot = %to, "advanced the metadata log's start offset");
        self.rt.report(Event::Trimmed { partition: METADATA, start: to.end });
        self.process(Input::Trimmed(to)).await?;
        Ok(true)
    }

    /// Reads the snapshot chunk that another replica requests. Returns its bytes and the snapshot's size.
    pub(super) async fn piece(
        &mut self,
        piece: &SnapshotPiece,
        bytes_max: usize,
    ) -> Result<Result<(Bytes, u64), Rejection>, DriverError> {
        let snapshot = self.snapshots.read(piece.id).await.map_err(DriverError::Disk)?;
        let Some(snapshot) = snapshot else { return Ok(Err(Rejection::SnapshotNotFound)) };
        if piece.position >= snapshot.len() {
            return Ok(Err(Rejection::PositionOutOfRange));
        }
        let bytes = snapshot.piece(piece.position, bytes_max).await.map_err(DriverError::Disk)?;
        Ok(Ok((bytes, snapshot.len())))
    }

    /// Writes a chunk of the leader's snapshot.
    pub(super) async fn write_chunk(&mut self, piece: SnapshotPiece) -> Result<Option<Input>, DriverError> {
        let SnapshotPiece { id, position, bytes, .. } = piece;
        self.check_dir()?;
        if position == 0 {
            // This node may be taking a snapshot with the same ID.
            if let Some(taking) = &mut self.taking {
                taking.ended().await;
            }
            self.discard_incoming().await?;
            match self.snapshots.begin(id).await {
                Ok(writer) => self.incoming = Some(writer),
                Err(error) => return self.not_installed(id, error.into()).await.map(Some),
            }
        }
        // The previous chunk's write failed after the quorum had already requested this one.
        let Some(incoming) = self.incoming.as_mut().filter(|incoming| incoming.id() == id) else {
            return Ok(Some(Input::SnapshotFailed(id)));
        };
        match incoming.write(position, bytes).await {
            Ok(()) => Ok(None),
            Err(error) => {
                self.incoming = None;
                self.not_installed(id, error).await.map(Some)
            }
        }
    }

    /// Installs a completely fetched snapshot, which replaces the log and the image.
    pub(super) async fn install(&mut self, id: SnapshotId) -> Result<Input, DriverError> {
        self.check_dir()?;
        let Some(incoming) = self.incoming.take().filter(|incoming| incoming.id() == id) else {
            return Ok(Input::SnapshotFailed(id));
        };
        let bytes = incoming.position();
        if let Err(error) = incoming.finish().await {
            return self.not_installed(id, error).await;
        }
        let cluster = self.controller.committed().cluster_id().clone();
        let load = async {
            Ok((
                restore::load(&self.snapshots, id, &cluster).await?,
                restore::voters(&self.snapshots, id).await?,
            ))
        };
        let (image, voters) = match load.await {
            Ok((image, voters)) => (image.expect("a snapshot that was just written"), voters),
            Err(restore::LoadError::Snapshot(SnapshotError::Disk(error))) => {
                return Err(DriverError::Disk(error));
            }
            Err(error) => {
                error!(snapshot = %id, %error, "cannot load the leader's snapshot");
                self.snapshots.remove(id).await.map_err(DriverError::Disk)?;
                return Ok(Input::SnapshotFailed(id));
            }
        };
        self.check_dir()?;
        let (log, name) = (&mut self.log, &self.name);
        let replaced = restore::replace_log(&self.rt, log, name, &self.checkpoints, id).await;
        match replaced {
            Ok(()) => {}
            Err(error) if error.is_shortage() => {
                self.space.optional_write_failed(&error);
                warn!(snapshot = %id, %error, "cannot install the leader's snapshot: {}", error.shortage());
                self.snapshots.remove(id).await.map_err(DriverError::Disk)?;
                return Ok(Input::SnapshotFailed(id));
            }
            Err(error) => return Err(DriverError::Disk(error)),
        }
        self.snapshots.remove_before(id).await.map_err(DriverError::Disk)?;
        let installed = self.snapshots.read(id).await.map_err(DriverError::Disk)?;
        let installed = installed.expect("a snapshot that was just loaded");
        let last_contained = restore::last_contained(&installed).await;
        let last_contained =
            last_contained.map_err(|error| disk(error).map_or(DriverError::DirFailed, DriverError::Disk))?;
        self.snapshot_policy.replace(RetainedSnapshot { id, bytes, last_contained });
        self.checkpoints.record(self.log_offsets());
        info!(snapshot = %id, bytes, "installed the leader's snapshot in place of the metadata log");
        self.controller.load(image);
        self.quorum.snapshot_has_voters(voters);
        // In an idle cluster, no append follows that would show that the disk has space again.
        self.record_write_result(true);
        Ok(Input::SnapshotInstalled(id))
    }

    /// Discards the leader's snapshot after an error.
    async fn not_installed(&mut self, id: SnapshotId, error: SnapshotError) -> Result<Input, DriverError> {
        self.discard_failed(id, error).await?;
        Ok(Input::SnapshotFailed(id))
    }

    /// Removes the partly fetched snapshot, if any.
    pub(super) async fn discard_incoming(&mut self) -> Result<(), DriverError> {
        match self.incoming.take() {
            Some(incoming) => self.snapshots.discard(incoming.id()).await.map_err(DriverError::Disk),
            None => Ok(()),
        }
    }

    /// Removes a snapshot whose write failed. Only disk errors other than a full disk are fatal.
    async fn discard_failed(&mut self, id: SnapshotId, error: SnapshotError) -> Result<(), DriverError> {
        match disk(error.clone()) {
            Some(error) if !error.is_shortage() => return Err(DriverError::Disk(error)),
            Some(error) => self.space.optional_write_failed(&error),
            None => {}
        }
        warn!(snapshot = %id, %error, "cannot write a metadata snapshot");
        self.snapshots.discard(id).await.map_err(DriverError::Disk)
    }
}

fn disk(error: SnapshotError) -> Option<DiskError> {
    match error {
        SnapshotError::Disk(error) => Some(error),
        _ => None,
    }
}

/// Writes a snapshot of `image` and returns its size in bytes. `None` if the log directory has failed.
async fn write<D: Disk>(
    files: &Snapshots<D>,
    dir_failure: &LogDirFailure,
    id: SnapshotId,
    image: &ClusterImage,
    voters: Option<VotersRecord>,
    last_contained: Timestamp,
) -> Option<Result<u64, SnapshotError>> {
    // Use the log's timestamp instead of this node's clock, so that all nodes write the same bytes.
    let batches = records::snapshot::write(image.records(), id.epoch, last_contained, last_contained);
    let batches =
        batches.with_voters(voters).for_metadata_version(image.feature_level(features::METADATA_VERSION));
    let mut writer = match files.begin(id).await {
        Ok(writer) => writer,
        Err(error) => return Some(Err(error.into())),
    };
    for batch in batches {
        if dir_failure.has_failed() {
            return None;
        }
        let written = match batch {
            Ok(batch) => writer.write(writer.position(), batch).await,
            Err(error) => Err(SnapshotError::Write(error)),
        };
        if let Err(error) = written {
            return Some(Err(error));
        }
    }
    if dir_failure.has_failed() {
        return None;
    }
    let bytes = writer.position();
    Some(writer.finish().await.map(|()| bytes))
}
