//! The data directory as a whole: its lock, its identity, its checkpoints, and how the last incarnation ended.

pub(crate) mod boot_id;
pub(crate) mod clean_shutdown;
pub(crate) mod clock_file;
pub(crate) mod meta_properties;
pub(crate) mod properties;

use crate::checkpoint::{CheckpointError, OffsetCheckpoint, read_offsets, write_offsets};
use boot_id::Boot;
use clean_shutdown::CleanShutdown;

use crate::{PartitionName, Recovery};
use meta_properties::MetaProperties;
use model::{BrokerEpoch, Offset, Timestamp, Uuid};
use runtime::{Disk, DiskError, DiskErrorKind, EntryKind};
use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;

/// Held by the process that owns the directory. Kafka locks the same file.
const LOCK: &str = ".lock";
/// Everything below these offsets has been synced.
const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
/// Records below these offsets are gone.
const LOG_STARTS: &str = "log-start-offset-checkpoint";
/// Compaction has been here below these offsets.
const CLEANED: &str = "cleaner-offset-checkpoint";
/// Records below these offsets are committed.
const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";

/// The data directory could not be opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DirectoryError {
    /// Another process has it open.
    InUse,
    /// The disk refused.
    Disk(DiskError),
    /// A file in it is not what it should be.
    Malformed(CheckpointError),
}

impl From<DiskError> for DirectoryError {
    fn from(error: DiskError) -> DirectoryError {
        match error.kind {
            DiskErrorKind::Locked => DirectoryError::InUse,
            _ => DirectoryError::Disk(error),
        }
    }
}

impl From<CheckpointError> for DirectoryError {
    fn from(error: CheckpointError) -> DirectoryError {
        match error {
            CheckpointError::Disk(error) => DirectoryError::Disk(error),
            malformed => DirectoryError::Malformed(malformed),
        }
    }
}

impl fmt::Display for DirectoryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DirectoryError::InUse => f.write_str("another process has the data directory open"),
            DirectoryError::Disk(error) => error.fmt(f),
            DirectoryError::Malformed(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for DirectoryError {}

/// The incarnation of a broker before this one, which left every replica as it was.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Predecessor {
    /// It stopped in order, registered under this epoch.
    Stopped(BrokerEpoch),
    /// Its process was killed in this run of the kernel, which has kept what it wrote.
    Killed {
        /// What it had registered as, or was about to.
        incarnation: Uuid,
        /// The epoch whose replicas it had found as they had been left, if it had.
        found: Option<BrokerEpoch>,
    },
}

/// An open data directory. Nobody else has it while this lives.
pub struct Directory<D: Disk> {
    disk: D,
    /// Kept for its drop.
    _lock: D::Lock,
    meta: Option<MetaProperties>,
    clean: Option<CleanShutdown>,
    boot: Option<Boot>,
    last_time: Option<Timestamp>,
    /// Whether what the last incarnation vouched for has been taken over: [`Directory::begin`].
    begun: bool,
    /// Whether everything was made durable then, where nobody vouched for it.
    settled: bool,
    /// Whether the last incarnation was killed, and had opened every log here: they are as it has left them.
    killed: bool,
    /// Logs that were here at the start, that a power cut may have torn, and that nobody has opened since.
    unrecovered: BTreeSet<PartitionName>,
    /// What is written down of this incarnation, while there are any of those.
    noted: Option<Boot>,
    /// Logs that have been asked about since, and may have been changed.
    touched: BTreeSet<PartitionName>,
    /// As found at the start; later ones are the caller's to know.
    recovery_points: OffsetCheckpoint,
    log_starts: OffsetCheckpoint,
    cleaned: OffsetCheckpoint,
    high_watermarks: OffsetCheckpoint,
    damage: Vec<CheckpointError>,
}

impl<D: Disk> Directory<D> {
    /// Locks the directory and reads how it was left. Only the lock file may be created.
    pub async fn open(disk: D) -> Result<Directory<D>, DirectoryError> {
        let lock = disk.lock(Path::new(LOCK)).await?;
        let meta = MetaProperties::read(&disk).await?;
        let mut damage = Vec::new();
        let recovery_points = read_or_nothing(&disk, RECOVERY_POINTS, &mut damage).await?;
        let log_starts = read_or_nothing(&disk, LOG_STARTS, &mut damage).await?;
        let cleaned = read_or_nothing(&disk, CLEANED, &mut damage).await?;
        let high_watermarks = read_or_nothing(&disk, HIGH_WATERMARKS, &mut damage).await?;
        let boot = boot_id::read(&disk).await?;
        let last_time = clock_file::read(&disk).await?;
        let clean = clean_shutdown::read(&disk).await?;
        Ok(Directory {
            disk,
            _lock: lock,
            meta,
            clean,
            boot,
            last_time,
            begun: false,
            settled: false,
            killed: false,
            unrecovered: BTreeSet::new(),
            noted: None,
            touched: BTreeSet::new(),
            recovery_points,
            log_starts,
            cleaned,
            high_watermarks,
            damage,
        })
    }

    /// Checkpoints that were found damaged and taken for empty ones, for the log of the start. Without recovery
    /// points all of every log is checked; without start offsets, records once deleted may be back; without the cleaner's
    /// offsets all is cleaned again; without high watermarks less is known to be committed until other replicas are heard of.
    pub fn damage(&self) -> &[CheckpointError] {
        &self.damage
    }

    /// Whose directory it is; `None` when it is new.
    pub fn meta(&self) -> Option<&MetaProperties> {
        self.meta.as_ref()
    }

    /// Makes a new directory somebody's, durably. Panics when it is somebody else's already.
    pub async fn format(&mut self, meta: MetaProperties) -> Result<(), DiskError> {
        assert!(self.meta.is_none(), "the directory is formatted");
        // What somebody has emptied may have kept the files whose names begin with a dot, which vouch for what was there.
        if self.clean.take().is_some() {
            clean_shutdown::remove(&self.disk).await?;
        }
        if self.boot.take().is_some() {
            boot_id::remove(&self.disk).await?;
        }
        meta_properties::write(&self.disk, &meta).await?;
        self.meta = Some(meta);
        Ok(())
    }

    /// How the last incarnation ended: `None` unless in order.
    pub fn clean_shutdown(&self) -> Option<CleanShutdown> {
        self.clean
    }

    /// Takes over what the last incarnation vouched for, before anything else is touched: when this returns, no crash brings
    /// the clean-shutdown file back. A process that is killed from now on, in this run of the kernel (`boot`), leaves what it
    /// has found to the next one.
    ///
    /// A process that was killed may have left anything in memory alone. That is made durable here, if the disk can do it at once:
    /// thousands of logs that were at rest would take some syncs each.
    pub async fn begin(&mut self, boot: Option<&str>, incarnation: Uuid) -> Result<(), DiskError> {
        if self.clean.is_none() {
            self.killed =
                self.boot.as_ref().is_some_and(|last| last.recovered && Some(last.boot.as_str()) == boot);
            if !self.killed {
                self.unrecovered = self.partitions().await?.into_iter().collect();
            }
        }
        if let (Some(boot), Some(Predecessor::Stopped(epoch))) = (boot, self.predecessor(boot)) {
            match self.write_boot(boot, incarnation, Some(epoch)).await {
                // Then an older file may say as much. Without one, a kill before the broker is registered costs its replicas
                // their eligibility.
                Err(error) if error.kind != DiskErrorKind::NoSpace => return Err(error),
                _ => {}
            }
        }
        clean_shutdown::remove(&self.disk).await?;
        self.begun = true;
        let somebody_was_here = self.boot.is_some() || !self.recovery_points.is_empty();
        if self.clean.is_none() && somebody_was_here {
            self.settled = self.disk.sync_all().await;
        }
        Ok(())
    }

    /// The last incarnation, if all replicas are as it left them.
    pub fn predecessor(&self, boot: Option<&str>) -> Option<Predecessor> {
        let stopped = self.clean.and_then(|clean| clean.broker_epoch).filter(|epoch| epoch.0 >= 0);
        let same = self.boot.as_ref().filter(|last| boot == Some(last.boot.as_str()));
        let killed = |last: &Boot| Predecessor::Killed { incarnation: last.incarnation, found: last.found };
        stopped.map(Predecessor::Stopped).or(same.map(killed))
    }

    /// Notes that the broker is about to register as `incarnation`, in this run of the kernel, with the replicas that were
    /// left under the epoch `found`, if they were left whole.
    pub async fn write_boot(
        &mut self,
        boot: &str,
        incarnation: Uuid,
        found: Option<BrokerEpoch>,
    ) -> Result<(), DiskError> {
        let recovered = self.unrecovered.is_empty();
        let boot = Boot { boot: boot.to_owned(), incarnation, found, recovered };
        boot_id::write(&self.disk, &boot).await?;
        self.noted = (!recovered).then_some(boot);
        Ok(())
    }

    /// The log of `partition` is open, or gone. With the last one that a power cut may have torn it is noted that from now on a kill
    /// explains no more than the end of a write. After an error that is tried again when this is said once more, of any log.
    pub async fn recovered(&mut self, partition: &PartitionName) -> Result<(), DiskError> {
        self.unrecovered.remove(partition);
        if self.unrecovered.is_empty()
            && let Some(noted) = &self.noted
        {
            boot_id::write(&self.disk, &Boot { recovered: true, ..noted.clone() }).await?;
            self.noted = None;
        }
        Ok(())
    }

    /// What was written can't be trusted any more, whether the kernel runs on or not.
    pub async fn forget_boot(&self) -> Result<(), DiskError> {
        boot_id::remove(&self.disk).await
    }

    /// The partitions that have a directory here, by name.
    pub async fn partitions(&self) -> Result<Vec<PartitionName>, DiskError> {
        let entries = self.disk.list(Path::new("")).await?;
        let dirs = entries.into_iter().filter(|entry| entry.kind == EntryKind::Dir);
        Ok(dirs.filter_map(|entry| PartitionName::from_dir(&entry.name)).collect())
    }

    /// What to open a partition's log with. Who asks twice has been at it: then it counts as settled no more.
    pub fn recovery(&mut self, partition: &PartitionName) -> Recovery {
        assert!(self.begun, "a log is opened while the last incarnation still vouches for it");
        let settled = self.settled && self.touched.insert(partition.clone());
        let offset = |offsets: &OffsetCheckpoint| offsets.get(partition).copied().unwrap_or(Offset::ZERO);
        Recovery {
            clean: self.clean.is_some(),
            settled,
            killed: self.killed,
            recovery_point: offset(&self.recovery_points),
            log_start: offset(&self.log_starts),
            clean_to: offset(&self.cleaned),
        }
    }

    /// What was found of `partition` is another's: it is not recovered by that.
    pub fn forget(&mut self, partition: &PartitionName) {
        self.recovery_points.remove(partition);
        self.log_starts.remove(partition);
        self.cleaned.remove(partition);
        self.high_watermarks.remove(partition);
    }

    /// The recovery points as found at the start, of partitions that nobody has opened yet too.
    pub fn recovery_points(&self) -> &OffsetCheckpoint {
        &self.recovery_points
    }

    /// The log start offsets as found at the start.
    pub fn log_starts(&self) -> &OffsetCheckpoint {
        &self.log_starts
    }

    /// Up to where logs were clean, as found at the start.
    pub fn cleaned(&self) -> &OffsetCheckpoint {
        &self.cleaned
    }

    /// How far partitions were known to be committed, as found at the start: a log may end before that.
    pub fn high_watermarks(&self) -> &OffsetCheckpoint {
        &self.high_watermarks
    }

    /// Replaces the recovery points of all partitions, durably: take them from `Log::recovery_point`.
    pub async fn write_recovery_points(&self, offsets: &OffsetCheckpoint) -> Result<(), DiskError> {
        write_offsets(&self.disk, RECOVERY_POINTS, offsets).await
    }

    /// Replaces the log start offsets of all partitions, durably. Kafka leaves out those that are the base offset
    /// of the first segment; both ways are read.
    pub async fn write_log_starts(&self, offsets: &OffsetCheckpoint) -> Result<(), DiskError> {
        write_offsets(&self.disk, LOG_STARTS, offsets).await
    }

    /// Replaces the offsets up to which logs are clean, durably: take them from `Log::clean_to`. Logs that are not compacted
    /// need none.
    pub async fn write_cleaned(&self, offsets: &OffsetCheckpoint) -> Result<(), DiskError> {
        write_offsets(&self.disk, CLEANED, offsets).await
    }

    /// What time it was when somebody last ran here, as found at the start; `None` if nobody has written that down.
    pub fn last_time(&self) -> Option<Timestamp> {
        self.last_time
    }

    /// Writes down what time it is, durably: not what the wall clock says while that is in doubt.
    pub async fn write_time(&self, now: Timestamp) -> Result<(), DiskError> {
        clock_file::write(&self.disk, now).await
    }

    /// Replaces the high watermarks of all partitions, durably.
    pub async fn write_high_watermarks(&self, offsets: &OffsetCheckpoint) -> Result<(), DiskError> {
        write_offsets(&self.disk, HIGH_WATERMARKS, offsets).await
    }

    /// Vouches for the directory, as a broker that was registered under `epoch`; -1 if it never was: then it has changed no
    /// replica, and what it found still holds. Every log must have been closed and every checkpoint written without an error;
    /// otherwise drop the directory instead.
    pub async fn close(self, epoch: BrokerEpoch) -> Result<(), DiskError> {
        let found = self.clean.and_then(|clean| clean.broker_epoch);
        let epoch = found.filter(|_| epoch.0 < 0).unwrap_or(epoch);
        clean_shutdown::write(&self.disk, epoch).await
    }
}

/// Locks the data directory if it has a lock file. Without one no process uses it, and none is created.
pub async fn lock_existing<D: Disk>(disk: &D) -> Result<Option<D::Lock>, DirectoryError> {
    match disk.list(Path::new("")).await?.iter().any(|entry| entry.name == LOCK) {
        true => Ok(Some(disk.lock(Path::new(LOCK)).await?)),
        false => Ok(None),
    }
}

async fn read_or_nothing<D: Disk>(
    disk: &D,
    name: &str,
    damage: &mut Vec<CheckpointError>,
) -> Result<OffsetCheckpoint, DiskError> {
    match read_offsets(disk, Path::new(name)).await {
        Ok(offsets) => Ok(offsets),
        Err(CheckpointError::Disk(error)) => Err(error),
        Err(malformed) => {
            damage.push(malformed);
            Ok(OffsetCheckpoint::new())
        }
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
