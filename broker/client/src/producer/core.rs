//! The producer's core, a state machine without I/O: partitions records, builds the requests for each broker
//! and applies the responses.
//!
//! The task calls [`Core::tick`] with the current metadata, [`Core::nodes`] for the brokers with ready
//! batches, and [`Core::request`] for each connected one. It passes responses to [`Core::handle_response`]
//! and collects results from [`Core::take_outcomes`].

use super::batch::ProducerIdAndEpoch;
use super::config::ProducerConfig;
use super::partition_queue::{PartitionQueue, QueueContext, RecordOutcome};
use super::partitioner::Partitioner;
use super::record::{Cause, Record, Undelivered};
use super::retry_policy::Attempt;
pub(super) use crate::metadata::TopicPartition;
use crate::metadata::{Leader, Metadata};
use bytes::Bytes;
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;

/// The current time and a random value, passed in so that the core reads no clock or random source.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment {
    pub(super) now: Instant,
    /// A random value for jitter and partition choice.
    pub(super) random: u64,
}

/// The batches to send to one broker in one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ProduceBatches {
    pub(super) request: u64,
    pub(super) batches: Vec<(TopicPartition, Bytes)>,
}

/// An in-flight request.
#[derive(Debug)]
struct InFlight {
    node: i32,
    since: Instant,
    batches: BTreeMap<TopicPartition, u64>,
}

/// A record that waits for its topic's metadata.
#[derive(Debug)]
struct WaitingRecord {
    ticket: u64,
    record: Record,
    wall_ms: i64,
    created: Instant,
}

/// The state of the producer ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ProducerIdState {
    /// InitProducerId must be sent, but not before this time.
    Needed(Instant),
    /// InitProducerId has been in flight since this time.
    Requested(Instant),
    Assigned(ProducerIdAndEpoch),
    /// InitProducerId failed with a non-retriable error.
    Failed(ErrorCode),
    /// The transaction manager has not provided a producer ID yet.
    Awaited,
}

impl ProducerIdState {
    /// The time at which to send InitProducerId, if it is needed.
    fn due(self, timeout: Duration) -> Option<Instant> {
        match self {
            ProducerIdState::Needed(not_before) => Some(not_before),
            ProducerIdState::Requested(since) => Some(since + timeout),
            ProducerIdState::Assigned(_) | ProducerIdState::Failed(_) | ProducerIdState::Awaited => None,
        }
    }
}

#[derive(Debug)]
pub(super) struct Core {
    config: ProducerConfig,
    queues: BTreeMap<TopicPartition, PartitionQueue>,
    waiting: BTreeMap<String, VecDeque<WaitingRecord>>,
    partitioner: Partitioner,
    producer_id: ProducerIdState,
    /// The number of consecutive InitProducerId failures.
    producer_id_failures: u32,
    in_flight: BTreeMap<u64, InFlight>,
    next_request: u64,
    next_ticket: u64,
    /// The partition that was last added to a request. The next request starts after it.
    last_served: Option<TopicPartition>,
    flushing: bool,
    waiting_charge: usize,
    take_outcomes: Vec<RecordOutcome>,
    /// For a transactional producer, the partitions in the open transaction. The others get no batches.
    transaction: Option<BTreeSet<TopicPartition>>,
}

impl Core {
    pub(super) fn new(config: ProducerConfig) -> Core {
        Core {
            config,
            queues: BTreeMap::new(),
            waiting: BTreeMap::new(),
            partitioner: Partitioner::default(),
            producer_id: ProducerIdState::Needed(Instant(0)),
            producer_id_failures: 0,
            in_flight: BTreeMap::new(),
            next_request: 0,
            next_ticket: 0,
            last_served: None,
            flushing: false,
            waiting_charge: 0,
            take_outcomes: Vec::new(),
            transaction: None,
        }
    }

    /// Creates the core of a transactional producer. The transaction manager provides its producer ID.
    pub(super) fn transactional(config: ProducerConfig) -> Core {
        Core {
            producer_id: ProducerIdState::Awaited,
            transaction: Some(BTreeSet::new()),
            ..Core::new(config)
        }
    }

    /// Uses the producer ID and epoch that the transaction coordinator assigned, from sequence 0.
    pub(super) fn start_epoch(&mut self, identity: ProducerIdAndEpoch) {
        self.producer_id = ProducerIdState::Assigned(identity);
        self.queues.values_mut().for_each(PartitionQueue::restart_sequence);
    }

    /// The partitions that have records but are not in the transaction yet.
    pub(super) fn partitions_to_add(&self) -> Vec<TopicPartition> {
        let waiting = self.queues.iter().filter(|(key, queue)| !queue.is_empty() && !self.may_send(key));
        waiting.map(|(key, _)| key.clone()).collect()
    }

    /// Allows batches for these partitions until the transaction ends.
    pub(super) fn add_partitions(&mut self, partitions: Vec<TopicPartition>) {
        self.transaction.as_mut().expect("the producer is transactional").extend(partitions);
    }

    /// Removes all partitions from the transaction.
    pub(super) fn end_transaction(&mut self) {
        self.transaction.as_mut().expect("the producer is transactional").clear();
    }

    /// Whether a Produce request is in flight to a broker that does not count as unresponsive.
    pub(super) fn expects_response(&self, now: Instant) -> bool {
        self.in_flight.values().any(|in_flight| in_flight.since + self.config.patience > now)
    }

    pub(super) fn config(&self) -> &ProducerConfig {
        &self.config
    }

    /// Accepts a record and returns its ticket.
    pub(super) fn push(
        &mut self,
        record: Record,
        wall_ms: i64,
        metadata: &mut Metadata,
        moment: Moment,
    ) -> u64 {
        let ticket = self.next_ticket;
        self.next_ticket += 1;
        let (bytes, bytes_max) = (record.bytes_max(), self.config.request_bytes_max);
        let rejection = if bytes > bytes_max {
            Some(Cause::TooLarge { bytes, bytes_max })
        } else if !metadata.want(&record.topic) {
            Some(Cause::TooManyTopics)
        } else if let ProducerIdState::Failed(code) = self.producer_id {
            Some(Cause::NoProducerId(code))
        } else {
            None
        };
        if let Some(cause) = rejection {
            self.take_outcomes.push((ticket, Err(Undelivered { cause, definite: true })));
            return ticket;
        }
        // The record fails, but a later one should succeed once an ACL allows it.
        if metadata.error(&record.topic) == Some(ErrorCode::TopicAuthorizationFailed) {
            metadata.stale();
        }
        let waiting = WaitingRecord { ticket, record, wall_ms, created: moment.now };
        if self.waiting.contains_key(&waiting.record.topic) || metadata.topic(&waiting.record.topic).is_none()
        {
            self.waiting_charge += bytes;
            self.waiting.entry(waiting.record.topic.clone()).or_default().push_back(waiting);
        } else {
            self.enqueue(waiting, metadata, moment);
        }
        ticket
    }

    /// The buffer bytes used by records without an outcome.
    pub(super) fn charge(&self) -> usize {
        self.waiting_charge + self.queues.values().map(PartitionQueue::charge).sum::<usize>()
    }

    /// Sets whether batches are sent without waiting for `linger`.
    pub(super) fn flush(&mut self, flushing: bool) {
        self.flushing = flushing;
    }

    /// Partitions waiting records, expires overdue batches and abandons requests to former leaders.
    pub(super) fn tick(&mut self, metadata: &Metadata, moment: Moment) {
        self.enqueue_waiting(metadata, moment);
        let context = QueueContext {
            now: moment.now,
            config: &self.config,
            flushing: self.flushing,
            random: moment.random,
        };
        for ((topic, partition), partition_queue) in &mut self.queues {
            if partition_queue.is_empty() {
                continue;
            }
            if let Some(leader) = metadata.leader(topic, *partition) {
                partition_queue.abandon(leader, context);
            }
            partition_queue.tick(context, &mut self.take_outcomes);
            if let ProducerIdState::Assigned(identity) = self.producer_id
                && partition_queue.has_spent(identity)
                && partition_queue.needs_identity(&self.config)
            {
                self.producer_id = ProducerIdState::Needed(moment.now);
            }
        }
        if let ProducerIdState::Failed(code) = self.producer_id {
            self.abort(&Cause::NoProducerId(code));
        }
    }

    /// Whether to send InitProducerId now. Any broker can serve it, so a slow request is repeated elsewhere.
    pub(super) fn needs_producer_id(&self, now: Instant) -> bool {
        self.producer_id.due(self.config.patience).is_some_and(|due| due <= now)
            && self.queues.values().any(|partition_queue| partition_queue.needs_identity(&self.config))
    }

    /// Records that InitProducerId was sent.
    pub(super) fn producer_id_requested(&mut self, now: Instant) {
        self.producer_id = ProducerIdState::Requested(now);
    }

    /// Applies the result of InitProducerId. `Err(None)` means that no response arrived.
    pub(super) fn on_producer_id(
        &mut self,
        result: Result<ProducerIdAndEpoch, Option<ErrorCode>>,
        moment: Moment,
    ) {
        // Another broker has already responded.
        if matches!(self.producer_id, ProducerIdState::Assigned(_) | ProducerIdState::Failed(_)) {
            return;
        }
        self.producer_id = match result {
            Ok(identity) => {
                self.producer_id_failures = 0;
                ProducerIdState::Assigned(identity)
            }
            Err(Some(code)) if !code.is_retriable() => ProducerIdState::Failed(code),
            Err(_) => {
                self.producer_id_failures = self.producer_id_failures.saturating_add(1);
                ProducerIdState::Needed(
                    moment.now + self.config.backoff.after(self.producer_id_failures, moment.random),
                )
            }
        };
    }

    /// The brokers that have a ready batch and are below the in-flight limit.
    pub(super) fn nodes(&self, metadata: &Metadata, moment: Moment) -> BTreeSet<i32> {
        let mut nodes = BTreeSet::new();
        for (key, partition_queue) in &self.queues {
            let Some((node, leader)) = leader(metadata, key) else { continue };
            if !nodes.contains(&node)
                && self.may_send(key)
                && partition_queue
                    .ready(leader, self.identity(partition_queue), self.context(moment))
                    .is_some()
            {
                nodes.insert(node);
            }
        }
        for in_flight in self.in_flight.values() {
            let count = self.in_flight.values().filter(|other| other.node == in_flight.node).count();
            if count >= self.config.in_flight_max {
                nodes.remove(&in_flight.node);
            }
        }
        nodes
    }

    /// Builds the next request for a broker and marks its batches as in flight.
    pub(super) fn request(
        &mut self,
        node: i32,
        metadata: &Metadata,
        moment: Moment,
    ) -> Option<ProduceBatches> {
        let count = self.in_flight.values().filter(|in_flight| in_flight.node == node).count();
        if count >= self.config.in_flight_max {
            return None;
        }
        let request = self.next_request;
        let mut bytes_left = self.config.request_bytes_max;
        let (mut batches, mut ids) = (Vec::new(), BTreeMap::new());
        for key in self.round_robin() {
            let Some((_, leader)) =
                leader(metadata, &key).filter(|(leads, _)| *leads == node && self.may_send(&key))
            else {
                continue;
            };
            let partition_queue = &self.queues[&key];
            let identity = self.identity(partition_queue);
            let Some(bytes) = partition_queue.ready(leader, identity, self.context(moment)) else { continue };
            // A batch above the size limit is sent in a request of its own.
            if bytes > bytes_left && !batches.is_empty() {
                continue;
            }
            bytes_left = bytes_left.saturating_sub(bytes);
            let partition_queue = self.queues.get_mut(&key).expect("the queue was looked up above");
            let (id, batch) = partition_queue.take(request, node, leader, identity, &self.config);
            ids.insert(key.clone(), id);
            self.last_served = Some(key.clone());
            batches.push((key, batch));
        }
        if batches.is_empty() {
            return None;
        }
        // Adjacent partitions of a topic share one entry in the request.
        batches.sort_by(|(a, _): &(TopicPartition, Bytes), (b, _)| a.cmp(b));
        self.next_request += 1;
        self.in_flight.insert(request, InFlight { node, since: moment.now, batches: ids });
        Some(ProduceBatches { request, batches })
    }

    /// Applies a response by partition. `others` is the result for the partitions that it omits.
    pub(super) fn handle_response(
        &mut self,
        request: u64,
        mut attempts: BTreeMap<TopicPartition, Attempt>,
        others: &Attempt,
        moment: Moment,
    ) {
        let in_flight = self.in_flight.remove(&request).expect("the request is in flight");
        let context = QueueContext {
            now: moment.now,
            config: &self.config,
            flushing: self.flushing,
            random: moment.random,
        };
        for (key, id) in in_flight.batches {
            let attempt = attempts.remove(&key).unwrap_or_else(|| others.clone());
            let partition_queue = self.queues.get_mut(&key).expect("partition queues are never removed");
            partition_queue.on_attempt_ended(request, id, attempt, context, &mut self.take_outcomes);
        }
    }

    /// The brokers whose responses are so late that the producer should refresh its metadata from other
    /// brokers.
    pub(super) fn unresponsive_brokers(&self, now: Instant) -> BTreeSet<i32> {
        let is_late = |in_flight: &&InFlight| in_flight.since + self.config.patience <= now;
        self.in_flight.values().filter(is_late).map(|in_flight| in_flight.node).collect()
    }

    /// Fails all records that have no outcome yet.
    pub(super) fn abort(&mut self, cause: &Cause) {
        for waiting in std::mem::take(&mut self.waiting).into_values().flatten() {
            let error = Undelivered { cause: cause.clone(), definite: true };
            self.take_outcomes.push((waiting.ticket, Err(error)));
        }
        self.waiting_charge = 0;
        for partition_queue in self.queues.values_mut() {
            partition_queue.abort(cause, &mut self.take_outcomes);
        }
    }

    /// Takes the outcomes that have accumulated since the last call.
    pub(super) fn take_outcomes(&mut self) -> Vec<RecordOutcome> {
        std::mem::take(&mut self.take_outcomes)
    }

    /// The next time after `now` at which a timer creates new work.
    pub(super) fn wake(&self, now: Instant) -> Option<Instant> {
        let queues = self.queues.values().flat_map(|partition_queue| partition_queue.wakes(&self.config));
        let waiting = self.waiting.values().filter_map(VecDeque::front);
        let waiting = waiting.map(|waiting| waiting.created + self.config.delivery_timeout);
        let suspected = self.in_flight.values().map(|in_flight| in_flight.since + self.config.patience);
        let producer_id = self.producer_id.due(self.config.patience);
        queues.chain(waiting).chain(suspected).chain(producer_id).filter(|at| *at > now).min()
    }

    fn may_send(&self, key: &TopicPartition) -> bool {
        self.transaction.as_ref().is_none_or(|partitions| partitions.contains(key))
    }

    fn context(&self, moment: Moment) -> QueueContext<'_> {
        QueueContext { now: moment.now, config: &self.config, flushing: self.flushing, random: moment.random }
    }

    /// The producer ID for a queue that has none yet, unless the queue has exhausted it.
    fn identity(&self, partition_queue: &PartitionQueue) -> Option<ProducerIdAndEpoch> {
        match self.producer_id {
            ProducerIdState::Assigned(identity) if !partition_queue.has_spent(identity) => Some(identity),
            _ => None,
        }
    }

    /// All partitions in round-robin order, starting after `last_served`.
    fn round_robin(&self) -> Vec<TopicPartition> {
        let Some(last_served) = &self.last_served else { return self.queues.keys().cloned().collect() };
        let after = self.queues.range((Bound::Excluded(last_served), Bound::Unbounded));
        let before = self.queues.range((Bound::Unbounded, Bound::Included(last_served)));
        after.chain(before).map(|(key, _)| key.clone()).collect()
    }

    fn enqueue_waiting(&mut self, metadata: &Metadata, moment: Moment) {
        let topics: Vec<String> = self.waiting.keys().cloned().collect();
        for topic in topics {
            let error = metadata.error(&topic);
            let fatal = error.filter(|code| !code.is_retriable());
            let mut queue = self.waiting.remove(&topic).expect("listed above");
            while let Some(first) = queue.front() {
                let overdue = first.created + self.config.delivery_timeout <= moment.now;
                if metadata.topic(&topic).is_none() && fatal.is_none() && !overdue {
                    break;
                }
                let first = queue.pop_front().expect("the queue is not empty");
                self.waiting_charge -= first.record.bytes_max();
                let cause = match fatal {
                    Some(code) => Cause::Refused { code, words: None },
                    None if metadata.topic(&topic).is_some() => {
                        self.enqueue(first, metadata, moment);
                        continue;
                    }
                    None => Cause::Overdue { last: error },
                };
                self.take_outcomes.push((first.ticket, Err(Undelivered { cause, definite: true })));
            }
            if !queue.is_empty() {
                self.waiting.insert(topic, queue);
            }
        }
    }

    /// Adds a record to its partition's queue. The topic's metadata must be known.
    fn enqueue(&mut self, waiting: WaitingRecord, metadata: &Metadata, moment: Moment) {
        let WaitingRecord { ticket, record, wall_ms, created } = waiting;
        let topic = metadata.topic(&record.topic).expect("the topic's metadata is known");
        let partition = match record.partition {
            Some(partition) => topic.partitions.contains_key(&partition).then_some(partition),
            None => self.partitioner.choose(
                (&record.topic, topic),
                record.key.as_deref(),
                record.bytes_max(),
                self.config.batch_bytes,
                moment.random,
            ),
        };
        let Some(partition) = partition else {
            let error = Undelivered { cause: Cause::NoPartition, definite: true };
            return self.take_outcomes.push((ticket, Err(error)));
        };
        let context = QueueContext {
            now: created,
            config: &self.config,
            flushing: self.flushing,
            random: moment.random,
        };
        let partition_queue = self
            .queues
            .entry((record.topic.clone(), partition))
            .or_insert_with(|| PartitionQueue::new(partition, self.transaction.is_some()));
        partition_queue.push(ticket, &record, wall_ms, context);
    }
}

/// The leader of a partition, if it has one.
fn leader(metadata: &Metadata, (topic, partition): &TopicPartition) -> Option<(i32, Leader)> {
    let leader = metadata.leader(topic, *partition)?;
    Some((leader.node?, leader))
}

#[cfg(test)]
#[path = "core_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "core_test.rs"]
mod tests;
