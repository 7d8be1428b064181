//! Checks every few seconds that the open active segments are still in their directories. A log whose file
//! was removed or replaced writes it back, in a job.

use super::Shard;
use super::operations::jobs::Job;
use super::operations::{Operation, Progress};
use log::{ActiveFile, AppendError};
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::{Disk, DiskErrorKind, OfflineReason, Runtime};
use std::ops::Bound;
use tracing::{error, warn};

/// The time between two checks.
const INTERVAL: Duration = Duration::from_secs(2);
/// The files of one check. The next check continues with the others.
const FILES_MAX: usize = 1024;

/// The schedule of the checks.
pub(crate) struct ActiveFileChecks<R: Runtime> {
    due: Instant,
    /// Where the next check begins.
    from: Bound<PartitionKey>,
    /// The running check, which returns the logs whose file seems to be missing or too short.
    task: Option<R::Task<Vec<PartitionKey>>>,
}

impl<R: Runtime> ActiveFileChecks<R> {
    pub fn new(now: Instant) -> ActiveFileChecks<R> {
        ActiveFileChecks { due: now + INTERVAL, from: Bound::Unbounded, task: None }
    }

    pub fn due(&self) -> Instant {
        self.due
    }

    pub fn is_running(&self) -> bool {
        self.task.is_some()
    }

    /// Waits for the check, which must be running. Cancel-safe.
    pub(crate) async fn done(&mut self) -> Vec<PartitionKey> {
        let suspects = self.task.as_mut().expect("no check is running").await;
        self.task = None;
        suspects.expect("checks are never aborted")
    }
}

impl<R: Runtime> Shard<R> {
    /// Starts a check if one is due.
    pub(crate) fn start_active_file_check(&mut self, now: Instant) {
        let checks = &mut self.active_files;
        if now < checks.due {
            return;
        }
        checks.due = now + INTERVAL;
        if checks.is_running() {
            return;
        }
        let attached =
            self.partitions.range((checks.from, Bound::Unbounded)).filter(|(_, it)| !it.log.is_detached());
        let open =
            attached.filter_map(|(key, it)| it.log.open_segment().map(|(path, len)| (path, (*key, len))));
        let (paths, logs): (Vec<_>, Vec<_>) = open.take(FILES_MAX).unzip();
        checks.from = logs.get(FILES_MAX - 1).map_or(Bound::Unbounded, |(key, _)| Bound::Excluded(*key));
        if logs.is_empty() {
            return;
        }
        let disk = self.dir.disk.clone();
        checks.task = Some(self.rt.spawn("active files", async move {
            let found = logs.into_iter().zip(disk.file_lens(paths).await);
            let suspects = found.filter(|((_, written), len)| match len {
                Ok(len) => len < written,
                Err(error) => error.kind == DiskErrorKind::NotFound,
            });
            Vec::from_iter(suspects.map(|((key, _), _)| key))
        }));
    }

    /// The logs may have changed during the check, so each of them looks at its file again.
    pub(crate) fn suspect_active_files(&mut self, suspects: Vec<PartitionKey>) {
        suspects.into_iter().for_each(|key| self.operations.push(key, Operation::CheckActiveFile));
    }

    pub(crate) fn check_active_file(&mut self, key: PartitionKey) -> Progress {
        if self.dir.failure.has_failed() || !self.partitions.contains_key(&key) {
            return Progress::Done;
        }
        self.start_job(key, Job::CheckActiveFile)
    }

    pub(crate) fn active_file_checked(&mut self, key: PartitionKey, result: Result<ActiveFile, AppendError>) {
        let (dir, segment) = (&self.partitions[&key].name, self.partitions[&key].log.active_base());
        match result {
            Ok(ActiveFile::Present) => {}
            Ok(ActiveFile::WrittenBack) => {
                warn!(%dir, %segment, "another program has removed or replaced the active segment; wrote it back");
            }
            Ok(ActiveFile::Shortened) => self.suspect_segment(key, segment),
            Err(AppendError::NoSpace(error)) => {
                warn!(%dir, %segment, "cannot write a removed active segment back: {}; will retry", error.shortage());
            }
            Err(error) => {
                error!(%dir, %segment, %error, "another program has removed the files of an open log");
                self.fail_dir(OfflineReason::WriteFailed);
            }
        }
    }
}
