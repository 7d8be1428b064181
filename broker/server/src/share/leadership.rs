//! Serves one share-partition in one leader epoch: reads its records, and writes its state.
//!
//! One write is in flight at a time, and the next has all changes since. Acknowledgements free the limit on
//! records in flight at once, but their responses wait for their write.
//!
//! A replaced leader must not deliver records that its successor has seen acknowledged. So records are sent
//! only after a write has succeeded that started after their fetch arrived: the share coordinator rejects it
//! once the successor has read the state. The write of the fetch's own acknowledgements usually serves.
//!
//! Fetches that find no records cause no write. They make the leader poll the stored epochs instead, so that
//! it notices a reset or a deletion of the group's offsets.

use super::dead_letters::{LETTERS_MAX, Progress};
use super::partition::{Acquire, Delivery, PartitionMessage, Pending, Reply, ShareError, Waiter};
use super::state_client::StateResult;
use super::{BoxFuture, ShareService};
use ::coordinator::share_partition::{AcknowledgeError, Acquired, Limits, SharePartition};
use ::coordinator::share_state::{SharePartitionKey, StateChanges, StateOperation, StoredState};
use model::config::ShareGroupConfig;
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset};
use protocol::ErrorCode;
use records::RecordBytes;
use shard::messages::Message;
use shard::messages::fetch::WatchedOffset;
use shard::messages::fetch::{DelayFetch, Wake};
use shard::messages::offsets::Target;
use std::sync::Arc;
use tokio::sync::mpsc;
use tracing::debug;

/// Time for which the shard watches the log's end, before a fetch reads again.
const WATCH_TIMEOUT: Duration = Duration::from_secs(2);
/// Pause after a failed write, and after a read that should have returned records.
const BACKOFF: Duration = Duration::from_millis(100);
/// Minimum time between two polls of the stored epochs.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Bounds of the bytes in one read.
const READ_BYTES: (usize, usize) = (16 * 1024, 1024 * 1024);

/// The fetches that wait for records. Size limit: the share sessions.
#[derive(Default)]
pub(super) struct Waiters(Vec<Waiter>);

impl Waiters {
    pub(super) fn add(&mut self, waiter: Waiter) {
        self.0.retain(|(_, wake)| !wake.is_closed());
        self.0.push(waiter);
    }

    pub(super) fn wake_all(&mut self) {
        for (slot, wake) in self.0.drain(..) {
            // The channel has room for every partition of its fetch.
            let _ = wake.try_send(slot);
        }
    }
}

/// A fetch that waits must try again when the leadership ends.
impl Drop for Waiters {
    fn drop(&mut self) {
        self.wake_all();
    }
}

/// A loaded share-partition.
pub(super) struct Leadership {
    service: Arc<ShareService>,
    key: SharePartitionKey,
    leader_epoch: LeaderEpoch,
    state_epoch: i32,
    partition: SharePartition,
    /// The group's configs, and the end of the image that they are from.
    config: (ShareGroupConfig, Offset),
    /// The start of the last successful read or write of the state.
    confirmed_at: Instant,
    write: Option<Write>,
    /// The write of dead letters that is in progress.
    dead_letters: Option<Progress>,
    /// The poll of the stored epochs that is in progress.
    poll: Option<BoxFuture<StateResult>>,
    polled_at: Instant,
    /// The requests that wait for the next write. Size limit: the requests in progress.
    queued: Vec<Waiting>,
    /// The reply to the last closed session, which keeps this task running. It is dropped when a write has
    /// stored all changes and no dead letter is left, so that both outlast failed writes.
    closed_session: Option<Reply<()>>,
    /// The end of the readable log while the shard watches it, and the shard's signal.
    watch: Option<(Offset, mpsc::Receiver<Wake>)>,
    /// The fetches that wait for their `min_bytes`, until the shard's signal.
    short: Waiters,
    /// Nothing is acquired or written before this time.
    paused_until: Option<Instant>,
    /// The average size of a record in the last read, which sizes the next.
    record_bytes: usize,
}

struct Write {
    started: Instant,
    changes: StateChanges,
    waiting: Vec<Waiting>,
    result: BoxFuture<StateResult>,
}

/// A request that waits for a write.
struct Waiting {
    reply: Reply<()>,
    /// The member and the records to take back, unless the request learns that the write has succeeded.
    unsent: Option<(Arc<str>, Vec<Acquired>)>,
}

/// The leader epoch or the state epoch has changed, or the broker has stopped.
struct Fenced;

impl Leadership {
    pub(super) fn new(
        service: Arc<ShareService>,
        key: SharePartitionKey,
        leader_epoch: LeaderEpoch,
        stored: &StoredState,
        read_at: Instant,
    ) -> Leadership {
        let image = service.image.load();
        let mut partition = SharePartition::load(stored.start_offset, &stored.batches);
        partition.enable_dead_letters(service.has_dead_letters(&image, &key));
        Leadership {
            config: (service.group_config(&image, &key.group), image.end()),
            service,
            key,
            leader_epoch,
            state_epoch: stored.state_epoch,
            partition,
            confirmed_at: read_at,
            write: None,
            dead_letters: None,
            poll: None,
            polled_at: read_at,
            queued: Vec::new(),
            closed_session: None,
            watch: None,
            short: Waiters::default(),
            paused_until: None,
            record_bytes: READ_BYTES.1,
        }
    }

    /// Serves messages until the inbox is closed or an epoch changes.
    pub(super) async fn serve(mut self, inbox: &mut mpsc::Receiver<PartitionMessage>, waiters: &mut Waiters) {
        loop {
            let now = self.service.tasks.now();
            self.paused_until.take_if(|until| *until <= now);
            self.expire_locks(now);
            // Acknowledgements that have arrived together share a write.
            if inbox.is_empty() || self.queued.len() > inbox.len() {
                self.start_write(now);
            }
            self.start_dead_letters();
            if self.write.is_none() && self.dead_letters.is_none() && !self.needs_write() {
                self.closed_session = None;
            }
            if self.next_fetch_offset().is_some() {
                waiters.wake_all();
            }
            let deadline = self.partition.next_deadline().into_iter().chain(self.paused_until).min();
            let (write, watch, tasks) = (&mut self.write, &mut self.watch, &self.service.tasks);
            let (poll, letters) = (&mut self.poll, &mut self.dead_letters);
            let step = tokio::select! { biased;
                result = async { write.as_mut().expect("checked").result.as_mut().await }, if write.is_some() => {
                    self.write_finished(result)
                }
                result = async { poll.as_mut().expect("checked").await }, if poll.is_some() => {
                    self.poll_finished(result);
                    Ok(())
                }
                count = async { letters.as_mut().expect("checked").await }, if letters.is_some() => {
                    self.dead_letters_finished(count.ok())
                }
                wake = async { watch.as_mut().expect("checked").1.recv().await }, if watch.is_some() => {
                    self.watch = None;
                    self.short.wake_all();
                    if wake != Some(Wake::Retry) {
                        self.pause();
                    }
                    Ok(())
                }
                message = inbox.recv() => match message {
                    Some(message) => self.handle(message, waiters).await,
                    None => return,
                },
                () = async { tasks.sleep_until(deadline.unwrap_or_default()).await }, if deadline.is_some() => {
                    self.follow_image()
                }
            };
            if let Err(Fenced) = step {
                return debug!(key = ?self.key.to_string(), "unloading a share-partition: its epoch has changed");
            }
        }
    }

    async fn handle(&mut self, message: PartitionMessage, waiters: &mut Waiters) -> Result<(), Fenced> {
        self.follow_image()?;
        let (limits, now) = (self.limits(), self.service.tasks.now());
        if matches!(message, PartitionMessage::Acquire(..) | PartitionMessage::Measure(..)) {
            self.start_poll(now);
        }
        match message {
            PartitionMessage::Acquire(request, reply) if !reply.is_closed() => {
                let result = self.acquire(&request).await;
                if matches!(result, Ok(None)) && request.at_least_one {
                    waiters.add(request.wake);
                }
                let is_fenced = matches!(result, Err(ErrorCode::FencedLeaderEpoch));
                if let Err(Ok(Some(unsent))) = reply.send(result.map_err(ShareError::from)) {
                    self.partition.withdraw(&request.member, &unsent.acquired);
                    self.waiting_mut().for_each(|it| drop(it.unsent.take_if(|it| it.1 == unsent.acquired)));
                }
                if is_fenced {
                    return Err(Fenced);
                }
            }
            PartitionMessage::Acquire(..) => {}
            PartitionMessage::Measure(wanted, wake, reply) => match self.next_fetch_offset() {
                Some(from) => drop(reply.send(Ok(self.measure(from, wanted, wake).await))),
                None => {
                    waiters.add(wake);
                    let _ = reply.send(Ok(0));
                }
            },
            PartitionMessage::Acknowledge(member, acknowledgements, reply) => {
                match self.partition.acknowledge(&member, &acknowledgements, &limits, now) {
                    Ok(()) => {
                        for it in acknowledgements {
                            let records = it.last.abs_diff(it.first).saturating_add(1);
                            self.service.stats.acknowledged[it.kind as usize].add(records);
                        }
                        self.queued.push(Waiting { reply, unsent: None });
                    }
                    Err(error) => drop(reply.send(Err(acknowledge_error(error)))),
                }
            }
            PartitionMessage::Release(member, reply) => {
                self.withdraw_unsent(&member);
                self.partition.release_member(&member, &limits);
                self.closed_session = Some(reply);
            }
            PartitionMessage::Summary(reply) => {
                drop(reply.send(Ok((self.partition.summary(), self.partition.archiving_count()))))
            }
            PartitionMessage::CheckState => self.partition.require_write(),
        }
        Ok(())
    }

    async fn acquire(&mut self, request: &Acquire) -> Result<Option<Delivery>, ErrorCode> {
        let Some(from) = self.next_fetch_offset() else { return Ok(None) };
        let (partition, epoch) = (self.key.partition, self.leader_epoch);
        let expected =
            (request.demand.records as usize).saturating_mul(self.record_bytes + self.record_bytes / 8);
        let bytes_max = expected.clamp(READ_BYTES.0, READ_BYTES.1).min(request.bytes_max).max(1);
        let read = match self
            .service
            .read((partition, epoch), from, bytes_max, self.config.0.read_committed)
            .await
        {
            Err(ErrorCode::OffsetOutOfRange) => {
                let start = self.service.list_offset(partition, epoch, Target::Earliest).await?;
                self.partition.skip_to(start.ok_or(ErrorCode::OffsetNotAvailable)?.0);
                return Ok(None);
            }
            read => read?,
        };
        let Some(first) = read.bytes.first() else {
            if from >= read.limit {
                self.watch_log(read.limit).await
            } else {
                self.pause();
                self.paused_until = self.paused_until.into_iter().chain(read.throttled_until).min();
            }
            return Ok(None);
        };
        if first.len() > request.bytes_max && !request.at_least_one {
            return Ok(None);
        }
        let offsets: i64 = read.batches.iter().map(|batch| batch.last - batch.first + 1).sum();
        self.record_bytes =
            read.bytes.iter().map(|bytes| bytes.len()).sum::<usize>().div_ceil(offsets.max(1) as usize);
        let (limits, now) = (self.limits(), self.service.tasks.now());
        let acquired = self.partition.acquire(&request.member, &read.batches, request.demand, &limits, now);
        if acquired.is_empty() {
            return Ok(None);
        }
        let mut records = RecordBytes::new();
        for (batch, bytes) in read.batches.iter().zip(read.bytes) {
            let next = acquired.get(acquired.partition_point(|it| it.last < batch.first));
            if next.is_some_and(|it| it.first <= batch.last) {
                records.push(bytes);
            }
        }
        read.traffic.inspect(|traffic| traffic.served(records.len(), false));
        read.receipt.into_iter().for_each(|receipt| receipt(records.len()));
        self.service.stats.acquired.add(acquired.iter().map(|it| (it.last - it.first + 1) as u64).sum());
        let (reply, confirmed) = Pending::new();
        if self.confirmed_at >= request.arrived {
            let _ = reply.send(Ok(()));
        } else {
            let in_flight = self.write.as_mut().filter(|write| write.started >= request.arrived);
            let waiting = in_flight.map_or(&mut self.queued, |write| &mut write.waiting);
            waiting.push(Waiting { reply, unsent: Some((request.member.clone(), acquired.clone())) });
        }
        Ok(Some(Delivery { acquired, records, confirmed }))
    }

    /// The bytes from `from` on. It is `wanted` if one read does not reach the end of the log, or fails: the
    /// fetch then goes on to acquire records, and gets the error there.
    async fn measure(&mut self, from: Offset, wanted: usize, wake: Waiter) -> usize {
        let (partition, read_committed) =
            ((self.key.partition, self.leader_epoch), self.config.0.read_committed);
        let Ok(read) = self.service.read(partition, from, wanted.min(READ_BYTES.1), read_committed).await
        else {
            return wanted;
        };
        if read.batches.last().map_or(from.0, |batch| batch.last + 1) < read.limit.0 {
            return wanted;
        }
        if self.watch.is_none() {
            self.watch_log(read.limit).await;
        }
        self.short.add(wake);
        read.bytes.iter().map(|bytes| bytes.len()).sum()
    }

    /// The offset at which a read may find records to acquire.
    fn next_fetch_offset(&self) -> Option<Offset> {
        let next = Offset(self.partition.next_fetch_offset(&self.limits())?);
        (self.paused_until.is_none() && self.watch.as_ref().is_none_or(|(end, _)| next < *end))
            .then_some(next)
    }

    /// Has the shard report when the readable log grows beyond `end`.
    async fn watch_log(&mut self, end: Offset) {
        let (wake, woken) = mpsc::channel(1);
        let watched =
            if self.config.0.read_committed { WatchedOffset::Stable } else { WatchedOffset::Committed };
        let (shards, deadline) = (&self.service.shards, self.service.tasks.now() + WATCH_TIMEOUT);
        let delay = DelayFetch { watched, beyond: vec![(self.key.partition, end)], deadline, wake };
        shards.send(shards.shard_of(self.key.partition), Message::DelayFetch(delay)).await;
        self.watch = Some((end, woken));
    }

    fn needs_write(&self) -> bool {
        !self.queued.is_empty() || self.partition.has_changes()
    }

    fn start_write(&mut self, now: Instant) {
        if !self.needs_write() || self.write.is_some() || self.paused_until.is_some() {
            return;
        }
        let changes = self.partition.start_write();
        let (state_epoch, leader_epoch) = (self.state_epoch, self.leader_epoch.0);
        let operation = StateOperation::Write { state_epoch, leader_epoch, changes: changes.clone() };
        let result = self.service.call(&self.key, operation);
        self.write = Some(Write { started: now, changes, waiting: std::mem::take(&mut self.queued), result });
        self.service.stats.writes.add(1);
    }

    fn write_finished(&mut self, result: StateResult) -> Result<(), Fenced> {
        let Write { started, changes, waiting, .. } = self.write.take().expect("a write has finished");
        let result = match result {
            Ok(_) => {
                self.confirmed_at = started;
                self.partition.write_succeeded();
                Ok(())
            }
            Err(code) => {
                self.service.stats.failed_writes.add(1);
                if code != ErrorCode::CoordinatorNotAvailable || !self.service.router.is_open() {
                    return Err(Fenced);
                }
                // Without sessions, no message would end the retries of a replaced leader.
                self.follow_image()?;
                self.partition.repeat_write(changes);
                self.pause();
                Err(code.into())
            }
        };
        let (limits, now) = (self.limits(), self.service.tasks.now());
        for Waiting { reply, unsent } in waiting {
            let is_delivered = reply.send(result).is_ok() && result.is_ok();
            let Some((member, acquired)) = unsent else { continue };
            match is_delivered {
                true => self.partition.restart_locks(&member, &acquired, &limits, now),
                false => self.partition.withdraw(&member, &acquired),
            }
        }
        Ok(())
    }

    fn start_dead_letters(&mut self) {
        if self.dead_letters.is_none() {
            let letters = Vec::from_iter(self.partition.dead_letters(&self.limits()).take(LETTERS_MAX));
            self.dead_letters = (!letters.is_empty())
                .then(|| self.service.write_dead_letters(&self.key, self.leader_epoch, letters));
        }
    }

    /// Without sessions, only these checks end the retries after a change of the leader or of the state.
    fn dead_letters_finished(&mut self, count: Option<usize>) -> Result<(), Fenced> {
        self.dead_letters = None;
        self.partition.finish_dead_letters(count.filter(|_| self.service.router.is_open()).ok_or(Fenced)?);
        self.start_poll(self.service.tasks.now());
        self.follow_image()
    }

    fn start_poll(&mut self, now: Instant) {
        if self.poll.is_none() && now >= self.confirmed_at.max(self.polled_at) + POLL_INTERVAL {
            (self.poll, self.polled_at) = (Some(self.service.call(&self.key, StateOperation::Summary)), now);
        }
    }

    /// A replaced share coordinator may report old epochs, so a write decides whether to unload.
    fn poll_finished(&mut self, result: StateResult) {
        self.poll = None;
        if result.is_ok_and(|it| (it.state_epoch, it.leader_epoch) != (self.state_epoch, self.leader_epoch.0))
        {
            self.partition.require_write();
        }
    }

    /// Ends the expired locks, except those of records that wait for a write. Otherwise a slow share
    /// coordinator could take a record to its delivery limit before any member has received it.
    fn expire_locks(&mut self, now: Instant) {
        if self.partition.next_deadline().is_none_or(|at| now < at) {
            return;
        }
        let limits = self.limits();
        let waiting = self.queued.iter().chain(self.write.iter().flat_map(|write| &write.waiting));
        for (member, acquired) in waiting.filter_map(|it| it.unsent.as_ref()) {
            self.partition.restart_locks(member, acquired, &limits, now);
        }
        self.service.stats.lock_timeouts.add(self.partition.expire_locks(now, &limits) as u64);
    }

    /// Takes back the records of a member's fetches that still wait for a write.
    fn withdraw_unsent(&mut self, member: &str) {
        let is_members = |it: &mut Waiting| it.unsent.as_ref().is_some_and(|(holder, _)| &**holder == member);
        let lists =
            std::iter::once(&mut self.queued).chain(self.write.as_mut().map(|write| &mut write.waiting));
        for waiting in lists.flat_map(|list| list.extract_if(.., is_members).collect::<Vec<_>>()) {
            self.partition.withdraw(member, &waiting.unsent.expect("matched above").1);
        }
    }

    fn waiting_mut(&mut self) -> impl Iterator<Item = &mut Waiting> {
        self.queued.iter_mut().chain(self.write.iter_mut().flat_map(|write| &mut write.waiting))
    }

    fn follow_image(&mut self) -> Result<(), Fenced> {
        let image = self.service.image.load();
        if image.end() != self.config.1 {
            if self.service.led_epoch(&image, self.key.partition) != Ok(self.leader_epoch) {
                return Err(Fenced);
            }
            self.config = (self.service.group_config(&image, &self.key.group), image.end());
            self.partition.enable_dead_letters(self.service.has_dead_letters(&image, &self.key));
        }
        Ok(())
    }

    fn pause(&mut self) {
        self.paused_until = Some(self.service.tasks.now() + BACKOFF);
    }

    fn limits(&self) -> Limits {
        let ShareGroupConfig { lock_duration, deliveries_max, in_flight_max, may_renew, .. } = self.config.0;
        Limits { lock_duration, deliveries_max, in_flight_max, may_renew }
    }
}

fn acknowledge_error(error: AcknowledgeError) -> ShareError {
    let (code, message) = match error {
        AcknowledgeError::NotAcquired => (
            ErrorCode::InvalidRecordState,
            "The member does not hold the lock of a record. It may have expired.",
        ),
        AcknowledgeError::BeyondInFlight => {
            (ErrorCode::InvalidRequest, "An offset is beyond the acquired records.")
        }
        AcknowledgeError::RenewDisabled => {
            (ErrorCode::InvalidRecordState, "Renewing acquisition locks is not enabled for the group.")
        }
    };
    ShareError { code, message }
}
