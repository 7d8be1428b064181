//! The part of a log that only an object store has (KIP-405).
//!
//! ```text
//! log start offset        local start offset                 log end offset
//!       ├──── remote prefix ────┼────────── segments ──────────────┤
//!       └────────────────────── leader epochs ─────────────────────┘
//! ```
//!
//! The rest of this crate deals with the segments, and [`Log::start`] is the local start offset. As in Kafka,
//! the checkpoints have the log start offset and all epochs, and only the files show the local start offset.
//! So a log that begins after its checkpoint has a remote prefix if its topic is tiered, or if it has the
//! [`MARKER`]. Otherwise it has lost segments.

use crate::checkpoint::{non_retriable, replace};
use crate::epochs::{self, LeaderEpochCache};
use crate::names::{self, segment_file};
use crate::producers::encoding::decode;
use crate::segment::ActiveSegment;
use crate::{Action, AppendError, Log};
use bytes::Bytes;
use model::{EpochStart, LogEnd, Offset};
use runtime::{Disk, DiskError, OpenMode};
use std::ops::Range;
use std::path::Path;

/// An empty file in the directory of a log that may have a remote prefix. The offline tools need it, and so
/// does a start after the topic's tiering was disabled.
pub(crate) const MARKER: &str = "remote-prefix";

/// The state of a log at the end of a remote segment, from which a follower continues.
#[derive(Clone, Debug)]
pub struct RemoteEnd {
    end: Offset,
    epochs: LeaderEpochCache,
    producers: Bytes,
}

impl RemoteEnd {
    /// `None` if the producer snapshot is invalid, or if no epoch begins below `end`.
    pub fn new(end: Offset, epochs: &[EpochStart], producers: Bytes) -> Option<RemoteEnd> {
        let epochs = joined(epochs, end, &[]);
        let is_valid = decode(&producers, end).is_some() && epochs.latest().is_some();
        is_valid.then_some(RemoteEnd { end, epochs, producers })
    }

    /// The offset at which the local log begins.
    pub fn offset(&self) -> Offset {
        self.end
    }
}

impl<D: Disk> Log<D> {
    /// The log start offset in either tier.
    pub fn log_start(&self) -> Offset {
        self.remote_start.unwrap_or(self.start)
    }

    /// Whether the log has offsets that only the object store has.
    pub fn has_remote_prefix(&self) -> bool {
        self.remote_start.is_some()
    }

    /// Advances the local start offset past the fsynced segments below `to`, which the store must have. No
    /// file changes until a removal deletes them.
    ///
    /// The new first segment needs a producer snapshot, because its transactions may have begun earlier.
    pub fn offload(&mut self, to: Offset) {
        let (to, snapshots) = (to.min(self.recovery_point()), &self.producer_state.snapshots);
        let first = self.segment_bases().filter(|base| *base <= to && snapshots.contains(base)).last();
        if let Some(first) = first.filter(|first| *first > self.start) {
            (self.remote_start, self.start) = (Some(self.log_start()), first);
            self.assert_invariants();
        }
    }

    /// The base offsets at which [`Log::offload`] lacks a producer snapshot, for example after a roll on a
    /// full disk. It is empty while a segment is damaged, because a rebuild reads the earlier segments.
    pub fn missing_producer_snapshots(&self) -> Vec<Offset> {
        if self.damaged_segments().next().is_some() {
            return Vec::new();
        }
        let fsynced =
            self.segment_bases().filter(|base| self.start < *base && *base <= self.recovery_point());
        fsynced.filter(|base| !self.producer_state.snapshots.contains(base)).collect()
    }

    /// Durably stores a rebuilt producer snapshot, if it is still missing. The log must not have been
    /// truncated since the rebuild began. The future must be polled to completion.
    pub async fn restore_producer_snapshot(&mut self, at: Offset, content: Bytes) -> Result<(), AppendError> {
        if let Some(failure) = self.durability.failure() {
            return Err(AppendError::Fenced(failure.clone()));
        }
        if self.missing_producer_snapshots().contains(&at) {
            let stored = async {
                // Recovery replays no marker below a producer snapshot.
                self.write_buffer().await?;
                self.save_aborted().await?;
                replace(&self.disk, &self.dir, &snapshot_name(at), content).await
            };
            stored.await.map_err(|error| self.write_failed(error))?;
            self.producer_state.snapshots.insert(at);
        }
        Ok(())
    }

    /// The arguments with which [`Log::offload`] passes some of the `lost` offsets.
    pub fn ends_of_lost(&self, lost: &[Range<Offset>]) -> Vec<Offset> {
        let bases = Vec::from_iter(self.segment_bases());
        let has_lost = |it: &&[Offset]| lost.iter().any(|lost| lost.start < it[1] && it[0] < lost.end);
        let is_usable = |end: &Offset| {
            self.start < *end && *end <= self.recovery_point() && self.producer_state.snapshots.contains(end)
        };
        bases.windows(2).filter(has_lost).map(|it| it[1]).filter(is_usable).collect()
    }

    /// The offset from which a start would find local segments. Offloaded ones stay until their removal.
    pub fn files_start(&self) -> Offset {
        self.first_base()
    }

    /// For each segment with damaged batches, the lowest argument with which [`Log::offload`] passes it.
    pub fn damage_ends(&self) -> impl Iterator<Item = Offset> {
        let (damaged, snapshots) = (self.damaged_segments(), &self.producer_state.snapshots);
        damaged.filter(|it| it.action != Action::RebuildIndexes).filter_map(|it| {
            self.segment_bases().find(|base| *base >= it.offsets.end && snapshots.contains(base))
        })
    }

    /// Replaces the epochs of the remote prefix that start below `known_from`, if the checkpoint was lost or
    /// is outdated.
    pub fn restore_epochs(&mut self, earlier: &[EpochStart], known_from: Offset) {
        let own = self.epochs.entries();
        let mut all = joined(earlier, known_from, &own[own.partition_point(|it| it.start < known_from)..]);
        all.truncate_from_start(self.log_start());
        if std::mem::replace(&mut self.epochs, all) != self.epochs {
            self.durability.epochs_changed();
        }
    }

    /// Durably turns an empty log into one whose offsets up to `remote` are in the store. A crash leaves one
    /// of the two. After a shortage the log is unchanged, and any other error marks it as
    /// failed. The future must be polled to completion.
    pub async fn skip_to(&mut self, remote: &RemoteEnd) -> Result<(), DiskError> {
        let (from, to) = (self.start, remote.end);
        let is_empty = self.first_base() == self.end.0 && !self.has_remote_prefix();
        assert!(is_empty && from < to, "a log from {from} to {} cannot skip to {to}", self.end);
        let mut epochs = remote.epochs.clone();
        epochs.truncate_from_start(from);
        match self.rename_empty_segment(remote, &epochs).await {
            Ok(active) => self.active = active,
            Err(error) if error.is_shortage() => return Err(error),
            Err(error) => {
                self.durability.set_failed(&error);
                return Err(error);
            }
        }
        (self.remote_start, self.start, self.end, self.epochs) = (Some(from), to, LogEnd(to), epochs);
        self.producer_state.table = decode(&remote.producers, to).expect("checked by RemoteEnd::new");
        self.producer_state.snapshots.insert(to);
        self.durability.reset(self.end);
        self.assert_invariants();
        Ok(())
    }

    /// The rename is the commit point. Until then, a start ignores the epochs and removes the snapshot.
    async fn rename_empty_segment(
        &mut self,
        remote: &RemoteEnd,
        epochs: &LeaderEpochCache,
    ) -> Result<ActiveSegment<D>, DiskError> {
        let (disk, dir, to) = (&self.disk, &*self.dir, remote.end);
        mark(disk, dir).await?;
        self.durability.epochs_changed();
        replace(disk, dir, epochs::FILE, epochs.encode()).await?;
        replace(disk, dir, &snapshot_name(to), remote.producers.clone()).await?;
        let (old, new) = (segment_file(dir, self.start, names::LOG), segment_file(dir, to, names::LOG));
        let commit = async {
            disk.rename(&old, &new).await?;
            disk.sync_dir(dir).await?;
            ActiveSegment::create(disk, dir, to).await
        };
        commit.await.map_err(non_retriable)
    }

    /// Gives a newly opened log its remote prefix from `log_start` on, with the epochs that the checkpoint
    /// had. The caller has found that the log may have a prefix.
    pub(crate) async fn attach_remote_prefix(
        &mut self,
        log_start: Offset,
        stored: Option<LeaderEpochCache>,
        is_marked: bool,
    ) -> Result<(), DiskError> {
        let (disk, dir) = (self.disk.clone(), self.dir.clone());
        if log_start < self.start {
            if !is_marked {
                mark(&disk, &dir).await?;
            }
            self.remote_start = Some(log_start);
            let known_from = self.epochs.entries().first().map_or(self.start, |first| first.start);
            self.restore_epochs(stored.as_ref().map_or(&[], LeaderEpochCache::entries), known_from);
        } else {
            if is_marked {
                disk.remove_file(&dir.join(MARKER)).await?;
            }
            if stored.is_none_or(|stored| stored == self.epochs) {
                return Ok(());
            }
        }
        // A recovery stores only the epochs of the segments, or keeps those of a former prefix.
        if epochs::load(&disk, &dir).await?.as_ref() != Some(&self.epochs) {
            match replace(&disk, &dir, epochs::FILE, self.epochs.encode()).await {
                Err(error) if !error.is_shortage() => return Err(error),
                _ => self.durability.epochs_changed(),
            }
        }
        Ok(())
    }
}

fn snapshot_name(at: Offset) -> String {
    format!("{:020}{}", at.0, names::PRODUCERS)
}

/// Durably creates the [`MARKER`], unless the disk is full. The topic's config then has to suffice.
pub(crate) async fn mark<D: Disk>(disk: &D, dir: &Path) -> Result<(), DiskError> {
    match disk.open(&dir.join(MARKER), OpenMode::Truncate).await {
        Ok(_) => disk.sync_dir(dir).await.map_err(non_retriable),
        Err(error) if error.is_shortage() => Ok(()),
        Err(error) => Err(error),
    }
}

/// The `earlier` epochs that start below `end`, followed by the `later` ones.
fn joined(earlier: &[EpochStart], end: Offset, later: &[EpochStart]) -> LeaderEpochCache {
    let mut all = LeaderEpochCache::default();
    let is_valid = |it: &&EpochStart| it.epoch.0 >= 0 && (Offset::ZERO..end).contains(&it.start);
    for EpochStart { epoch, start } in earlier.iter().filter(is_valid).chain(later) {
        all.assign(*epoch, *start);
    }
    all
}

#[cfg(test)]
#[path = "tiered_test.rs"]
mod tests;
