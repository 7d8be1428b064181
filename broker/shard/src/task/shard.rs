//! Routes messages, outcomes and reports between the parts of a shard. It keeps no state of a partition.
//!
//! ```text
//! one turn:  messages or one outcome ─▶ operations ─▶ timed work ─▶ the store's I/O is started
//! ```

use super::io_tasks::IoTasks;
use crate::cleanup::Cleanup;
use crate::corruption::CorruptionReporter;
use crate::file_records::FileRangeLimit;
use crate::messages::Message;
use crate::messages::moves::MoveStep;
use crate::messages::replica::{FetchAssignment, ReplicatedData};
use crate::outbox::{AssignmentSender, ProposalSender};
use crate::pauses::Pauses;
use crate::remote_reads::RemoteReads;
use crate::replicas::{Change, Replicas};
use crate::requests::{ReadHandles, Requests, TailCache};
use crate::store::{
    Append, BlockedCursor, Io, NotApplied, Operation, Outcome, PendingVerification, Progress, Report, Source,
    Store,
};
use model::config::BrokerSettings;
use model::limits::limits;
use model::{Instant, PartitionKey, Timestamp};
use protocol::ErrorCode;
use runtime::Runtime;
use std::sync::Arc;
use storage::deadline_timer::DeadlineTimer;
use storage::log_dir::LogDir;
use storage::recovery_report::report_recovery;
use tokio::sync::mpsc;

/// Capacity of a shard's inbox. Further senders wait.
pub const INBOX_MAX: usize = 1024;

pub struct Shard<R: Runtime> {
    rt: R,
    dir: Arc<LogDir<R::Disk>>,
    store: Store<R::Disk>,
    replicas: Replicas,
    requests: Requests,
    cleanup: Cleanup<R::Disk>,
    io: IoTasks<R>,
    assignments: AssignmentSender,
    proposals: ProposalSender,
}

/// Handles to the tasks that a shard reports to.
#[derive(Clone)]
pub struct ShardHandles {
    pub assignments: AssignmentSender,
    /// ISR changes for the controller.
    pub proposals: ProposalSender,
    /// The number of segment files that each shard may keep open.
    pub open_files_max: usize,
    /// The limit on records that responses send from files.
    pub file_ranges: FileRangeLimit,
    pub corruption: CorruptionReporter,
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
        handles: ShardHandles,
    ) -> Shard<R> {
        let ShardHandles { assignments, proposals, file_ranges, corruption, remote, .. } = handles;
        let (io, now) = (IoTasks::new(&rt, &dir), rt.now());
        let mut store = Store::new(dir.clone(), settings, handles.open_files_max, now);
        store.reports_batches = rt.checks_replay();
        let replicas =
            Replicas::new(settings, remote.is_some(), dir.unopened.clone(), corruption.clone(), now);
        let cleanup = Cleanup::new(settings, dir.clone(), io.sender(), corruption.clone(), now);
        let reads = ReadHandles { corruption, file_ranges, remote };
        let requests = Requests::new(tail, reads, handles.pauses, handles.has_other_dirs);
        Shard { rt, dir, store, replicas, requests, cleanup, io, assignments, proposals }
    }

    /// Serves the inbox until a `Stop` message, or until all senders are dropped. Returns the inbox if the
    /// log directory fails and the process continues. An empty shard then takes this one's place, so that the
    /// directory's files are closed.
    pub async fn run(mut self, mut inbox: mpsc::Receiver<Message>) -> Option<mpsc::Receiver<Message>> {
        let (rt, failure) = (self.rt.clone(), self.dir.failure.clone());
        let may_go_offline = !failure.ends_process() && self.store.check().is_ok();
        let mut failed = std::pin::pin!(failure.wait());
        let (mut timer, mut received, mut deadline) = (DeadlineTimer::new(&rt), Vec::new(), self.due());
        loop {
            // Messages wait while any outcome is ready. They cause outcomes, which would otherwise pile up.
            tokio::select! { biased;
                _ = &mut failed, if may_go_offline => {
                    self.go_offline();
                    return Some(inbox);
                }
                outcome = self.io.next(self.store.watches_journal()) => self.io_ended(outcome),
                count = inbox.recv_many(&mut received, limits().inbox_messages), if self.store.has_room() => if count == 0 { return None },
                () = timer.until(deadline) => {}
            }
            for message in received.drain(..) {
                if let Message::Stop(stopped) = message {
                    let _ = stopped.send(Box::pin(self.stop()).await);
                    return None;
                }
                self.receive(message);
            }
            let now = self.advance();
            self.start_io(now);
            self.end_turn(now);
            deadline = self.io.watch_appends(now).into_iter().fold(self.due(), Instant::min);
        }
    }

    /// Serves a message other than `Stop`, or adds it to its partition's queue.
    pub fn receive(&mut self, message: Message) {
        if let Message::Produce(produce) = message {
            return self.requests.receive_produce(&mut self.store, &self.replicas, produce, self.rt.now());
        }
        // The message overtakes only those operations that have to wait.
        self.run_operations();
        let now = self.rt.now();
        if let Message::AssignReplica(assignment) = &message {
            self.replicas.resign_early(&self.store, assignment);
        }
        match message.ordered_partition() {
            Some(key) => self.store.push(key, Operation::Message(message)),
            None => self.serve(message, now),
        }
        self.route(now);
    }

    /// Applies the outcome of some I/O.
    pub fn io_ended(&mut self, outcome: Outcome<R::Disk>) {
        let now = self.rt.now();
        self.store.io_ended(outcome, now);
        self.route(now);
    }

    /// Runs the operations and the timed work, and plans their I/O. Returns the time.
    pub fn advance(&mut self) -> Instant {
        self.run_operations();
        // These steps take negligible time, so one clock reading serves them all.
        let now = self.rt.now();
        // A truncation must begin before the log's next I/O does.
        self.run_blocked_operations(now);
        self.requests.expire(&self.replicas, now);
        if self.replicas.tick(&mut self.store, now) {
            self.requests.recheck_local(&mut self.store, &mut self.replicas);
            self.route(now);
        }
        self.requests.review_produce(&mut self.store, &self.replicas, now);
        self.cleanup.check_retention(&mut self.store, &self.replicas, &|| Timestamp(self.rt.wall_ms()), now);
        self.store.plan_upkeep(now);
        self.run_operations();
        self.store.plan_log_starts(now);
        self.plan_writes(true, now);
        self.replicas.start_openings(&mut self.store, now);
        now
    }

    /// Does the work of a turn that plans no I/O, and that no I/O has to wait for.
    pub fn end_turn(&mut self, now: Instant) {
        self.replicas.complete_removals(&self.store);
        let wall = || Timestamp(self.rt.wall_ms());
        self.cleanup.expire_producers(&mut self.store, &mut self.requests, &wall, now);
        self.replicas.checkpoint_when_due(&mut self.store, now);
        self.store.report_recovery_points(now);
    }

    /// I/O that the store has planned, for a caller that takes the place of [`Shard::run`].
    pub fn next_io(&mut self) -> Option<Io<R::Disk>> {
        self.store.next_io()
    }

    /// The earliest deadline of the timed work.
    pub fn due(&self) -> Instant {
        let replicas = self.replicas.due(&self.store, self.requests.has_delayed());
        self.requests
            .due()
            .into_iter()
            .fold(replicas.min(self.store.due()).min(self.cleanup.due()), Instant::min)
    }

    fn start_io(&mut self, now: Instant) {
        while let Some(io) = self.store.next_io() {
            self.io.start(io, now);
        }
    }

    /// Runs the operations that need not wait, and plans their I/O. With `in_background`, also plans
    /// background writes.
    fn plan_writes(&mut self, in_background: bool, now: Instant) {
        self.run_operations();
        self.store.plan_flushes(in_background, &|| self.rt.draw(), now);
        // A log that was to free a descriptor may have needed no fsync, so that no outcome follows.
        let mut has_run = true;
        while has_run && self.store.has_blocked() {
            has_run = self.run_blocked_operations(now);
            self.store.plan_flushes(in_background, &|| self.rt.draw(), now);
        }
        if self.store.plan_append_writes() {
            self.route(now);
            self.run_operations();
        }
        self.requests.reply_to_fetchers();
    }

    /// Runs the blocked operations whose resource has become free. Returns whether there were any.
    fn run_blocked_operations(&mut self, now: Instant) -> bool {
        let (mut cursor, mut has_run) = (BlockedCursor::default(), false);
        while self.store.unblock_next(&mut cursor, now)
            || self.store.unblock_settled(|store, key| self.replicas.has_settled(store, key, now))
        {
            self.run_operations();
            has_run = true;
        }
        has_run
    }

    fn run_operations(&mut self) {
        while let Some((key, operation)) = self.store.next_operation() {
            let now = self.rt.now();
            let progress = self.run_operation(key, operation, now);
            self.store.set_progress(key, progress);
            self.route(now);
        }
    }

    fn run_operation(&mut self, key: PartitionKey, operation: Operation, now: Instant) -> Progress {
        let Shard { rt, store, replicas, requests, .. } = self;
        match operation {
            Operation::Produce(first) => {
                return requests.append(store, replicas, first, Timestamp(rt.wall_ms()), now);
            }
            Operation::Replicate(id, part) => {
                return replicas.apply_part(store, (id, part), &|| Timestamp(rt.wall_ms()), now);
            }
            Operation::Log(operation) => return store.run(key, operation, now),
            Operation::Verify(pending) => requests.verify(store, replicas, (*pending, Some(key)), now),
            Operation::Drain(pending) => requests.continue_drain(store, replicas, (*pending, Some(key)), now),
            Operation::Message(Message::RemoveReplica(removal)) => return store.prepare_removal(removal),
            Operation::Message(Message::Move(_, step)) => match *step {
                MoveStep::Round { copy, suspect, reply } => {
                    suspect.into_iter().for_each(|offset| replicas.suspect(store, key, offset, now));
                    if let Some(start) = replicas.begin_round(store, key, copy) {
                        let _ = reply.send(start);
                    }
                }
                MoveStep::Close(request) => return replicas.close_for_move(store, key, request, now),
                MoveStep::ShareGate(gate) => requests.share_gate(key, gate, now),
            },
            Operation::Message(message) => self.serve(message, now),
        }
        Progress::Done
    }

    fn serve(&mut self, message: Message, now: Instant) {
        let Shard { rt, store, replicas, requests, cleanup, .. } = self;
        let wall = || Timestamp(rt.wall_ms());
        // The sender of a message may have stopped waiting for its reply.
        match message {
            Message::Fetch(fetch) => requests.fetch(store, replicas, fetch, now),
            Message::DelayFetch(delay) => requests.delay_fetch(store, replicas, delay, now),
            Message::ListOffsets(list) => requests.list_offsets(store, replicas, list),
            Message::DeleteRecords(delete) => requests.delete_records(store, replicas, delete),
            Message::DescribeProducers(describe) => Requests::describe_producers(store, replicas, describe),
            Message::BeginHandovers(begin) => requests.begin_handovers(store, replicas, begin, now),
            Message::StartVerification(request) => {
                requests.verify(
                    store,
                    replicas,
                    (PendingVerification { request, results: Vec::new() }, None),
                    now,
                );
            }
            Message::ReplicatedData(ReplicatedData { parts, reply }) => {
                for (id, part) in requests.add_response(reply, parts.len()).zip(parts) {
                    store.push(part.partition, Operation::Replicate(id, part));
                }
            }
            Message::AssignReplica(assignment) => replicas.assign(store, *assignment, now),
            Message::Configure(key, config) => replicas.configure(store, key, *config, now),
            Message::IsrChangeResult(altered) => replicas.isr_altered(store, &altered, now),
            Message::Brokers(brokers) => replicas.set_brokers(store, brokers, requests.is_deleting(), now),
            Message::BeginShutdown => replicas.begin_shutdown(now),
            Message::UpdateFetchers => replicas.positions(store).for_each(|it| self.assignments.assign(it)),
            Message::GetLogStats(reply) => {
                drop(reply.send(replicas.all(store).map(|it| it.stats()).collect()))
            }
            Message::DescribeReplica(key, reply) => {
                drop(reply.send(replicas.get(store, key).map(|it| it.describe())))
            }
            Message::CheckCorrupt(key, reply) => {
                _ = reply.send(replicas.state(key).is_some_and(|it| it.is_corrupt()))
            }
            Message::ListCorrupt { found, reply } => {
                found.into_iter().for_each(|(key, offset)| replicas.suspect(store, key, offset, now));
                drop(reply.send(replicas.list_corrupt(store)));
            }
            Message::Repair(key) => replicas.repair_as_follower(key, now),
            Message::ListRepairs(reply) => drop(reply.send(replicas.list_repairs(store, now))),
            Message::BeginRepairStep(begin) => {
                if let Some(job) = cleanup.begin_repair_step((store, replicas, requests), &begin, now) {
                    drop(begin.reply.send(job.work(rt.clone(), begin.replicas)));
                }
            }
            Message::ListDirtyLogs(reply) => drop(reply.send(Cleanup::dirty_logs(store, replicas, wall()))),
            Message::Clean(request, reply) => {
                let compaction = cleanup.clean((store, replicas, requests), *request, rt.draw(), wall(), now);
                drop(reply.send(compaction.map(|it| it.work(rt.clone()))));
            }
            Message::Scrub(request) => Cleanup::serve_scrub(store, *request),
            Message::Tiered(request) => cleanup.serve_tiered(store, replicas, *request, wall(), now),
            Message::SetProducerExpiration(ms) => cleanup.set_producer_expiration(ms),
            Message::Produce(_) | Message::RemoveReplica(_) | Message::Move(..) | Message::Stop(_) => {
                unreachable!("the callers serve these")
            }
        }
    }

    /// Passes on all that the parts have to report. The replicas go first, so that the requests have caught
    /// up with one change of a log before the store makes the next.
    fn route(&mut self, now: Instant) {
        loop {
            if let Some(change) = self.replicas.next_change() {
                self.route_change(change, now);
            } else if let Some(report) = self.store.next_report(now) {
                self.route_report(report, now);
            } else {
                return self.requests.charge(|| self.rt.now());
            }
        }
    }

    fn route_report(&mut self, report: Report<R::Disk>, now: Instant) {
        let Shard { rt, store, replicas, requests, cleanup, .. } = self;
        match report {
            Report::Appended(append, result) => self.appended(append, result, now),
            Report::Durable(key, end) => replicas.synced(store, key, end, now),
            Report::Truncated(key, removal) => replicas.log_truncated(store, key, removal, now),
            Report::Continue(decision, sequel) => {
                let key = decision.key;
                let progress =
                    replicas.continue_part(store, decision, sequel, &|| Timestamp(rt.wall_ms()), now);
                store.resume(key, progress, now);
            }
            Report::StartMoved { key, is_published, has_lost_remote_prefix } => {
                // A replica of a former tiered topic has lacked only the records of that prefix.
                if has_lost_remote_prefix {
                    replicas.set_lacks_records(key, false);
                }
                replicas.start_moved(store, key, is_published);
            }
            Report::Failed => requests.evict_all(replicas),
            Report::Opened(key, result) => {
                if let (Ok(opened), Ok(())) = (&*result, store.check()) {
                    report_recovery(rt, key, Some(self.dir.index), &opened.log, &opened.recovered);
                }
                replicas.log_opened(store, key, *result, now);
            }
            Report::Returned(key) => replicas.log_returned(store, key),
            Report::Removable(removal) => replicas.remove(store, removal),
            Report::SetAside(key, may_truncate) => replicas.copy_ended(store, key, may_truncate),
            Report::Suspected(key, segment) => replicas.suspect(store, key, segment, now),
            Report::Expired(key, to) => store.delete_expired(key, to),
            Report::Cleaned(key, to) => requests.uncache_below(key, to),
            Report::Repaired(key, outcome) => {
                cleanup.repair_step_ended(store, replicas, (key, *outcome), now)
            }
            Report::Event(event) => rt.report(event),
        }
    }

    fn appended(
        &mut self,
        Append { key, batches, source, .. }: Append,
        result: Result<(), NotApplied>,
        now: Instant,
    ) {
        let Shard { store, replicas, requests, .. } = self;
        match (source, result) {
            (Source::Leader(decision, base), _) => {
                replicas.follower_appended(store, (&decision, base), &batches, result)
            }
            (Source::Producers(placed), Ok(())) => {
                replicas.leader_appended(store, key, &batches, now);
                requests.appended(store, replicas, (key, batches, placed), self.rt.now());
            }
            (Source::Producers(placed), Err(_)) => {
                requests.append_failed(
                    store,
                    replicas,
                    (key, &batches, placed),
                    ErrorCode::KafkaStorageError.into(),
                    now,
                );
            }
        }
        // A client pays for no later append of the same outcome.
        requests.charge(|| self.rt.now());
    }

    fn route_change(&mut self, change: Change, now: Instant) {
        let Shard { store, replicas, requests, .. } = self;
        match change {
            Change::Opened(key) => requests.opened(key),
            // A pause of the process may have ended since `now`, and acks=1 must not overlook it.
            Change::Committed(offsets) => requests.committed(store, replicas, offsets, self.rt.now()),
            Change::Altered(key) => requests.notify_watchers(key),
            Change::Following(key) => requests.following(key),
            Change::Resigned(key, code, committed) => requests.evict(replicas, key, code, committed),
            Change::Trimmed(key, start) => {
                requests.notify_watchers(key);
                requests.uncache_below(key, start);
            }
            Change::Removed(key) => drop(requests.removed(key)),
            Change::Released(key, released) => requests.released(key, *released, now),
            Change::Applied(id, next) => requests.part_applied(id, next),
            Change::Fetch(assignment) => self.assignments.assign(assignment),
            Change::Propose(key, proposal) => self.proposals.propose(key, proposal),
            Change::Event(event) => self.rt.report(event),
        }
    }

    /// Responds to the delayed requests and stops the fetches, before the shard is dropped. The senders of
    /// its other requests see that it has stopped.
    fn go_offline(&mut self) {
        self.requests.evict_all(&self.replicas);
        for (partition, _) in self.store.logs() {
            self.assignments.assign(FetchAssignment { partition, from: None });
        }
    }

    /// Fsyncs and closes every log. Returns whether the clean-shutdown file may be written, which it may not
    /// if any log was never opened and recovered.
    async fn stop(&mut self) -> bool {
        self.replicas.stop_settling();
        // Fsync all appends first, so that their requests get responses.
        self.finish_io().await;
        self.replicas.fail_queued(ErrorCode::NotLeaderOrFollower);
        self.store.leave_journal();
        self.finish_io().await;
        self.store.keep_journal_files();
        self.store.stop_rewrites();
        while self.store.is_swapping() {
            self.await_outcome().await;
        }
        self.replicas.complete_removals(&self.store);
        self.replicas.checkpoint(&mut self.store);
        while self.store.close_logs() {
            self.await_outcome().await;
        }
        self.replicas.has_opened_all() && self.store.is_closed_cleanly()
    }

    /// Completes the operations, the requested fsyncs and the running I/O, apart from compactions.
    async fn finish_io(&mut self) {
        // Each log gets one more attempt, or a full disk could keep this loop running.
        let now = self.rt.now();
        self.plan_writes(false, now);
        while !self.store.is_idle() {
            self.await_outcome().await;
            self.plan_writes(false, now);
        }
    }

    async fn await_outcome(&mut self) {
        self.start_io(self.rt.now());
        let outcome = self.io.next(self.store.watches_journal()).await;
        self.io_ended(outcome);
    }
}

#[cfg(test)]
#[path = "shard_test.rs"]
mod tests;
