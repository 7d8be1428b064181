//! The disk space monitor: measures the disk, keeps the reserve files, and publishes the state.
//!
//! `disk_state` has the rules. While the disk is full, each failed write frees one more reserve file. The
//! last files are only for the metadata log and for deletion, which an operator needs to end that state.

use super::dir_failure::LogDirFailure;
use super::disk_reserve::ReserveFiles;
use super::disk_state::{FILES_FOR_METADATA, Limits, Sample, SpaceState};
use balancer::DiskState;
use model::config::BrokerSettings;
use runtime::{Disk, DiskError, DiskErrorKind, Runtime};
use std::collections::VecDeque;
use std::sync::Arc;
use sync::{Counter, Locked, Snapshot};
use tokio::sync::{Notify, mpsc, oneshot};
use tracing::{debug, info, warn};

/// Capacity of the queue of [`DiskSpaceMonitor::release_for`]. A further caller waits.
const RELEASES_MAX: usize = 4;
/// Maximum entries of [`DiskSpaceMonitor::history`]. The oldest is dropped.
const HISTORY_MAX: usize = 100;

/// Handle to the disk space monitor. Cheap to clone.
#[derive(Clone)]
pub struct DiskSpaceMonitor {
    write_failed: mpsc::Sender<DiskError>,
    releases: mpsc::Sender<oneshot::Sender<bool>>,
    limits: Limits,
    published: Arc<Published>,
}

/// What the task publishes.
struct Published {
    state: Snapshot<SpaceState>,
    /// How often the broker has begun or ceased to reject records. The shards read it for every append.
    rejection_changes: Counter,
    short_changed: Notify,
    history: Locked<VecDeque<(i64, bool)>>,
    /// The bytes admitted for new replicas since the latest measurement, and in the interval before it, whose
    /// appends may have been waiting in a shard.
    copied: Locked<[u64; 2]>,
}

impl DiskSpaceMonitor {
    /// Starts the task. If the disk is full, the reserve has made space for the node's start on return. The
    /// caller must hold the lock of the log directory.
    pub async fn start<R: Runtime>(
        rt: &R,
        (disk, path): (&R::Disk, String),
        settings: &BrokerSettings,
        dir_failure: &LogDirFailure,
    ) -> DiskSpaceMonitor {
        let size = disk.size().await.unwrap_or(u64::MAX);
        let limits = Limits::new(size, settings.disk_reserve_bytes(), settings.journal_bytes);
        let state = SpaceState::new(limits);
        let published = Arc::new(Published {
            state: Snapshot::new(state),
            rejection_changes: Counter::default(),
            short_changed: Notify::new(),
            history: Locked::new(VecDeque::new()),
            copied: Locked::new([0; 2]),
        });
        let files = ReserveFiles::new(rt.clone(), disk.clone(), dir_failure.clone(), limits.file_bytes());
        let mut task = Monitor {
            rt: rt.clone(),
            disk: disk.clone(),
            path,
            limits,
            state,
            files,
            published: published.clone(),
        };
        if limits.reserve > 0 || size < u64::MAX {
            task.files.find().await;
            task.measure().await;
            task.publish().await;
            if task.state.sample.free < limits.file_bytes() {
                task.files.release(0).await;
            }
        }
        // One pending notification is enough.
        let (write_failed, failures) = mpsc::channel(1);
        let (releases, requested) = mpsc::channel(RELEASES_MAX);
        rt.spawn_detached("space", task.run(failures, requested));
        DiskSpaceMonitor { write_failed, releases, limits, published }
    }

    /// `tidemark.journal.bytes`, limited by the size of the disk.
    pub fn journal_bytes(&self) -> u64 {
        self.limits.journal
    }

    /// `tidemark.disk.reserve.bytes`, or the reserve that follows from the size of the disk.
    pub fn reserve_bytes(&self) -> u64 {
        self.limits.reserve
    }

    /// Reports a write that failed for lack of space or of a file descriptor.
    pub(crate) fn write_failed(&self, error: &DiskError) {
        // A full channel already holds a notification; a closed one means that the process is ending.
        let _ = self.write_failed.try_send(error.clone());
    }

    /// Reports a failed write that the broker can do without, if the reserve may help a later attempt.
    pub fn optional_write_failed(&self, error: &DiskError) {
        if self.reserve_may_help(error) {
            self.write_failed(error);
        }
    }

    /// Frees a reserve file, even the last one, if `error` is for lack of space. Returns whether the caller
    /// should repeat its write.
    pub async fn release_for(&self, error: &DiskError) -> bool {
        let (reply, released) = oneshot::channel();
        self.reserve_may_help(error) && self.releases.send(reply).await.is_ok() && released.await == Ok(true)
    }

    fn reserve_may_help(&self, error: &DiskError) -> bool {
        self.limits.reserve > 0 && error.kind == DiskErrorKind::Full
    }

    /// The state as of the latest measurement.
    pub fn state(&self) -> SpaceState {
        *self.published.state.load()
    }

    /// As [`SpaceState::rejects_records`], without a write to memory that threads share.
    pub fn rejects_records(&self) -> bool {
        self.published.rejection_changes.get() % 2 == 1
    }

    /// The bytes that records may use, as of the latest measurement.
    pub fn usable_bytes(&self) -> u64 {
        let state = self.state();
        state.usable_bytes(state.sample.free)
    }

    /// Whether a replica that is being added may append `bytes`.
    pub fn has_room_for_copy(&self, bytes: u64) -> bool {
        self.published.copied.with(|copied| self.state().admits_copy(copied.iter().sum(), bytes))
    }

    /// Like [`DiskSpaceMonitor::has_room_for_copy`], and counts the bytes until a measurement includes them.
    pub fn admit_copy(&self, bytes: u64) -> bool {
        self.published.copied.with(|copied| {
            let is_admitted = self.state().admits_copy(copied.iter().sum(), bytes);
            copied[0] += if is_admitted { bytes } else { 0 };
            is_admitted
        })
    }

    /// Counts the bytes that a move has written, until a measurement includes them.
    pub fn count_copy(&self, bytes: u64) {
        self.published.copied.with(|copied| copied[0] += bytes);
    }

    /// As [`SpaceState::is_short`].
    pub fn is_short(&self) -> bool {
        self.state().is_short()
    }

    /// As [`SpaceState::must_free_space`].
    pub fn must_free_space(&self) -> bool {
        self.state().must_free_space()
    }

    /// Waits until [`DiskSpaceMonitor::is_short`] changes. Supports one waiter at a time.
    pub async fn changed(&self) {
        self.published.short_changed.notified().await;
    }

    /// The wall-clock times, in milliseconds, at which the disk became full (true) or had space again.
    pub fn history(&self) -> Vec<(i64, bool)> {
        self.published.history.with(|history| history.iter().copied().collect())
    }
}

struct Monitor<R: Runtime> {
    rt: R,
    disk: R::Disk,
    path: String,
    limits: Limits,
    state: SpaceState,
    files: ReserveFiles<R>,
    published: Arc<Published>,
}

impl<R: Runtime> Monitor<R> {
    async fn run(
        mut self,
        mut failures: mpsc::Receiver<DiskError>,
        mut releases: mpsc::Receiver<oneshot::Sender<bool>>,
    ) {
        let rt = self.rt.clone();
        let mut next = self.state.next_sample_in().map(|_| rt.now());
        // Shards can fail many writes at once. They get one reserve file between two measurements.
        let mut takes_failure = true;
        loop {
            tokio::select! { biased;
                reply = releases.recv() => {
                    let Some(reply) = reply else { return };
                    let _ = reply.send(self.lacked_space(0).await);
                }
                () = rt.sleep_until(next.unwrap_or_default()), if next.is_some() => {
                    self.check().await;
                    (next, takes_failure) = (None, true);
                }
                Some(error) = failures.recv(), if takes_failure => {
                    takes_failure = false;
                    if error.kind == DiskErrorKind::TooManyFiles {
                        self.state.write_failed(rt.now(), false);
                    } else {
                        self.lacked_space(FILES_FOR_METADATA).await;
                    }
                }
            }
            next = next.or_else(|| Some(rt.now() + self.state.next_sample_in()?));
        }
    }

    /// Handles a write that found no space. Returns whether that has freed a reserve file.
    async fn lacked_space(&mut self, keep: u64) -> bool {
        let (was_full, files) = (self.state.rejects_records(), self.files.count());
        self.state.write_failed(self.rt.now(), true);
        if self.limits.reserve == 0 {
            return false;
        }
        self.measure().await;
        self.publish().await;
        // The first failure is usually one of records, which get nothing from the reserve.
        if self.files.count() == files && (was_full || keep == 0) {
            self.files.release(keep).await;
        }
        self.files.count() < files
    }

    /// Measures the disk, restores the reserve, and ends a shortage if the disk has space.
    async fn check(&mut self) {
        self.measure().await;
        while self.state.may_grow_reserve(self.rt.now()) {
            let grown = self.files.grow().await;
            let has_grown = grown.is_ok();
            self.allocated(grown);
            self.measure().await;
            if !has_grown {
                break;
            }
        }
        if self.state.rejects_records() && self.state.may_recover(self.rt.now()) {
            let probed = self.files.probe(self.limits.probe_bytes()).await;
            self.allocated(probed);
        }
        if self.state.may_recover(self.rt.now()) {
            self.state.recover();
        }
        self.publish().await;
        self.published.copied.with(|copied| *copied = [0, copied[0]]);
    }

    /// Handles the result of creating a file. The writers of the logs report a disk that has failed.
    fn allocated(&mut self, result: Result<(), DiskError>) {
        let Err(error) = result else { return };
        debug!(%error, "cannot create a reserve file");
        if error.kind == DiskErrorKind::Full {
            self.state.write_failed(self.rt.now(), true);
        }
    }

    async fn measure(&mut self) {
        let disk = &self.disk;
        // If the free space is unknown, only failed writes count.
        let mut sample = Sample {
            size: disk.size().await.unwrap_or(u64::MAX),
            free: disk.free().await.unwrap_or(u64::MAX),
            inodes: disk.inodes().await.unwrap_or(None),
            files: self.files.count(),
        };
        let mut after = self.state;
        after.measured(self.rt.now(), sample);
        if after.rejects_records() && disk.release_preallocated().await {
            sample.free = disk.free().await.unwrap_or(sample.free);
        }
        self.state.measured(self.rt.now(), sample);
    }

    /// Publishes the state. A disk that has become full gets free space only after records are rejected.
    async fn publish(&mut self) {
        let (before, after) = (*self.published.state.load(), self.state);
        self.published.state.publish(after);
        report(&self.path, &before, &after);
        if before.is_short() != after.is_short() {
            self.published.short_changed.notify_one();
        }
        let is_full = after.disk_state() == DiskState::Full;
        if is_full != (before.disk_state() == DiskState::Full) {
            let time_ms = self.rt.wall_ms();
            self.published.history.with(|history| {
                if history.len() == HISTORY_MAX {
                    history.pop_front();
                }
                history.push_back((time_ms, is_full));
            });
        }
        if before.rejects_records() != after.rejects_records() {
            self.published.rejection_changes.add(1);
            for _ in 0..if is_full { after.files_to_release() } else { 0 } {
                self.files.release(FILES_FOR_METADATA).await;
            }
        }
    }
}

/// Logs a change of the state.
fn report(dir: &str, before: &SpaceState, after: &SpaceState) {
    let Sample { free: free_bytes, inodes, files, .. } = after.sample;
    let free_inodes = inodes.map(|(free, _)| free);
    match (before.disk_state(), after.disk_state()) {
        (DiskState::Ok | DiskState::Low, DiskState::Full) => {
            warn!(dir, free_bytes, free_inodes, "disk full; rejecting records until it has space")
        }
        (DiskState::Full, DiskState::Ok | DiskState::Low) => {
            info!(dir, free_bytes, "the disk has space again")
        }
        (DiskState::Ok, DiskState::Low) => {
            let usable_bytes = after.usable_bytes(free_bytes);
            warn!(dir, usable_bytes, free_inodes, "disk almost full; delete records or add space")
        }
        _ => {}
    }
    if files <= FILES_FOR_METADATA && before.sample.files > FILES_FOR_METADATA {
        warn!(dir, "the disk reserve is used up; only metadata changes and deletion still get space");
    }
    match (before.is_short(), after.is_short()) {
        (false, true) if after.disk_state() == DiskState::Full => {
            warn!(
                dir,
                "the disk has been full for a second; resigning leaderships that other brokers can take"
            )
        }
        (false, true) => {
            warn!("too many files have been open for a second; resigning leaderships until writes succeed")
        }
        (true, false) if before.disk_state() != DiskState::Full => info!("files can be opened again"),
        _ => {}
    }
}
