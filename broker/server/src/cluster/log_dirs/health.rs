//! Decides which log directories a broker reports as offline, and watches each of several.
//!
//! | the directory is | the broker |
//! |---|---|
//! | failed | reports it as offline until the next start |
//! | full or stalled | reports it as offline while that lasts, if `cluster::disk_fencing` agrees |
//! | the last one, and full or stalled | asks to be fenced instead |
//! | stalled, and has the metadata log | asks to be fenced, because it no longer learns what it leads |
//! | the last one or the metadata directory, and failed | exits |

use crate::cluster::disk_fencing::{DiskReplicas, coordinators_need, should_resign};
use controller::ClusterImage;
use model::config::{BrokerSettings, Overrides};
use model::time::Duration;
use model::{BrokerId, DirectoryId, Instant};
use runtime::{Disk, DiskErrorKind, Event, OfflineReason, OpenMode, Runtime};
use std::path::Path;
use std::sync::Arc;
use storage::deadline_timer::DeadlineTimer;
use storage::log_dir::LogDir;
use storage::log_dirs::{DirHandles, LogDirs};
use sync::Snapshot;
use tracing::error;

/// Interval between checks of whether a directory with unopened logs responds.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The file whose creation shows that a directory responds.
const PROBE_FILE: &str = ".tidemark-probe";

/// What a broker tells the controller about its directories.
#[derive(Debug, Default)]
pub struct DirReport {
    pub online: Vec<DirectoryId>,
    pub offline: Vec<DirectoryId>,
    pub wants_fence: bool,
}

/// A broker's view of the cluster at one time.
#[derive(Clone, Copy)]
pub struct View<'a> {
    pub image: &'a ClusterImage,
    pub me: BrokerId,
    /// The configs from the broker's properties file.
    pub given: &'a Overrides,
    pub now: Instant,
}

impl View<'_> {
    fn gives_up(&self, dir: &DirHandles, replicas: DiskReplicas<'_>) -> bool {
        let (View { image, me, given, now }, space) = (*self, dir.space.state());
        let is_needed = || space.rejects_only_records() && coordinators_need(image, me, given, replicas);
        let can_write = (!space.is_short() || is_needed()) && !dir.stall.is_stalled(now);
        !can_write && should_resign(image, me, replicas)
    }
}

/// The report of a broker. Without a `view`, it gives up no directory that is only full or stalled.
pub fn report(dirs: &LogDirs, view: Option<&View<'_>>) -> DirReport {
    let opened =
        || dirs.data.iter().enumerate().filter_map(|(index, dir)| Some((index, dir.opened.as_ref()?)));
    let (mut report, mut given_up, placed) = (DirReport::default(), Vec::new(), dirs.placements.load());
    for (index, dir) in opened() {
        let has = |key| placed.dir_of(key) == Some(index);
        let replicas = DiskReplicas { has: &has, directory: dir.id };
        if dir.failure.has_failed() && !dir.failure.ends_process() {
            report.offline.extend(dir.id);
        } else if view.is_some_and(|view| view.gives_up(dir, replicas)) {
            given_up.push(dir.id);
        } else {
            report.online.extend(dir.id);
        }
    }
    let Some(View { image, me, now, .. }) = view else { return report };
    report.wants_fence = report.online.is_empty() && !given_up.is_empty();
    for id in given_up.into_iter().flatten() {
        let is_registered = image.broker(*me).is_some_and(|broker| broker.has_online(Some(id)));
        if report.wants_fence && is_registered { &mut report.online } else { &mut report.offline }.push(id);
    }
    report.wants_fence |=
        dirs.metadata.stall.is_stalled(*now) && should_resign(image, *me, DiskReplicas::ALL);
    report
}

/// The task that watches one of several data directories.
struct Watcher<R: Runtime> {
    rt: R,
    me: BrokerId,
    timeout: Duration,
    dirs: Arc<LogDirs>,
    index: usize,
    dir: Arc<LogDir<R::Disk>>,
    image: Arc<Snapshot<ClusterImage>>,
}

/// Starts the task for the directory at `index`.
pub fn watch<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    dirs: Arc<LogDirs>,
    (index, dir): (usize, Arc<LogDir<R::Disk>>),
    image: Arc<Snapshot<ClusterImage>>,
) {
    let (me, timeout) = (settings.node_id, settings.log_dir_failure_timeout());
    rt.spawn_detached("dir-health", Watcher { rt: rt.clone(), me, timeout, dirs, index, dir, image }.run());
}

impl<R: Runtime> Watcher<R> {
    async fn run(self) {
        let pass_on_changes = async {
            loop {
                self.dir.space.changed().await;
                self.dirs.health_changed.notify_one();
            }
        };
        let why = tokio::select! { biased;
            why = self.dir.failure.wait() => why,
            () = pass_on_changes => return,
            () = self.probe() => return,
        };
        if !self.dir.failure.ends_process() {
            self.failed(why).await;
        }
    }

    /// Detects a stall while logs are being opened. Those take no records, so no other write is overdue.
    async fn probe(&self) {
        let (disk, path) = (&self.dir.disk, Path::new(PROBE_FILE));
        // Returns whether the file may remain.
        let remove =
            async || disk.remove_file(path).await.is_err_and(|it| it.kind != DiskErrorKind::NotFound);
        let (mut timer, mut was_opening) = (DeadlineTimer::new(&self.rt), false);
        // The last process may have ended before the file's removal was durable.
        let mut may_exist = true;
        loop {
            self.rt.sleep_until(self.rt.now() + CHECK_INTERVAL).await;
            let is_opening = !self.dir.unopened.is_empty();
            if std::mem::replace(&mut was_opening, is_opening) && is_opening {
                // The logs report an error themselves.
                let write = async {
                    let _ = disk.open(path, OpenMode::Truncate).await;
                    remove().await
                };
                may_exist = self.dir.stall.watch(&self.rt, &mut timer, write).await;
            } else if may_exist {
                may_exist = self.dir.stall.watch(&self.rt, &mut timer, remove()).await;
            }
        }
    }

    async fn failed(&self, why: OfflineReason) {
        let dir = &self.dirs.data[self.index].path;
        self.rt.report(Event::DirectoryFailed { directory: self.index, why });
        if self.dirs.online().next().is_none() {
            error!(dir, ?why, "the last log directory has failed; stopping");
            return self.end_process(why);
        }
        error!(
            dir,
            ?why,
            "a log directory has failed, and its replicas are offline. The broker continues with \
            the others: repair or replace the disk, and restart the node"
        );
        self.dirs.health_changed.notify_one();
        self.rt.sleep_until(self.rt.now() + self.timeout).await;
        if self.leads_there() {
            error!(
                dir,
                "the controller has not moved the leaderships of a failed log directory within \
                log.dir.failure.timeout.ms; stopping"
            );
            self.end_process(why);
        }
    }

    fn leads_there(&self) -> bool {
        let (image, placed) = (self.image.load(), self.dirs.placements.load());
        let leads = |key: &_| image.partition(*key).is_some_and(|it| it.leader == Some(self.me));
        image.partitions_in_sync_on(self.me).filter(leads).any(|key| placed.dir_of(key) == Some(self.index))
    }

    fn end_process(&self, why: OfflineReason) {
        if self.dirs.metadata.failure.fail(why) {
            self.rt.report(Event::Fenced(why));
        }
    }
}
