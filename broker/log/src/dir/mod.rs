//! The data directory: its lock, its identity, its checkpoints, and how the previous process stopped.

pub(crate) mod boot_id;
pub(crate) mod clean_shutdown;
pub(crate) mod clock_file;
pub(crate) mod incomplete;
pub(crate) mod meta_properties;
pub(crate) mod registrations;

use crate::checkpoint::{
    CheckpointError, OffsetCheckpoint, read_offsets, write_checked_offsets, write_offsets,
};
use boot_id::BootFile;
use clean_shutdown::CleanShutdown;
use clock_file::{ClockFile, ClockJump};
use std::sync::Arc;
use sync::Generations;

use crate::{JournalReplay, PartitionName, Recovery, journal};
use meta_properties::MetaProperties;
use model::{BrokerEpoch, Offset, Timestamp, Uuid};
use registrations::Registrations;
use runtime::{Disk, DiskError, DiskErrorKind, Entry, EntryKind};
use std::collections::BTreeSet;
use std::path::Path;

/// Held by the process that owns the directory. Kafka locks the same file.
const LOCK: &str = ".lock";
/// The checkpoint of recovery points. Everything below them has been fsynced.
const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
/// The checkpoint of log start offsets.
const LOG_STARTS: &str = "log-start-offset-checkpoint";
/// The checkpoint of the offsets below which logs are compacted.
const CLEANED: &str = "cleaner-offset-checkpoint";
/// The checkpoint of high watermarks.
const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";

/// The data directory could not be opened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DirectoryError {
    /// Another process holds the lock.
    #[error("another process has the data directory open")]
    InUse,
    /// The disk returned an error.
    #[error(transparent)]
    Disk(DiskError),
    /// A file in the directory is malformed.
    #[error(transparent)]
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

/// How the previous broker process stopped, if it seems to have left every replica intact. A copy of the
/// directory gives the same result, so this is no proof that the replicas are complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Predecessor {
    /// It shut down cleanly while registered with this epoch.
    Stopped(BrokerEpoch),
    /// It was killed since the kernel booted, so the page cache has kept its writes.
    Killed {
        /// The incarnation ID that it had registered, or was about to register.
        incarnation: Uuid,
        /// The broker epoch under which the replicas were left intact before it started, if they were.
        found: Option<BrokerEpoch>,
    },
}

/// An open data directory. It holds the lock until it is dropped.
pub struct Directory<D: Disk> {
    disk: D,
    /// The lock, which is released on drop.
    _lock: D::Lock,
    meta: Option<MetaProperties>,
    clean: Option<CleanShutdown>,
    /// A clean shutdown file that does not count.
    stale_shutdown: Option<CleanShutdown>,
    registrations: Registrations,
    boot: Option<BootFile>,
    clock: Option<ClockFile>,
    /// Whether [`Directory::begin`] has consumed the clean shutdown file.
    begun: bool,
    /// The logs that `begin` made durable after an unclean shutdown, until `recovery` is called for them.
    settled: BTreeSet<PartitionName>,
    /// Whether the previous process was killed after it had recovered every log, so the logs are exactly as
    /// it wrote them.
    killed: bool,
    /// Logs that may have torn writes from a power loss and have not been opened since the start.
    unrecovered: BTreeSet<PartitionName>,
    /// The boot file of this process, kept for a rewrite when `unrecovered` becomes empty.
    pending_boot_file: Option<BootFile>,
    /// The journal of earlier processes. It is kept until `unreplayed` is empty.
    journal: Arc<JournalReplay>,
    /// Advances when `journal` has been removed.
    journals: Generations,
    /// Logs that have not been opened since an unclean shutdown. They may need `journal`.
    unreplayed: BTreeSet<PartitionName>,
    /// The checkpoint as read at startup. The caller tracks later values.
    recovery_points: OffsetCheckpoint,
    log_starts: OffsetCheckpoint,
    cleaned: OffsetCheckpoint,
    high_watermarks: OffsetCheckpoint,
    damage: Vec<CheckpointError>,
}

impl<D: Disk> Directory<D> {
    /// Locks the directory and reads its state. Creates no file except the lock file.
    pub async fn open(disk: D) -> Result<Directory<D>, DirectoryError> {
        let lock = disk.lock(Path::new(LOCK)).await?;
        let meta = MetaProperties::read(&disk).await?;
        let mut corrupt_checkpoints = Vec::new();
        let recovery_points = read_or_empty(&disk, RECOVERY_POINTS, &mut corrupt_checkpoints).await?;
        let log_starts = read_or_empty(&disk, LOG_STARTS, &mut corrupt_checkpoints).await?;
        let cleaned = read_or_empty(&disk, CLEANED, &mut corrupt_checkpoints).await?;
        let high_watermarks = read_or_empty(&disk, HIGH_WATERMARKS, &mut corrupt_checkpoints).await?;
        let boot = boot_id::read(&disk).await?;
        let clock = clock_file::read(&disk).await?;
        let clean = clean_shutdown::read(&disk).await?;
        let has_stale_shutdown = clean_shutdown::is_stale(&disk, clean).await?;
        let registrations = registrations::read(&disk).await?;
        Ok(Directory {
            disk,
            _lock: lock,
            meta,
            clean: clean.filter(|_| !has_stale_shutdown),
            stale_shutdown: clean.filter(|_| has_stale_shutdown),
            registrations,
            boot,
            clock,
            begun: false,
            settled: BTreeSet::new(),
            killed: false,
            unrecovered: BTreeSet::new(),
            pending_boot_file: None,
            journal: Arc::default(),
            journals: Generations::default(),
            unreplayed: BTreeSet::new(),
            recovery_points,
            log_starts,
            cleaned,
            high_watermarks,
            damage: corrupt_checkpoints,
        })
    }

    /// The errors of corrupt checkpoints, which were treated as empty. The caller logs them.
    ///
    /// Without recovery points, every log is validated in full. Without log start offsets, deleted records
    /// may reappear. Without cleaner offsets, logs are compacted again. Without high watermarks, fewer
    /// records are known to be committed until other replicas report.
    pub fn corrupt_checkpoints(&self) -> &[CheckpointError] {
        &self.damage
    }

    /// The directory's identity. `None` if it is not formatted.
    pub fn meta(&self) -> Option<&MetaProperties> {
        self.meta.as_ref()
    }

    /// Durably writes the identity of a new directory. Panics if it is already formatted.
    pub async fn format(&mut self, meta: MetaProperties) -> Result<(), DiskError> {
        assert!(self.meta.is_none(), "the directory is already formatted");
        // An operator who emptied the directory may have missed the dotfiles, which describe the old content.
        if self.clean.take().or(self.stale_shutdown.take()).is_some() {
            clean_shutdown::remove(&self.disk).await?;
        }
        if self.boot.take().is_some() {
            boot_id::remove(&self.disk).await?;
        }
        self.remove_registered_epoch().await?;
        self.record_reported().await?;
        meta_properties::write(&self.disk, &meta).await?;
        self.meta = Some(meta);
        Ok(())
    }

    /// The clean shutdown of the previous process. `None` after an unclean shutdown.
    pub fn clean_shutdown(&self) -> Option<CleanShutdown> {
        self.clean
    }

    /// Whether the directory has changed since its clean shutdown file was written. The file is then ignored.
    pub fn has_stale_shutdown(&self) -> bool {
        self.stale_shutdown.is_some()
    }

    /// Durably removes the clean shutdown file. Call it before changing anything else. If this process is
    /// later killed during the same kernel boot (`boot`), the next process inherits the state that this one
    /// found.
    ///
    /// A killed process may have left data only in the page cache. If the disk supports it, this method
    /// fsyncs everything at once, which saves several fsyncs for each of thousands of idle logs.
    pub async fn begin(&mut self, boot: Option<&str>, incarnation: Uuid) -> Result<(), DiskError> {
        if self.has_stale_shutdown() {
            // Another program may have written other records at the offsets of the journal's entries.
            match journal::request_quarantine(&self.disk).await {
                Err(error) if !error.is_shortage() => return Err(error),
                _ => {}
            }
        }
        let listing = self.disk.list(Path::new("")).await?;
        if self.clean.is_none() {
            self.killed =
                self.boot.as_ref().is_some_and(|last| last.recovered && Some(last.boot_id.as_str()) == boot);
            if !self.killed {
                self.unrecovered = partitions_in(&listing).collect();
            }
            let mut journal = JournalReplay::read_listed(&self.disk, &listing).await?;
            journal.generation = self.journals.current();
            self.journal = Arc::new(journal);
            self.unreplayed = partitions_in(&listing).collect();
        } else {
            // An old manifest or permission to lose records must not apply to a later journal.
            let stale = JournalReplay::without_entries(&listing);
            if !stale.is_empty() {
                stale.remove_files(&self.disk).await?;
            }
        }
        if let (Some(boot), Some(Predecessor::Stopped(epoch))) = (boot, self.predecessor(boot)) {
            match self.write_boot(boot, incarnation, Some(epoch)).await {
                // On a full disk an older boot file may still serve. Without one, a kill before registration
                // makes the replicas ineligible.
                Err(error) if !error.is_shortage() => return Err(error),
                _ => {}
            }
        }
        clean_shutdown::remove(&self.disk).await?;
        self.begun = true;
        let was_used = self.boot.is_some() || !self.recovery_points.is_empty();
        if self.clean.is_none() && was_used && self.disk.sync_all().await {
            self.settled = self.unreplayed.clone();
        }
        Ok(())
    }

    /// The number of logs that have been neither opened nor deleted since an unclean shutdown.
    pub fn logs_to_recover(&self) -> usize {
        self.unreplayed.len()
    }

    /// Whether a checkpoint had an entry for `partition` at startup that has not been discarded.
    pub fn has_checkpoint(&self, partition: &PartitionName) -> bool {
        let files = [&self.recovery_points, &self.log_starts, &self.high_watermarks];
        files.iter().any(|offsets| offsets.contains_key(partition))
    }

    /// The journal that earlier processes left. It is empty once every log has been opened or deleted.
    pub fn journal(&self) -> Arc<JournalReplay> {
        self.journal.clone()
    }

    /// The previous process, if it seems to have left all replicas intact.
    pub fn predecessor(&self, boot: Option<&str>) -> Option<Predecessor> {
        let stopped = self.clean.and_then(|clean| clean.broker_epoch).filter(|epoch| epoch.0 >= 0);
        let same = self.boot.as_ref().filter(|last| boot == Some(last.boot_id.as_str()));
        let killed = |last: &BootFile| Predecessor::Killed {
            incarnation: last.incarnation,
            found: last.previous_epoch,
        };
        stopped.map(Predecessor::Stopped).or(same.map(killed))
    }

    /// Records that the broker is about to register as `incarnation` during this kernel boot. `found` is the
    /// epoch under which the replicas were left intact, if they were.
    pub async fn write_boot(
        &mut self,
        boot: &str,
        incarnation: Uuid,
        found: Option<BrokerEpoch>,
    ) -> Result<(), DiskError> {
        let recovered = self.unrecovered.is_empty();
        let boot = BootFile { boot_id: boot.to_owned(), incarnation, previous_epoch: found, recovered };
        boot_id::write(&self.disk, &boot).await?;
        self.pending_boot_file = (!recovered).then_some(boot);
        Ok(())
    }

    /// Reports that the log of `partition` is open and replayed, or deleted. After the last log, removes the
    /// journal of earlier processes. After the last log that may have had torn
    /// writes, updates the boot file, so that recovery after a kill tolerates only a partial last write.
    /// After an error, the next call for any partition retries the update.
    pub async fn recovered(&mut self, partition: &PartitionName) -> Result<(), DiskError> {
        self.unreplayed.remove(partition);
        if self.unreplayed.is_empty() && !self.journal.is_empty() {
            self.journal.remove_files(&self.disk).await?;
            self.journal = Arc::default();
            self.journals.advance();
        }
        self.unrecovered.remove(partition);
        if self.unrecovered.is_empty()
            && let Some(pending_boot_file) = &self.pending_boot_file
        {
            boot_id::write(&self.disk, &BootFile { recovered: true, ..pending_boot_file.clone() }).await?;
            self.pending_boot_file = None;
        }
        Ok(())
    }

    /// Removes the boot file, because written data may be lost even without a reboot.
    pub async fn remove_boot_file(&self) -> Result<(), DiskError> {
        boot_id::remove(&self.disk).await
    }

    /// The partitions that have a directory here, sorted by name.
    pub async fn partitions(&self) -> Result<Vec<PartitionName>, DiskError> {
        Ok(partitions_in(&self.disk.list(Path::new("")).await?).collect())
    }

    /// The recovery state with which to open a partition's log. Only the first call reports it as settled,
    /// because the caller may change the log.
    pub fn recovery(&mut self, partition: &PartitionName) -> Recovery {
        assert!(self.begun, "Directory::begin must run before a log is opened");
        let settled = self.settled.remove(partition);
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

    /// Discards the checkpointed offsets of `partition`, because they belong to an earlier log with the same
    /// name.
    pub fn discard_checkpoints(&mut self, partition: &PartitionName) {
        self.settled.remove(partition);
        self.recovery_points.remove(partition);
        self.log_starts.remove(partition);
        self.cleaned.remove(partition);
        self.high_watermarks.remove(partition);
    }

    /// The recovery points as read at startup, including those of partitions that are not open yet.
    pub fn recovery_points(&self) -> &OffsetCheckpoint {
        &self.recovery_points
    }

    /// The log start offsets as read at startup.
    pub fn log_starts(&self) -> &OffsetCheckpoint {
        &self.log_starts
    }

    /// The cleaner offsets as read at startup.
    pub fn cleaned(&self) -> &OffsetCheckpoint {
        &self.cleaned
    }

    /// The high watermarks as read at startup. A log may end below its high watermark.
    pub fn high_watermarks(&self) -> &OffsetCheckpoint {
        &self.high_watermarks
    }

    /// Durably replaces the recovery points of all partitions. Take them from `Log::recovery_point`.
    pub async fn write_recovery_points(&self, offsets: &OffsetCheckpoint) -> Result<(), DiskError> {
        write_offsets(&self.disk, RECOVERY_POINTS, offsets).await
    }

    /// Durably replaces the log start offsets of all partitions. Kafka omits those that equal the base offset
    /// of the first segment. Both forms can be read.
    pub async fn write_log_starts(&self, offsets: &OffsetCheckpoint) -> Result<(), DiskError> {
        write_checked_offsets(&self.disk, LOG_STARTS, offsets).await
    }

    /// Durably replaces the cleaner offsets. Take them from `Log::clean_to`. Only compacted logs need one.
    pub async fn write_cleaned(&self, offsets: &OffsetCheckpoint) -> Result<(), DiskError> {
        write_offsets(&self.disk, CLEANED, offsets).await
    }

    /// The last time that a previous process recorded here, as read at startup. `None` if there is no record.
    pub fn last_time(&self) -> Option<Timestamp> {
        self.clock.map(|(time, _)| time)
    }

    /// The jump that was recorded with [`Directory::last_time`].
    pub fn last_jump(&self) -> Option<ClockJump> {
        self.clock?.1
    }

    /// Durably records the current time, and the jump that it does not include. Do not pass a wall clock
    /// reading that is suspected to be wrong.
    pub async fn write_clock(&self, now: Timestamp, jump: Option<ClockJump>) -> Result<(), DiskError> {
        clock_file::write(&self.disk, (now, jump)).await
    }

    /// Replaces the high watermarks of all partitions, durably.
    pub async fn write_high_watermarks(&self, offsets: &OffsetCheckpoint) -> Result<(), DiskError> {
        write_offsets(&self.disk, HIGH_WATERMARKS, offsets).await
    }

    /// Writes the clean shutdown file for a broker that was registered with `epoch`. Pass -1 if it never
    /// registered: it then changed no replica, and the previous epoch is kept. Every log must be closed and
    /// every checkpoint written without an error. Otherwise drop the directory instead.
    pub async fn close(mut self, epoch: BrokerEpoch) -> Result<(), DiskError> {
        if epoch.0 >= 0 {
            self.remove_registered_epoch().await?;
        }
        let found = self.clean.and_then(|clean| clean.broker_epoch);
        let epoch = found.filter(|_| epoch.0 < 0).unwrap_or(epoch);
        journal::kafka_guard::remove(&self.disk).await?;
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

fn partitions_in(listing: &[Entry]) -> impl Iterator<Item = PartitionName> {
    let dirs = listing.iter().filter(|entry| entry.kind == EntryKind::Dir);
    dirs.filter_map(|entry| PartitionName::from_dir(&entry.name))
}

async fn read_or_empty<D: Disk>(
    disk: &D,
    name: &str,
    corrupt_checkpoints: &mut Vec<CheckpointError>,
) -> Result<OffsetCheckpoint, DiskError> {
    match read_offsets(disk, Path::new(name)).await {
        Ok(offsets) => Ok(offsets),
        // Without the log start offsets deleted records would return, and without the recovery points a start
        // could take corruption for a torn write. The error may be transient, so an operator decides.
        Err(CheckpointError::Disk(error))
            if error.kind == DiskErrorKind::Unreadable && [RECOVERY_POINTS, LOG_STARTS].contains(&name) =>
        {
            let detail = format!("{}; if the file stays unreadable, remove it and start again", error.detail);
            Err(DiskError { detail, ..error })
        }
        Err(CheckpointError::Disk(error)) if error.kind != DiskErrorKind::Unreadable => Err(error),
        Err(malformed) => {
            corrupt_checkpoints.push(malformed);
            Ok(OffsetCheckpoint::new())
        }
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
