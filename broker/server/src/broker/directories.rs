//! Opens the log directories, and records in each that a new incarnation has begun.
//!
//! An error in the metadata directory ends the start. Any other directory stays offline instead.

use crate::cluster::broker_lifecycle::PreviousRun;
use formatter::dir_survey::{DirState, Surveyed, within_timeout};
use formatter::{StartError, format_new_node, identify};
use log::{Directory, IncompleteReplicas, MetaProperties, Predecessor, Registrations};
use model::Uuid;
use model::config::BrokerSettings;
use runtime::{Disk, DiskError, Event, OfflineReason, Runtime};
use std::path::{Path, PathBuf};
use storage::dir_failure::LogDirFailure;
use storage::disk_space::DiskSpaceMonitor;
use storage::log_dir::OpenDirectory;
use storage::log_dirs::absolute;
use tracing::{error, warn};

/// This run of the node on its log directories.
pub(super) struct Incarnation {
    pub id: Uuid,
    /// The identity of the metadata directory.
    pub meta: MetaProperties,
    /// Empty on a node that is only a controller.
    pub previous: PreviousRun,
}

/// One of `BrokerSettings::directories`; `None` if it is offline.
pub(super) type Opened<D> = (PathBuf, Option<OpenDirectory<D>>);

/// What one directory knows about earlier processes.
#[derive(Default)]
struct History {
    registrations: Registrations,
    incomplete: Option<IncompleteReplicas>,
    was_killed: bool,
}

/// The number of directories that hold replicas. They come first.
pub(super) fn data_dirs(settings: &BrokerSettings) -> usize {
    if settings.roles.broker { settings.log_dirs.len() } else { 1 }
}

/// Opens all directories, formats them at a node's first start, and starts to monitor their space.
pub(super) async fn open_all<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    mut others: Vec<Surveyed<R::Disk>>,
) -> Result<(Vec<Opened<R::Disk>>, Incarnation), StartError> {
    let mut directory = Directory::open(rt.disk().clone()).await.map_err(StartError::Directory)?;
    let meta = match directory.meta() {
        Some(_) => identify(rt, &mut directory, settings).await?,
        None => identify(rt, &mut directory, &format_new_node(rt, settings, &mut others).await?).await?,
    };
    let mut own = monitor(
        rt,
        settings,
        (rt.disk().clone(), settings.metadata_dir()),
        directory,
        LogDirFailure::new(true),
    )
    .await;
    let id = Uuid::from_random_bits(rt.draw(), rt.draw());
    let history = begin(rt, settings, &mut own, id).await.map_err(|it| StartError::Directory(it.into()))?;

    let (mut own, mut others) = (Some((own, history)), others.into_iter());
    let (mut all, mut previous) = (Vec::new(), PreviousRun { was_killed: true, ..PreviousRun::default() });
    for (index, path) in settings.directories().into_iter().enumerate() {
        let opened = match path == settings.metadata_dir() {
            true => own.take(),
            false => open_other(rt, settings, others.next().expect("it was surveyed"), index, id).await,
        };
        let (opened, history) = opened.unzip();
        if index < data_dirs(settings) {
            previous.was_killed &= history.as_ref().is_some_and(|it| it.was_killed);
            let (registrations, incomplete) = history.map(|it| (it.registrations, it.incomplete)).unzip();
            previous.registrations.push(registrations);
            previous.incomplete.extend(incomplete.flatten().map(|replicas| (index, replicas)));
        }
        all.push((path, opened));
    }
    if previous.registrations.iter().all(Option::is_none) {
        let why = "no directory of log.dirs can be used; the log has the reason for each";
        return Err(StartError::Identity(why.to_owned()));
    }
    Ok((all, Incarnation { id, meta, previous }))
}

async fn open_other<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    Surveyed { path, state, .. }: Surveyed<R::Disk>,
    index: usize,
    incarnation: Uuid,
) -> Option<(OpenDirectory<R::Disk>, History)> {
    let failure = LogDirFailure::new(false);
    let open = async {
        let disk = match state {
            DirState::Formatted(disk, _) => disk,
            DirState::Failed(why) => return Err(why),
            DirState::InUse => unreachable!("the startup checks reject it"),
            DirState::Unformatted => return Err(UNFORMATTED.to_owned()),
        };
        let directory = Directory::open(disk.clone()).await.map_err(|error| error.to_string())?;
        let mut opened = monitor(rt, settings, (disk, &path), directory, failure.clone()).await;
        let history = begin(rt, settings, &mut opened, incarnation).await.map_err(|it| it.to_string())?;
        Ok((opened, history))
    };
    let opened = within_timeout(rt, settings, Box::pin(open)).await;
    let offline = |why: &String| {
        error!(dir = %path.display(), "starting without a log directory, whose replicas stay offline: {why}");
        // This stops the monitor's writes.
        failure.fail(OfflineReason::SyncFailed);
        rt.report(Event::DirectoryFailed { directory: index, why: OfflineReason::Unreadable });
    };
    opened.inspect_err(offline).ok()
}

const UNFORMATTED: &str = "it is missing or not formatted. Mount its disk and restart the node. If the disk \
     is new, stop the node and run `tidemark format --ignore-formatted`";

async fn monitor<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    (disk, path): (R::Disk, &Path),
    directory: Directory<R::Disk>,
    failure: LogDirFailure,
) -> OpenDirectory<R::Disk> {
    let space = DiskSpaceMonitor::start(rt, (&disk, absolute(path)), settings, &failure).await;
    OpenDirectory { disk, directory, failure, space }
}

/// Records that `incarnation` has begun.
async fn begin<R: Runtime<Disk = D>, D: Disk>(
    rt: &R,
    settings: &BrokerSettings,
    OpenDirectory { disk, directory, .. }: &mut OpenDirectory<D>,
    incarnation: Uuid,
) -> Result<History, DiskError> {
    let (boot, mut history) = (rt.boot(disk), History::default());
    if directory.has_stale_shutdown() {
        warn!(
            "ignoring .kafka_cleanshutdown, because the directory has changed since it was written; \
             recovering all logs, and keeping any journal as *.journal-corrupt"
        );
    }
    if settings.roles.broker {
        history.registrations = directory.record_start(incarnation).await?;
        history.incomplete = directory.incomplete_replicas().await?;
        history.was_killed = matches!(
            directory.predecessor(boot.as_deref()),
            Some(Predecessor::Killed { incarnation, .. }) if history.registrations.unclean == Some(incarnation)
        );
    }
    directory.begin(boot.as_deref(), incarnation).await?;
    Ok(history)
}
