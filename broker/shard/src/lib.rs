//! A shard: the task that owns a subset of a log directory's partitions. It never waits for the disk.
//!
//! The inbox is drained in batches. Reads are served at once, and changes run in order for each partition
//! (`operations`). Consecutive produce requests become one write per partition. Other tasks make the appends
//! durable, through the journal or a group commit, while appends continue (`flush`). Writes and fsyncs
//! therefore grow with the load.
//!
//! ```text
//! inbox ─▶ the partition's queue ─▶ write, or write buffer ─▶ tail cache ─▶ offsets advance ─▶ responses
//!                                      └▶ journal or group commit ─▶ offsets advance ─▶ responses
//! ```
//!
//! Other tasks open the logs. A partition that is not open yet gets the same error as one on another broker,
//! and its clients retry.
//!
//! A full disk fails only the append. Any other failed write, and every failed fsync, fails the log
//! directory: the shard then returns KAFKA_STORAGE_ERROR, and the next start runs recovery. If the process
//! continues, an empty shard takes this one's place, so that the directory's files are closed.

#![allow(missing_docs, reason = "only Tidemark's own crates use this one")]

mod active_files;
pub mod cleanup;
pub mod corruption;
pub(crate) mod delayed_operations;
mod delayed_requests;
pub mod error_codes;
pub mod fetch;
pub mod file_records;
pub(crate) mod flush;
pub mod handle;
pub mod idle_fetch_wait;
pub mod messages;
mod open_files;
mod operations;
pub mod outbox;
mod partition;
pub mod produce;
pub mod purgatory;
pub mod remote_reads;
pub mod repair;
pub mod replica;
pub mod scrub;
mod stop;
pub mod tiered;
pub mod topic_requests;
pub mod topic_stats;

pub use produce::placement::produce_rules;

use crate::file_records::FileRangeLimit;
use crate::remote_reads::RemoteReads;
use active_files::ActiveFileChecks;
use cleanup::compaction::CompactionState;
use cleanup::log_start::LogStartAdvancer;
use cleanup::retention::RetentionChecker;
use corruption::CorruptionReporter;
use delayed_requests::{DelayedRequest, DelayedRequests};
use fetch::tail_cache::TailCache;
use flush::high_watermarks::HighWatermarkSchedule;
use flush::recovery_points::PendingRecoveryPoints;
use flush::tasks::IoTasks;
use messages::Message;
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, Instant, PartitionKey};
use open_files::OpenFiles;
use operations::append_writes::AppendWrites;
use operations::log_events::LogEvent;
use operations::queues::OperationQueues;
use operations::{OPERATIONS_MAX, Operation};
use outbox::{AssignmentSender, ProposalSender};
use partition::Partition;
use produce::handover::Handovers;
use produce::pauses::Pauses;
use produce::producer_expiry::ProducerExpiry;
use produce::requests::ProduceRequests;
use protocol::ErrorCode;
use replica::corrupt_logs::CorruptLogs;
use replica::divergent_records::DivergentCopies;
use replica::fetch_responses::FetchResponses;
use replica::isr_checks::IsrChecks;
use replica::messages::FetchAssignment;
use replica::moving::MovingReplicas;
use replica::open_queue::OpenQueue;
use replica::roles::PendingRemovals;
use runtime::{Disk, Event, OfflineReason, Runtime};
use scheduler::Scheduler;
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::checkpoints::LogOffsets;
use storage::deadline_timer::DeadlineTimer;
use storage::disk_full::DiskFullReporter;
use storage::log_dir::LogDir;
use tokio::sync::mpsc;

/// Capacity of a shard's inbox. Further senders wait.
pub const INBOX_MAX: usize = 1024;
/// Messages that a shard takes from its inbox at once.
const DRAIN_MAX: usize = 256;

/// Boxed, because a map allocates up to twice as many slots as it has entries, and a partition takes over a
/// kilobyte.
type Partitions<D> = BTreeMap<PartitionKey, Box<Partition<D>>>;

/// A shard's state.
pub struct Shard<R: Runtime> {
    rt: R,
    me: BrokerId,
    dir: Arc<LogDir<R::Disk>>,
    partitions: Partitions<R::Disk>,
    tail: TailCache,
    delayed: DelayedRequests,
    operations: OperationQueues<Operation>,
    produce_requests: ProduceRequests,
    fetch_responses: FetchResponses,
    append_writes: AppendWrites<R::Disk>,
    scheduler: Scheduler,
    io: IoTasks<R>,
    open_files: OpenFiles,
    active_files: ActiveFileChecks<R>,
    log_starts: LogStartAdvancer<R>,
    retention: RetentionChecker<R>,
    cleaning: CompactionState<R::Disk>,
    open_queue: OpenQueue<R>,
    pending_removals: PendingRemovals,
    /// Logs known to be corrupt, including those that could not be opened.
    corrupt: CorruptLogs,
    repairs: repair::Repairs,
    divergent: DivergentCopies,
    moving: MovingReplicas,
    others: ShardHandles,
    isr_checks: IsrChecks,
    handovers: Handovers,
    producer_expiry: ProducerExpiry,
    high_watermarks: HighWatermarkSchedule,
    recovery_points: PendingRecoveryPoints,
    full: DiskFullReporter,
}

/// Handles to the tasks that a shard reports to.
#[derive(Clone)]
pub struct ShardHandles {
    /// Assignments for the replica fetchers.
    pub assignments: AssignmentSender,
    /// ISR changes for the controller.
    pub proposals: ProposalSender,
    /// The number of segment files that each shard may keep open.
    pub open_files_max: usize,
    /// The limit on records that responses send from files.
    pub file_ranges: FileRangeLimit,
    /// Reports of corrupt logs.
    pub corruption: CorruptionReporter,
    /// Pauses of this process.
    pub pauses: Pauses,
    /// Whether the broker has other log directories.
    pub has_other_dirs: bool,
    /// The object store, if the broker has one.
    pub remote: Option<Arc<dyn RemoteReads>>,
}

impl<R: Runtime> Shard<R> {
    /// A shard without partitions.
    pub fn new(
        rt: R,
        settings: &BrokerSettings,
        tail: TailCache,
        dir: Arc<LogDir<R::Disk>>,
        others: ShardHandles,
    ) -> Shard<R> {
        let producer_expiry = ProducerExpiry::new(rt.now(), settings.producers);
        let every = Duration::from_millis(settings.replication.high_watermark_every_ms);
        let high_watermarks = HighWatermarkSchedule::new(rt.now(), every);
        let recovery_points = PendingRecoveryPoints::new(rt.now(), settings.recovery_point_bytes);
        let retention = RetentionChecker::new(rt.now(), settings, dir.checkpoints.retention_clock());
        let for_scheduler = scheduler::Settings {
            shards: settings.shards,
            journal_file_bytes: dir.journal.file_bytes(),
            write_buffer: settings.write_buffer(),
            recovery_point_bytes: settings.recovery_point_bytes,
        };
        Shard {
            me: settings.node_id,
            partitions: BTreeMap::new(),
            tail,
            delayed: DelayedRequests::new(),
            operations: OperationQueues::new(),
            produce_requests: ProduceRequests::default(),
            fetch_responses: FetchResponses::default(),
            append_writes: AppendWrites::new(dir.disk.clone(), dir.stall.clone()),
            scheduler: Scheduler::new(for_scheduler, rt.now()),
            io: IoTasks::new(&rt, &dir),
            open_files: OpenFiles::new(others.open_files_max),
            active_files: ActiveFileChecks::new(rt.now()),
            log_starts: LogStartAdvancer::new(),
            retention,
            cleaning: CompactionState::new(),
            open_queue: OpenQueue::new(),
            pending_removals: PendingRemovals::new(),
            corrupt: CorruptLogs::new(),
            repairs: repair::Repairs::new(),
            divergent: DivergentCopies::new(),
            moving: MovingReplicas::default(),
            full: DiskFullReporter::with_monitor(dir.space.clone()),
            others,
            isr_checks: IsrChecks::new(settings.replication, rt.now()),
            handovers: Handovers::default(),
            producer_expiry,
            high_watermarks,
            recovery_points,
            dir,
            rt,
        }
    }

    /// Serves the inbox until a `Stop` message, or until all senders are dropped. Returns the inbox if the
    /// log directory fails and the process continues.
    pub async fn run(mut self, mut inbox: mpsc::Receiver<Message>) -> Option<mpsc::Receiver<Message>> {
        let (rt, failure) = (self.rt.clone(), self.dir.failure.clone());
        let may_go_offline = !failure.ends_process() && !failure.has_failed();
        let mut failed = std::pin::pin!(failure.wait());
        let (mut timer, mut received) = (DeadlineTimer::new(&rt), Vec::new());
        loop {
            let (deadline, has_room) = (self.due(), self.operations.len() < OPERATIONS_MAX);
            // Messages wait while any outcome is ready. They cause outcomes, which would otherwise pile up.
            tokio::select! { biased;
                why = &mut failed, if may_go_offline => {
                    self.go_offline(why);
                    return Some(inbox);
                }
                () = self.apply_next_outcome() => {}
                count = inbox.recv_many(&mut received, DRAIN_MAX), if has_room => if count == 0 { return None },
                () = timer.until(deadline) => {}
            }
            for message in received.drain(..) {
                if let Message::Stop(stopped) = message {
                    let _ = stopped.send(Box::pin(self.stop()).await);
                    return None;
                }
                self.receive(message);
            }
            self.run_operations();
            self.start_due_work();
        }
    }

    /// Waits for the end of any I/O, and applies its outcome. Cancel-safe.
    async fn apply_next_outcome(&mut self) {
        tokio::select! { biased;
            (appends, results) = self.append_writes.done() => self.appends_written(appends, results),
            outcome = self.io.next(self.scheduler.pins_journal()) => self.io_ended(outcome),
            outcome = self.log_starts.done(), if self.log_starts.is_running() => self.log_start_job_done(outcome),
            outcome = self.open_queue.done(), if self.open_queue.in_progress() => self.opened(outcome),
            results = self.divergent.next(), if self.divergent.has_requests() => self.copies_finished(results),
            found = self.retention.done(), if self.retention.is_running() => self.apply_retention_results(found),
            suspects = self.active_files.done(), if self.active_files.is_running() => self.suspect_active_files(suspects),
            (key, request) = self.cleaning.next_request(), if self.cleaning.is_running() => {
                self.apply_event(key, LogEvent::Compaction(request), self.rt.now());
            }
        }
    }

    /// Serves a message, or adds it to its partition's queue.
    fn receive(&mut self, message: Message) {
        if let Message::Produce(produce) = message {
            return self.receive_produce(produce);
        }
        // The message overtakes only those operations that have to wait.
        self.run_operations();
        if let Message::AssignReplica(assignment) = &message {
            self.resign_early(assignment);
        }
        match message.ordered_partition() {
            Some(key) => self.operations.push(key, Operation::Message(message)),
            None => self.serve(message),
        }
    }

    fn start_due_work(&mut self) {
        // These steps take negligible time, so one clock reading serves them all.
        let now = self.rt.now();
        // A truncation must begin before the log's next I/O does.
        self.run_blocked_operations();
        self.expire(now);
        self.tick(now);
        self.release_held_requests();
        if self.must_not_delay_produce(now) {
            self.produce_requests.fail_all();
        }
        self.start_retention_checks(now);
        self.start_active_file_check(now);
        if !self.dir.failure.has_failed() {
            for key in self.scheduler.start_snapshots(now) {
                self.operations.push(key, Operation::PrepareSnapshot);
            }
        }
        self.run_operations();
        self.start_log_start_job(now);
        self.advance_operations(true, now);
        self.start_openings(now);
        self.complete_removals();
        self.expire_producers(now);
        if now >= self.high_watermarks.due() {
            self.high_watermarks.report(&mut self.partitions, &self.dir.checkpoints, now);
        }
        if self.scheduler.take_checkpoint() {
            self.recovery_points.make_urgent();
        }
        self.recovery_points.report(&self.partitions, &self.dir.checkpoints, now);
    }

    /// Runs the operations that need not wait, and starts their I/O. With `writes`, also starts background
    /// writes.
    fn advance_operations(&mut self, writes: bool, now: Instant) {
        self.run_operations();
        self.start_io(writes, now);
        // A log that was to free a descriptor may have needed no fsync, so that no outcome follows.
        while self.operations.has_blocked() {
            let has_run = self.run_blocked_operations();
            self.start_io(writes, now);
            if !has_run {
                break;
            }
        }
        self.start_append_writes(now);
        self.fetch_responses.send();
    }

    /// The earliest deadline of the shard's timed work.
    fn due(&self) -> Instant {
        let isr_check = self.isr_checks.due(self.delayed.purgatory.delayed() > 0);
        let waiting = [self.delayed.purgatory.next_deadline(), self.open_queue.next_try(), isr_check];
        let kept = [self.tail.due(), self.recovery_points.due(), self.handovers.due(), self.moving.due()];
        let io = [self.log_starts.due(), self.scheduler.due(), self.append_writes.due()];
        let io = io.into_iter().filter(|_| !self.dir.failure.has_failed());
        let always = self.producer_expiry.due().min(self.high_watermarks.due()).min(self.retention.due());
        waiting
            .into_iter()
            .chain(kept)
            .chain(io)
            .flatten()
            .fold(always.min(self.active_files.due()), Instant::min)
    }

    fn serve(&mut self, message: Message) {
        match message {
            Message::StartVerification(start) => self.start_verification(start),
            Message::Fetch(fetch) => self.fetch(fetch),
            Message::DelayFetch(fetch_delay) => self.delay_fetch(fetch_delay),
            Message::ListOffsets(list) => self.list_offsets(list),
            Message::DeleteRecords(delete) => self.delete_records(delete),
            Message::DescribeProducers(describe) => describe.serve(&self.partitions, &self.dir.failure),
            Message::GetLogStats(reply) => {
                // The caller may have stopped waiting.
                let _ = reply
                    .send(self.partitions.values().map(|it| it.stats(self.repair_status(it.key))).collect());
            }
            Message::DescribeReplica(key, reply) => {
                let _ = reply.send(self.partitions.get(&key).map(|partition| partition.describe_replica()));
            }
            Message::Scrub(request) => request.serve(&mut self.partitions),
            Message::Tiered(request) => self.serve_tiered(*request),
            Message::ListDirtyLogs(reply) => drop(reply.send(self.dirty())),
            Message::Clean { partition, up_to, all_in_sync_at, settings, rate, reply } => {
                let _ = reply.send(self.clean(partition, up_to, all_in_sync_at, *settings, rate));
            }
            Message::AssignReplica(assignment) => self.assign_replica(*assignment),
            Message::CheckCorrupt(key, reply) => drop(reply.send(self.is_open_and_corrupt(key))),
            Message::ListCorrupt { found, reply } => {
                found.into_iter().for_each(|(key, offset)| self.suspect_segment(key, offset));
                let _ = reply.send(self.list_corrupt());
            }
            Message::ListRepairs(reply) => drop(reply.send(self.list_repairs())),
            Message::BeginRepairStep(begin) => self.begin_repair_step(*begin),
            Message::Repair(key) => self.repair_as_follower(key),
            Message::IsrChangeResult(altered) => self.handle_alter_partition_result(&altered),
            Message::BeginHandovers(begin) => self.begin_handovers(begin),
            Message::BeginShutdown => self.handovers.begin_shutdown(self.rt.now()),
            Message::Brokers(brokers) => self.set_eligible_brokers(brokers),
            Message::UpdateFetchers => self.update_fetchers(),
            Message::Configure(partition, config) => self.configure(partition, *config),
            Message::SetProducerExpiration(ms) => self.producer_expiry.set_expiration(ms),
            Message::ReplicatedData(replicated) => self.receive_replicated(replicated),
            Message::Produce(_) | Message::RemoveReplica(_) | Message::Move(..) | Message::Stop(_) => {
                unreachable!("the callers serve these")
            }
        }
    }

    /// Starts opening the logs that are due.
    fn start_openings(&mut self, now: Instant) {
        if self.dir.failure.has_failed() {
            self.open_queue.fail_queued(ErrorCode::KafkaStorageError);
        } else {
            self.open_queue.start(&self.rt, &self.dir, &self.corrupt, now);
        }
    }

    /// Responds to the delayed requests and stops the fetches, before the shard is dropped. The senders of
    /// its other requests see that it has stopped.
    fn go_offline(&mut self, why: OfflineReason) {
        self.fail_dir(why);
        for partition in self.partitions.keys().copied() {
            self.others.assignments.assign(FetchAssignment { partition, from: None });
            self.tail.remove(partition);
        }
    }

    /// Fails the log directory and all delayed requests.
    fn fail_dir(&mut self, why: OfflineReason) {
        if self.dir.failure.fail(why) {
            self.rt.report(Event::Fenced(why));
        }
        let waiting: Vec<PartitionKey> = self.partitions.keys().copied().collect();
        for key in waiting {
            self.evict(key, ErrorCode::KafkaStorageError);
        }
    }
}

fn log_offsets<D: Disk>(partition: &Partition<D>) -> LogOffsets {
    LogOffsets {
        name: partition.name.clone(),
        recovery_point: partition.log.recovery_point(),
        log_start: partition
            .pending_log_start
            .or(partition.start_before_loss())
            .unwrap_or(partition.log.log_start()),
    }
}
