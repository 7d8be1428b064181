//! Starts the tasks that write to each log directory: checkpoints, the journal and the shards.

use super::directories::{Opened, data_dirs};
use crate::cluster::log_dirs::Disks;
use crate::support::fd_budget::FdBudget;
use formatter::StartError;
use model::config::BrokerSettings;
use runtime::{Disk, Runtime};
use shard::TailCache;
use shard::corruption::{CorruptionReceiver, CorruptionReporter};
use shard::file_records::FileRangeLimit;
use shard::handle::Shards;
use shard::messages::Message;
use shard::outbox::{AssignmentReceiver, AssignmentSender, ProposalReceiver, ProposalSender};
use shard::pauses::Pauses;
use shard::remote_reads::RemoteReads;
use shard::{INBOX_MAX, Shard, ShardHandles};
use std::sync::Arc;
use storage::fd_permits::FdPermits;
use storage::log_dir::LogDir;
use storage::log_dirs::{DataDir, DirHandles, LogDirs, absolute};
use storage::moved_by_hand;
use storage::set_aside::accepted_losses::AcceptedLosses;
use sync::Budget;
use tokio::sync::mpsc;

/// The log directories and their shards.
pub(super) struct StorageTasks<D: Disk> {
    pub dirs: Arc<LogDirs>,
    pub disks: Disks<D>,
    pub shards: Shards,
    pub pauses: Pauses,
    pub remote: Option<Arc<dyn RemoteReads>>,
}

/// What the shards of one directory send to the replication tasks, which start later.
pub(super) struct ShardOutputs {
    /// The directory's position in `log.dirs`.
    pub index: usize,
    pub assignments: AssignmentReceiver,
    pub proposals: ProposalReceiver,
    pub corruption: (CorruptionReporter, CorruptionReceiver),
}

impl<D: Disk> StorageTasks<D> {
    pub fn start<R: Runtime<Disk = D>>(
        rt: &R,
        settings: &BrokerSettings,
        opened: Vec<Opened<D>>,
        descriptors: &FdBudget,
        remote: Option<Arc<dyn RemoteReads>>,
    ) -> (StorageTasks<D>, Vec<ShardOutputs>) {
        let (dirs, disks) = start_dirs(rt, settings, opened, descriptors);
        let (pauses, file_ranges) = (Pauses::default(), FileRangeLimit::default());
        let (tail_cache, mut outputs) = (Arc::new(Budget::new(settings.tail_cache_bytes)), Vec::new());
        let start = |(index, dir): (usize, &Option<Arc<LogDir<D>>>)| {
            let (dir, (corruption, reports)) = (dir.as_ref()?, CorruptionReporter::new());
            let (assignment_sender, assignments) = AssignmentSender::new();
            let (proposal_sender, proposals) = ProposalSender::new();
            let handles = ShardHandles {
                assignments: assignment_sender,
                proposals: proposal_sender,
                file_ranges: file_ranges.clone(),
                open_files_max: descriptors.segment_files_per_shard(shard_count(settings)),
                corruption: corruption.clone(),
                pauses: pauses.clone(),
                has_other_dirs: disks.len() > 1,
                remote: remote.clone(),
            };
            outputs.push(ShardOutputs { index, assignments, proposals, corruption: (corruption, reports) });
            Some(
                (0..settings.shards).map(|_| start_shard(rt, settings, dir, &handles, &tail_cache)).collect(),
            )
        };
        let shards = Shards::of_dirs(disks.iter().enumerate().map(start).collect(), dirs.placements.clone());
        (StorageTasks { dirs: Arc::new(dirs), disks, shards, pauses, remote }, outputs)
    }

    /// Completes the moves that an operator has made by hand. No log may have been opened yet.
    pub async fn complete_moves(&self) -> Result<(), StartError> {
        if !self.dirs.are_several() {
            return Ok(());
        }
        let all = self.dirs.data.iter().zip(&self.disks);
        let opened = Vec::from_iter(all.filter_map(|(dir, disk)| Some((&*dir.path, &**disk.as_ref()?))));
        moved_by_hand::complete(&opened).await.map_err(StartError::Identity)
    }
}

/// The number of shards of all directories.
pub(super) fn shard_count(settings: &BrokerSettings) -> u32 {
    settings.shards.saturating_mul(data_dirs(settings) as u32)
}

fn start_dirs<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    opened: Vec<Opened<R::Disk>>,
    descriptors: &FdBudget,
) -> (LogDirs, Disks<R::Disk>) {
    let (losses, count) = (AcceptedLosses::new(settings.node_id), data_dirs(settings));
    let (mut data, mut disks, mut metadata) = (Vec::new(), Vec::new(), None);
    for (index, (path, opened)) in opened.into_iter().enumerate() {
        let started = opened.map(|opened| {
            let (id, boot) = (opened.directory.meta().and_then(|it| it.directory), rt.boot(&opened.disk));
            // Each directory has its own share, which a hung one keeps.
            let permits = FdPermits::new(descriptors.transient_max / count as u64);
            let mut settings = settings.clone();
            settings.journal_bytes = if index < count { opened.space.journal_bytes() } else { 0 };
            let dir = LogDir::start(rt, &settings, index, opened, permits, losses.clone());
            (DirHandles::new(&dir, id, boot), Arc::new(dir))
        });
        let (handles, dir) = started.unzip();
        if path == settings.metadata_dir() {
            metadata = metadata.or(handles.clone());
        }
        if index < count {
            data.push(DataDir { path: absolute(&path), opened: handles });
            disks.push(dir);
        }
    }
    (LogDirs::new(data, metadata.expect("a node does not start without it")), disks)
}

fn start_shard<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    dir: &Arc<LogDir<R::Disk>>,
    handles: &ShardHandles,
    tail_cache: &Arc<Budget>,
) -> mpsc::Sender<Message> {
    let (sender, inbox) = mpsc::channel(INBOX_MAX);
    let (own, settings, dir, handles, budget) =
        (rt.clone(), settings.clone(), dir.clone(), handles.clone(), tail_cache.clone());
    let new = move || {
        Shard::new(own.clone(), &settings, TailCache::new(budget.clone()), dir.clone(), handles.clone())
    };
    let mut next = Some((new(), inbox));
    let run = async move {
        while let Some((shard, inbox)) = next {
            next = shard.run(inbox).await.map(|inbox| (new(), inbox));
        }
    };
    rt.spawn_detached("shard", rt.inline(run));
    sender
}
