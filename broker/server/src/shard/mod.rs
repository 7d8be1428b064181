//! A shard: the task that owns a subset of the partitions and performs all operations on them, one message at
//! a time.
//!
//! The inbox is drained in batches. Consecutive produce requests become one write per partition. Other tasks
//! make the appends durable, through the journal or a group commit, while appends continue. Writes and fsyncs
//! therefore grow with the load.
//!
//! ```text
//! inbox ─▶ produce requests ─▶ write, or write buffer ─▶ tail cache ─▶ offsets advance ─▶ responses
//!                                 └▶ journal or group commit ─▶ offsets advance ─▶ responses
//! ```
//!
//! Other tasks open the logs. A partition that is not open yet gets the same error as one on another broker,
//! and its clients retry.
//!
//! A full disk fails only the append. Any other failed write, and every failed fsync, fails the log
//! directory: the shard then returns KAFKA_STORAGE_ERROR, the process stops, and the next start runs
//! recovery.

pub(crate) mod cleanup;
pub(crate) mod corruption;
pub(crate) mod delayed_operations;
pub(crate) mod error_codes;
pub(crate) mod fetch;
pub(crate) mod flush;
pub(crate) mod handle;
mod inbox;
pub mod messages;
mod open_files;
pub(crate) mod outbox;
mod partition;
mod pending_appends;
pub(crate) mod produce;
pub(crate) mod purgatory;
pub(crate) mod replica;
pub(crate) mod scrub;

pub use inbox::INBOX_MAX;
pub use produce::placement::produce_rules;

use crate::storage::checkpoints::{Checkpoints, LogOffsets};
use crate::storage::dir_failure::LogDirFailure;
use crate::storage::disk_full::DiskFullReporter;
use crate::storage::disk_space::DiskSpaceMonitor;
use crate::storage::disk_stall::StallWatch;
use crate::storage::journal::Journal;
use crate::storage::set_aside::SetAside;
use crate::storage::unopened_logs::UnopenedLogs;
use crate::support::deadline_timer::DeadlineTimer;
use crate::support::fd_permits::FdPermits;
use crate::support::file_records::FileRangeLimit;
use cleanup::compaction::CompactionState;
use cleanup::delete_records::DelayedDeleteRecords;
use cleanup::log_start::LogStartAdvancer;
use cleanup::retention::RetentionChecker;
use corruption::CorruptionReporter;
use fetch::messages::Wake;
use fetch::tail_cache::TailCache;
use flush::background_writes::BackgroundWrites;
use flush::group_commit::{GroupCommit, SyncOutcome};
use flush::high_watermarks::HighWatermarkSchedule;
use flush::journal_commit::JournalCommit;
use flush::load::Load;
use flush::recovery_points::PendingRecoveryPoints;
use flush::scheduled::FlushSchedule;
use flush::snapshots::SnapshotSchedule;
use inbox::Inbox;
use messages::Message;
use model::config::{BrokerSettings, ReplicationSettings};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, DurableEnd, Instant, PartitionKey};
use open_files::OpenFiles;
use outbox::{AssignmentSender, ProposalSender};
use partition::{Partition, SyncProgress};
use produce::delayed_produce::DelayedProduce;
use produce::handover::Handovers;
use produce::pauses::Pauses;
use produce::producer_expiry::ProducerExpiry;
use protocol::ErrorCode;
use purgatory::Purgatory;
use replica::corrupt_logs::CorruptLogs;
use replica::divergent_records::DivergentCopies;
use replica::open_queue::OpenQueue;
use replica::roles::PendingRemovals;
use runtime::internal::Event;
use runtime::{Disk, OfflineReason, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::mpsc;
use tracing::{error, warn};

/// Capacity of a shard's purgatory. A further request completes at once, as if it had timed out.
const DELAYED_MAX: usize = 100_000;
/// Minimum purgatory size at which abandoned fetches are purged.
const SWEEP_MIN: usize = 1024;
/// Interval between checks for followers that lag or have stalled while joining the ISR.
const TICK_EVERY: Duration = Duration::from_millis(500);

/// A shard's state.
pub struct Shard<R: Runtime> {
    rt: R,
    me: BrokerId,
    settings: ReplicationSettings,
    /// The brokers eligible for an ISR and their epochs, from the latest image.
    brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>,
    /// Boxed, because a map allocates up to twice as many slots as it has entries, and a partition takes over
    /// a kilobyte.
    partitions: BTreeMap<PartitionKey, Box<Partition<R::Disk>>>,
    tail: TailCache,
    purgatory: Purgatory<DelayedRequest>,
    /// Purgatory size at which abandoned fetches are next purged.
    sweep_at: usize,
    group_commit: GroupCommit<R>,
    journal: JournalCommit,
    background_writes: BackgroundWrites<R>,
    load: Load,
    open_files: OpenFiles,
    flushes: FlushSchedule,
    log_starts: LogStartAdvancer<R>,
    retention: RetentionChecker<R>,
    cleaning: CompactionState<R::Disk>,
    /// The latest deadline of a delayed DeleteRecords request; `None` if there is none.
    deleting_until: Option<Instant>,
    open_queue: OpenQueue<R>,
    pending_removals: PendingRemovals,
    /// Logs known to be corrupt, including those that could not be opened.
    corrupt: CorruptLogs,
    divergent: DivergentCopies,
    checkpoints: Checkpoints,
    dir_failure: LogDirFailure,
    others: ShardHandles,
    /// Time of the next check for lagging followers.
    next_tick: Instant,
    /// The partitions to check then; all others are idle. Size limit: the shard's partitions.
    needs_tick: BTreeSet<PartitionKey>,
    handovers: Handovers,
    producer_expiry: ProducerExpiry,
    high_watermark_schedule: HighWatermarkSchedule,
    recovery_points: PendingRecoveryPoints,
    snapshots: SnapshotSchedule,
    full: DiskFullReporter,
}

/// Handles to the tasks that a shard reports to.
#[derive(Clone)]
pub struct ShardHandles {
    /// Assignments for the replica fetchers.
    pub assignments: AssignmentSender,
    /// ISR changes for the controller.
    pub proposals: ProposalSender,
    /// Reports of a full disk.
    pub space: DiskSpaceMonitor,
    /// Reports of a stalled disk.
    pub stall: StallWatch,
    /// The replicas without an open log.
    pub unopened: UnopenedLogs,
    /// The write-ahead journal.
    pub journal: Journal,
    /// The number of segment files that each shard may keep open.
    pub open_files_max: usize,
    /// The limit on the descriptors of opens, closes, rolls and group commits.
    pub fd_permits: FdPermits,
    /// The limit on records that responses send from files.
    pub file_ranges: FileRangeLimit,
    /// Reports of corrupt logs.
    pub corruption: CorruptionReporter,
    /// Keeps the records that followers truncate.
    pub set_aside: SetAside,
    /// Pauses of this process.
    pub pauses: Pauses,
}

/// A request in the shard's purgatory.
enum DelayedRequest {
    Produce(DelayedProduce),
    Fetch(mpsc::Sender<Wake>),
    Delete(DelayedDeleteRecords),
}

impl<R: Runtime> Shard<R> {
    /// A shard without partitions.
    pub fn new(
        rt: R,
        settings: &BrokerSettings,
        tail: TailCache,
        checkpoints: Checkpoints,
        dir_failure: LogDirFailure,
        others: ShardHandles,
    ) -> Shard<R> {
        let next_tick = rt.now() + TICK_EVERY;
        let producer_expiry = ProducerExpiry::new(rt.now(), settings.producers);
        let every = Duration::from_millis(settings.replication.high_watermark_every_ms);
        let high_watermark_schedule = HighWatermarkSchedule::new(rt.now(), every);
        let recovery_points = PendingRecoveryPoints::new(rt.now(), settings.recovery_point_bytes);
        let snapshots = SnapshotSchedule::new(rt.now(), settings.recovery_point_bytes);
        let retention = RetentionChecker::new(rt.now(), settings, checkpoints.retention_clock());
        let group_commit = GroupCommit::new(&rt, others.stall.clone(), others.fd_permits.clone());
        let journal = JournalCommit::new(others.journal.clone(), settings.shards, rt.now());
        let background_writes = BackgroundWrites::new(&rt, settings.write_buffer(), settings.shards);
        let load = Load::new(settings.write_buffer().rate_min, settings.shards, rt.now());
        Shard {
            rt,
            me: settings.node_id,
            settings: settings.replication,
            brokers: Arc::default(),
            partitions: BTreeMap::new(),
            tail,
            purgatory: Purgatory::new(DELAYED_MAX),
            sweep_at: SWEEP_MIN,
            group_commit,
            journal,
            background_writes,
            load,
            open_files: OpenFiles::new(others.open_files_max),
            flushes: FlushSchedule::default(),
            log_starts: LogStartAdvancer::new(),
            retention,
            cleaning: CompactionState::new(),
            deleting_until: None,
            open_queue: OpenQueue::new(others.fd_permits.clone()),
            pending_removals: PendingRemovals::new(),
            corrupt: CorruptLogs::new(),
            divergent: DivergentCopies::new(),
            checkpoints,
            dir_failure,
            full: DiskFullReporter::with_monitor(others.space.clone()),
            others,
            next_tick,
            needs_tick: BTreeSet::new(),
            handovers: Handovers::default(),
            producer_expiry,
            high_watermark_schedule,
            recovery_points,
            snapshots,
        }
    }

    /// Serves the inbox until a `Stop` message, or until all senders are dropped.
    pub async fn run(mut self, inbox: mpsc::Receiver<Message>) {
        let rt = self.rt.clone();
        let mut inbox = Inbox::new(&rt, inbox);
        let mut timer = DeadlineTimer::new(&rt);
        let (stall, mut stall_timer) = (self.others.stall.clone(), DeadlineTimer::new(&rt));
        loop {
            let deadline = self.due();
            // Messages wait while any outcome is ready. They cause outcomes, which would otherwise pile up.
            let mut message_count = 0;
            tokio::select! { biased;
                outcome = self.journal.next() => outcome.into_iter().for_each(|outcome| self.journaled(outcome)),
                outcome = self.group_commit.done(), if self.group_commit.is_running() => self.synced(outcome),
                outcome = self.background_writes.done(), if self.background_writes.is_running() => self.background_writes_done(outcome),
                outcome = self.log_starts.done(), if self.log_starts.is_running() => self.log_start_job_done(outcome),
                outcome = self.open_queue.done(), if self.open_queue.in_progress() => {
                    let key = outcome.key;
                    self.opened(outcome);
                    self.schedule_snapshot(key);
                }
                results = self.divergent.next(), if self.divergent.has_requests() => self.copies_finished(results),
                found = self.retention.done(), if self.retention.is_running() => self.apply_retention_results(found),
                request = self.cleaning.next_request(), if self.cleaning.is_running() => self.handle_compaction_request(request),
                is_open = inbox.receive() => {
                    if !is_open {
                        return;
                    }
                    message_count = inbox.received.len();
                }
                () = timer.until(deadline) => {}
            }
            // A segment roll or a truncation fsyncs in this task, and blocks all of its partitions meanwhile.
            let applied = self.apply_messages(&mut inbox, message_count);
            if let Some(stopped) = stall.watch(&rt, &mut stall_timer, applied).await {
                let _ = stopped.send(self.stop().await);
                return;
            }
            // The following steps take negligible time, so one clock reading serves them all.
            let now = rt.now();
            self.start_retention_checks(now);
            self.start_log_start_job(now);
            self.start_sync(now);
            self.start_background_writes(now);
            self.start_openings(now);
            self.complete_removals();
            self.expire(now);
            self.tick(now);
            self.release_held_requests(&mut inbox);
            self.expire_producers(now);
            self.checkpoint_high_watermarks_if_due(now);
            self.report_recovery_points(now);
        }
    }

    /// Handles about `left` received messages up to the first `Stop`, and returns that one's reply channel.
    /// Messages that arrive during a write may be left for the next call.
    async fn apply_messages(
        &mut self,
        inbox: &mut Inbox<'_, R>,
        mut left: usize,
    ) -> Option<tokio::sync::oneshot::Sender<bool>> {
        while left > 0
            && let Some(message) = inbox.received.pop_front()
        {
            left -= 1;
            match message {
                Message::Produce(produce) => {
                    let run = inbox.take_run(produce);
                    left = left.saturating_sub(run.len() - 1);
                    let run = self.hold_for_handovers(run);
                    if !run.is_empty() {
                        self.produce(inbox, run).await;
                    }
                }
                Message::Stop(stopped) => return Some(stopped),
                Message::ReplicatedData(replicated) => self.apply_replicated(inbox, replicated).await,
                Message::RemoveReplica(removal) => {
                    // The log may be opened again, as a corrupt one is.
                    if !self.write_buffer(removal.partition).await {
                        warn!(partition = %removal.partition, "removing a replica whose last records could not be written");
                    }
                    self.remove_replica(removal);
                }
                other => self.serve(other),
            }
        }
        self.roll_expired().await;
        self.prepare_snapshots().await;
        None
    }

    /// The earliest deadline of the shard's timed work.
    fn due(&self) -> Instant {
        let waiting = [self.purgatory.next_deadline(), self.open_queue.next_try(), self.tick_due()];
        let kept = [self.tail.due(), self.recovery_points.due(), self.handovers.due()];
        let log_starts = self
            .log_starts
            .due()
            .into_iter()
            .chain(self.flushes.due())
            .chain(self.journal.due())
            .chain(self.group_commit.due())
            .chain(self.snapshots_due())
            .chain(self.background_writes.due())
            .filter(|_| !self.dir_failure.has_failed());
        let always =
            self.producer_expiry.due().min(self.high_watermark_schedule.due()).min(self.retention.due());
        waiting.into_iter().chain(kept).flatten().chain(log_starts).fold(always, Instant::min)
    }

    fn serve(&mut self, message: Message) {
        match message {
            Message::StartVerification(start) => self.start_verification(start),
            Message::Fetch(fetch) => self.fetch(fetch),
            Message::DelayFetch(fetch_delay) => self.delay_fetch(fetch_delay),
            Message::ListOffsets(list) => self.list_offsets(list),
            Message::DeleteRecords(delete) => self.delete_records(delete),
            Message::DescribeProducers(describe) => self.describe_producers(describe),
            Message::GetLogStats(reply) => {
                // The caller may have stopped waiting.
                let _ = reply.send(self.partitions.values().map(|partition| partition.stats()).collect());
            }
            Message::DescribeReplica(key, reply) => {
                let _ = reply.send(self.partitions.get(&key).map(|partition| partition.describe_replica()));
            }
            Message::Scrub(request) => self.scrub(*request),
            Message::ListDirtyLogs(reply) => drop(reply.send(self.dirty())),
            Message::Clean { partition, up_to, all_in_sync_at, settings, rate, reply } => {
                let _ = reply.send(self.clean(partition, up_to, all_in_sync_at, *settings, rate));
            }
            Message::AssignReplica(assignment) => self.assign_replica(*assignment),
            Message::CheckCorrupt(key, reply) => drop(reply.send(self.is_open_and_corrupt(key))),
            Message::ListCorrupt { found, reply } => {
                found.into_iter().for_each(|(key, damage)| self.found_corruption(key, damage));
                let _ = reply.send(self.list_corrupt());
            }
            Message::Repair(key) => self.repair_as_follower(key),
            Message::IsrChangeResult(altered) => self.handle_alter_partition_result(&altered),
            Message::BeginHandovers(begin) => self.begin_handovers(begin),
            Message::BeginShutdown => self.handovers.begin_shutdown(self.rt.now()),
            Message::Brokers(brokers) => self.set_eligible_brokers(brokers),
            Message::UpdateFetchers => self.update_fetchers(),
            Message::Configure(partition, config) => self.configure(partition, *config),
            Message::SetProducerExpiration(ms) => self.producer_expiry.set_expiration(ms),
            Message::Produce(_)
            | Message::ReplicatedData(_)
            | Message::RemoveReplica(_)
            | Message::Stop(_) => {
                unreachable!("the loop serves these itself")
            }
        }
    }

    /// Starts opening the logs that are due.
    fn start_openings(&mut self, now: Instant) {
        if self.dir_failure.has_failed() {
            self.open_queue.fail_queued(ErrorCode::KafkaStorageError);
        } else {
            self.open_queue.start(&self.rt, &self.checkpoints, &self.corrupt, &self.others.space, now);
        }
    }

    /// Sends new appends to the journal, and starts a group commit if one is needed and none is running.
    fn start_sync(&mut self, now: Instant) {
        if !self.dir_failure.has_failed() {
            self.flush(now);
            self.start_journal_commit(now);
            self.group_commit.start(&mut self.partitions, now);
        }
    }

    fn synced(&mut self, outcome: SyncOutcome) {
        let done = match outcome {
            Ok(done) => done,
            Err(error) => {
                error!(%error, "fsync failed: data written since the last fsync may be lost");
                for partition in self.partitions.values_mut() {
                    partition.log.fail_sync(&error);
                }
                self.fail_dir(OfflineReason::SyncFailed);
                return;
            }
        };
        let now = self.rt.now();
        for (key, done) in done {
            // The partition may have been removed meanwhile.
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            let (before, no_space) = (partition.sync_progress(), done.no_space().cloned());
            let bytes = done.bytes();
            partition.bypasses_journal &= self.load.continues_bypass(bytes);
            let end = partition.log.finish_sync(done);
            if let Some(error) = no_space {
                self.buffer_has_no_space(key, &error, now);
                self.group_commit.retry_later(key, now);
            } else {
                self.recovery_points.add(key, bytes);
            }
            self.track_writes(key, now);
            self.became_durable(key, end, before, now);
            self.close_file_after_sync(key);
        }
    }

    /// Applies a log's new durable end. `before` is from before the log recorded the fsync.
    fn became_durable(&mut self, key: PartitionKey, end: DurableEnd, before: SyncProgress, now: Instant) {
        let partition = self.partitions.get_mut(&key).expect("checked by the caller");
        let step = partition.synced(end, now);
        if end != before.durable_end {
            self.rt.report(Event::Synced { partition: key, end });
        }
        // In page-cache mode the fetcher already has the position. Sending it again late would move the
        // fetcher back.
        if partition.position() != before.position {
            self.update_fetcher(key);
        }
        self.offsets_changed(key, step);
    }

    /// Fails the log directory and all delayed requests.
    fn fail_dir(&mut self, why: OfflineReason) {
        if self.dir_failure.fail(why) {
            self.rt.report(Event::Fenced(why));
        }
        let waiting: Vec<PartitionKey> = self.partitions.keys().copied().collect();
        for key in waiting {
            self.evict(key, ErrorCode::KafkaStorageError);
        }
    }

    /// Completes all requested writes to the journal and group commits.
    async fn finish_syncs(&mut self) {
        // Each log gets one more attempt, or a full disk could keep this loop running.
        let now = self.rt.now();
        loop {
            self.start_sync(now);
            if self.group_commit.is_running() {
                let outcome = self.group_commit.done().await;
                self.synced(outcome);
            } else if !self.journal.is_running() {
                return;
            } else if let Some(outcome) = self.journal.next().await {
                self.journaled(outcome);
            }
        }
    }

    /// Fsyncs and closes every log. Returns whether the clean-shutdown file may be written, which it may not
    /// if any log was never opened and recovered.
    async fn stop(&mut self) -> bool {
        // Number of logs that the next start must recover.
        let mut unclean = self.open_queue.fail_queued(ErrorCode::NotLeaderOrFollower);
        while self.open_queue.in_progress() {
            let outcome = self.open_queue.done().await;
            self.opened(outcome);
            unclean += self.open_queue.fail_queued(ErrorCode::NotLeaderOrFollower);
        }
        self.finish_background_writes().await;
        // Fsync all appends first, so that their requests get responses.
        self.finish_syncs().await;
        // A log that cannot be closed drops its pin, so it must not need the journal by then.
        self.release_journal();
        self.finish_syncs().await;
        self.keep_needed_journal();
        while self.log_starts.is_running() {
            let outcome = self.log_starts.done().await;
            self.log_start_job_done(outcome);
        }
        self.stop_cleaning().await;
        self.complete_removals();
        self.checkpoint_high_watermarks();
        unclean += self.corrupt.keys().filter(|key| !self.partitions.contains_key(*key)).count();
        unclean += self.close_logs().await;
        unclean == 0 && !self.dir_failure.has_failed()
    }
}

fn log_offsets<D: Disk>(partition: &Partition<D>) -> LogOffsets {
    LogOffsets {
        name: partition.name.clone(),
        recovery_point: partition.log.recovery_point(),
        log_start: partition
            .pending_log_start
            .or(partition.start_before_loss())
            .unwrap_or(partition.log.start()),
    }
}
