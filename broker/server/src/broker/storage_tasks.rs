//! Opens the log directory, and starts the tasks that write to it: checkpoints, the journal and the shards.

use crate::cluster::broker_lifecycle::PreviousRun;
use crate::error::StartError;
use crate::shard::corruption::{CorruptionReceiver, CorruptionReporter};
use crate::shard::fetch::tail_cache::TailCache;
use crate::shard::handle::Shards;
use crate::shard::outbox::{AssignmentReceiver, AssignmentSender, ProposalReceiver, ProposalSender};
use crate::shard::produce::pauses::Pauses;
use crate::shard::{INBOX_MAX, Shard, ShardHandles};
use crate::storage::checkpoints::Checkpoints;
use crate::storage::dir_deletion::DirDeleter;
use crate::storage::dir_failure::LogDirFailure;
use crate::storage::disk_space::DiskSpaceMonitor;
use crate::storage::disk_stall::{DiskStall, StallWatch};
use crate::storage::format::identify;
use crate::storage::journal::{DiskHealth, Journal};
use crate::storage::set_aside::{SetAside, SetAsideHandles};
use crate::storage::unopened_logs::UnopenedLogs;
use crate::support::fd_budget::FdBudget;
use crate::support::fd_permits::FdPermits;
use crate::support::file_records::FileRangeLimit;
use log::{Directory, MetaProperties, Predecessor};
use model::Uuid;
use model::config::BrokerSettings;
use model::time::Duration;
use runtime::{Disk, DiskError, Runtime};
use std::sync::Arc;
use sync::Budget;
use tokio::sync::mpsc;
use tracing::warn;

/// This run of the node on its log directory.
pub(super) struct Incarnation {
    pub id: Uuid,
    pub meta: MetaProperties,
    /// The kernel's boot ID.
    pub boot: Option<String>,
    /// Empty on a node that is only a controller.
    pub previous: PreviousRun,
}

/// The open log directory, before a task owns it.
pub(super) struct OpenDirectory<D: Disk> {
    directory: Directory<D>,
    dir_failure: LogDirFailure,
    space: DiskSpaceMonitor,
}

/// Opens the log directory, formats it if necessary, starts to monitor its space, and records that a new
/// incarnation has begun.
pub(super) async fn open_directory<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
) -> Result<(OpenDirectory<R::Disk>, Incarnation), StartError> {
    let mut directory = Directory::open(rt.disk().clone()).await.map_err(StartError::Directory)?;
    let meta = identify(rt, &mut directory, settings).await?;
    let dir_failure = LogDirFailure::new();
    let space = DiskSpaceMonitor::start(rt, settings, &dir_failure).await;
    let (id, boot) = (Uuid::from_random_bits(rt.draw(), rt.draw()), rt.boot());
    if directory.has_stale_shutdown() {
        warn!(
            "ignoring .kafka_cleanshutdown, because the directory has changed since it was written; \
             recovering all logs, and keeping any journal as *.journal-corrupt"
        );
    }
    let failed = |error: DiskError| StartError::Directory(error.into());
    let mut previous = PreviousRun::default();
    if settings.roles.broker {
        previous.registrations = directory.record_start(id).await.map_err(failed)?;
        previous.incomplete = directory.incomplete_replicas().await.map_err(failed)?;
        previous.was_killed = matches!(
            directory.predecessor(boot.as_deref()),
            Some(Predecessor::Killed { incarnation, .. }) if previous.registrations.unclean == Some(incarnation)
        );
    }
    directory.begin(boot.as_deref(), id).await.map_err(failed)?;
    Ok((OpenDirectory { directory, dir_failure, space }, Incarnation { id, meta, boot, previous }))
}

/// The handles of the tasks that write to the log directory, and its health.
pub(super) struct StorageTasks {
    pub shards: Shards,
    pub checkpoints: Checkpoints,
    pub journal: Journal,
    pub dir_failure: LogDirFailure,
    pub dir_deleter: DirDeleter,
    pub set_aside: SetAside,
    pub space: DiskSpaceMonitor,
    pub stall: DiskStall,
    pub unopened: UnopenedLogs,
    pub corruption: CorruptionReporter,
    pub pauses: Pauses,
}

/// What the shards send to the replication tasks, which start later.
pub(super) struct ShardOutputs {
    pub assignments: AssignmentReceiver,
    pub proposals: ProposalReceiver,
    pub corruption: CorruptionReceiver,
}

impl StorageTasks {
    pub fn start<R: Runtime>(
        rt: &R,
        settings: &BrokerSettings,
        OpenDirectory { directory, dir_failure, space }: OpenDirectory<R::Disk>,
        descriptors: &FdBudget,
    ) -> (StorageTasks, ShardOutputs) {
        let every = Duration::from_millis(settings.replication.high_watermark_every_ms);
        let first_journal_file = directory.journal().next_number();
        let checkpoints = Checkpoints::start(rt, directory, dir_failure.clone(), every);

        let (stall, unopened) = (DiskStall::default(), UnopenedLogs::default());
        // An fsync is overdue when it takes longer than an in-sync follower may lag.
        let stall_watch =
            StallWatch::new(stall.clone(), Duration::from_millis(settings.replication.lag_ms_max));
        let health =
            DiskHealth { failure: dir_failure.clone(), space: space.clone(), stall: stall_watch.clone() };
        let mut limited = settings.clone();
        limited.journal_bytes = space.journal_bytes();
        let journal = Journal::start(rt, first_journal_file, &limited, health);

        let (dir_deleter, fd_permits) =
            (DirDeleter::start(rt, dir_failure.clone()), FdPermits::new(descriptors.transient_max));
        let for_set_aside = SetAsideHandles {
            dir_failure: dir_failure.clone(),
            space: space.clone(),
            dir_deleter: dir_deleter.clone(),
            fd_permits: fd_permits.clone(),
        };
        let set_aside = SetAside::start(rt, settings, for_set_aside);

        let (assignment_sender, assignments) = AssignmentSender::new();
        let (proposal_sender, proposals) = ProposalSender::new();
        let (corruption, corruption_reports) = CorruptionReporter::new();
        let pauses = Pauses::default();
        let handles = ShardHandles {
            assignments: assignment_sender,
            proposals: proposal_sender,
            space: space.clone(),
            stall: stall_watch,
            unopened: unopened.clone(),
            journal: journal.clone(),
            file_ranges: FileRangeLimit::default(),
            open_files_max: descriptors.segment_files_per_shard(settings.shards),
            fd_permits,
            set_aside: set_aside.clone(),
            corruption: corruption.clone(),
            pauses: pauses.clone(),
        };
        let shards = start_shards(rt, settings, &checkpoints, &dir_failure, &handles);
        let tasks = StorageTasks {
            shards,
            checkpoints,
            journal,
            dir_failure,
            dir_deleter,
            set_aside,
            space,
            stall,
            unopened,
            corruption,
            pauses,
        };
        (tasks, ShardOutputs { assignments, proposals, corruption: corruption_reports })
    }
}

fn start_shards<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    checkpoints: &Checkpoints,
    dir_failure: &LogDirFailure,
    handles: &ShardHandles,
) -> Shards {
    let budget = Arc::new(Budget::new(settings.tail_cache_bytes));
    let start = |_| {
        let (sender, inbox) = mpsc::channel(INBOX_MAX);
        let tail = TailCache::new(budget.clone());
        let shard =
            Shard::new(rt.clone(), settings, tail, checkpoints.clone(), dir_failure.clone(), handles.clone());
        rt.spawn_detached("shard", shard.run(inbox));
        sender
    };
    Shards::new((0..settings.shards).map(start).collect())
}
