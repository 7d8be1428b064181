//! Opens the log directory, and starts the tasks that write to it: checkpoints, the journal and the shards.

use crate::cluster::broker_lifecycle::PreviousRun;
use crate::error::StartError;
use crate::shard::corruption::{CorruptionReceiver, CorruptionReporter};
use crate::shard::fetch::tail_cache::TailCache;
use crate::shard::handle::Shards;
use crate::shard::outbox::{AssignmentReceiver, AssignmentSender, ProposalReceiver, ProposalSender};
use crate::shard::produce::pauses::Pauses;
use crate::shard::{INBOX_MAX, Shard, ShardHandles};
use crate::storage::dir_failure::LogDirFailure;
use crate::storage::disk_space::DiskSpaceMonitor;
use crate::storage::format::identify;
use crate::storage::log_dir::{LogDir, OpenDirectory};
use crate::support::fd_budget::FdBudget;
use crate::support::fd_permits::FdPermits;
use crate::support::file_records::FileRangeLimit;
use log::{Directory, MetaProperties, Predecessor};
use model::Uuid;
use model::config::BrokerSettings;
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

/// Opens the log directory, formats it if necessary, starts to monitor its space, and records that a new
/// incarnation has begun.
pub(super) async fn open_directory<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
) -> Result<(OpenDirectory<R::Disk>, Incarnation), StartError> {
    let disk = rt.disk().clone();
    let mut directory = Directory::open(disk.clone()).await.map_err(StartError::Directory)?;
    let meta = identify(rt, &mut directory, settings).await?;
    let dir_failure = LogDirFailure::new();
    let space = DiskSpaceMonitor::start(rt, &disk, settings, &dir_failure).await;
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
    Ok((
        OpenDirectory { disk, directory, failure: dir_failure, space },
        Incarnation { id, meta, boot, previous },
    ))
}

/// The log directory and its shards.
pub(super) struct StorageTasks<D: Disk> {
    pub dir: Arc<LogDir<D>>,
    pub shards: Shards,
    pub corruption: CorruptionReporter,
    pub pauses: Pauses,
}

/// What the shards send to the replication tasks, which start later.
pub(super) struct ShardOutputs {
    pub assignments: AssignmentReceiver,
    pub proposals: ProposalReceiver,
    pub corruption: CorruptionReceiver,
}

impl<D: Disk> StorageTasks<D> {
    pub fn start<R: Runtime<Disk = D>>(
        rt: &R,
        settings: &BrokerSettings,
        directory: OpenDirectory<D>,
        descriptors: &FdBudget,
    ) -> (StorageTasks<D>, ShardOutputs) {
        let dir = Arc::new(LogDir::start(rt, settings, directory, FdPermits::new(descriptors.transient_max)));
        let (assignment_sender, assignments) = AssignmentSender::new();
        let (proposal_sender, proposals) = ProposalSender::new();
        let (corruption, corruption_reports) = CorruptionReporter::new();
        let pauses = Pauses::default();
        let handles = ShardHandles {
            assignments: assignment_sender,
            proposals: proposal_sender,
            file_ranges: FileRangeLimit::default(),
            open_files_max: descriptors.segment_files_per_shard(settings.shards),
            corruption: corruption.clone(),
            pauses: pauses.clone(),
        };
        let shards = start_shards(rt, settings, &dir, &handles);
        let tasks = StorageTasks { dir, shards, corruption, pauses };
        (tasks, ShardOutputs { assignments, proposals, corruption: corruption_reports })
    }
}

fn start_shards<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    dir: &Arc<LogDir<R::Disk>>,
    handles: &ShardHandles,
) -> Shards {
    let budget = Arc::new(Budget::new(settings.tail_cache_bytes));
    let start = |_| {
        let (sender, inbox) = mpsc::channel(INBOX_MAX);
        let tail = TailCache::new(budget.clone());
        let shard = Shard::new(rt.clone(), settings, tail, dir.clone(), handles.clone());
        rt.spawn_detached("shard", shard.run(inbox));
        sender
    };
    Shards::new((0..settings.shards).map(start).collect())
}
