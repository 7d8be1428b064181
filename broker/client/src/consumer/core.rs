//! The consumer's core, a state machine without I/O: decides which requests to send to each broker and
//! applies the responses to positions.

use super::aborted::AbortedTransactions;
use super::config::{ConsumeError, ConsumeErrorKind, ConsumerConfig, Start};
use super::position::{Position, Task};
use super::reading::{Consumed, FetchBuffer, Next};
use crate::metadata::Metadata;
pub(super) use crate::metadata::TopicPartition;
use bytes::Bytes;
use model::time::Instant;
use model::{LeaderEpoch, TopicId};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;

/// A request for one broker. Each partition carries the leader epoch that the consumer believes is current.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct BrokerRequest {
    pub(super) id: u64,
    pub(super) query: Query,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Query {
    /// ListOffsets, with the timestamp to look up (or -1 or -2).
    Offsets(Vec<(TopicPartition, LeaderEpoch, i64)>),
    /// OffsetForLeaderEpoch, with the epoch whose end offset is needed.
    EpochEnds(Vec<(TopicPartition, LeaderEpoch, LeaderEpoch)>),
    /// Fetch, with the fetch offset.
    Records(Vec<(TopicPartition, LeaderEpoch, i64)>),
}

impl Query {
    /// The partitions in the request.
    pub(super) fn partitions(&self) -> Vec<TopicPartition> {
        match self {
            Query::Offsets(entries) | Query::Records(entries) => {
                entries.iter().map(|(key, ..)| key.clone()).collect()
            }
            Query::EpochEnds(entries) => entries.iter().map(|(key, ..)| key.clone()).collect(),
        }
    }
}

/// The result for one partition in a response.
#[derive(Debug)]
pub(super) enum PartitionResult {
    Offset {
        offset: Option<i64>,
        epoch: LeaderEpoch,
    },
    EpochEnd(Option<(LeaderEpoch, i64)>),
    /// `stable` is the last stable offset and the aborted transactions, if the fetch was `read_committed`.
    Records {
        records: Bytes,
        high_watermark: i64,
        stable: Option<(i64, AbortedTransactions)>,
    },
    Error(ErrorCode),
}

/// An in-flight request.
#[derive(Debug)]
struct InFlight {
    node: i32,
    since: Instant,
    is_fetch: bool,
    partitions: Vec<TopicPartition>,
}

#[derive(Debug)]
pub(super) struct Core {
    config: ConsumerConfig,
    positions: BTreeMap<TopicPartition, Position>,
    in_flight: BTreeMap<u64, InFlight>,
    next_request: u64,
    /// The partition at which the last full poll stopped. The next poll starts after it.
    last_served: Option<TopicPartition>,
    /// A poll ends once its records take this much memory.
    pub(super) poll_bytes_max: usize,
    errors: VecDeque<ConsumeError>,
}

impl Core {
    pub(super) fn new(config: ConsumerConfig) -> Core {
        Core {
            config,
            positions: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            next_request: 0,
            last_served: None,
            poll_bytes_max: usize::MAX,
            errors: VecDeque::new(),
        }
    }

    pub(super) fn config(&self) -> &ConsumerConfig {
        &self.config
    }

    /// Starts reading a partition at `start`, replacing any existing position.
    pub(super) fn assign(&mut self, key: TopicPartition, start: Start) {
        self.positions.insert(key, Position::new(start));
    }

    /// Resolves `start` to an offset without fetching records.
    pub(super) fn locate(&mut self, key: TopicPartition, start: Start) {
        self.positions.insert(key, Position::locating(start));
    }

    /// Whether every partition has a known offset.
    pub(super) fn is_located(&self) -> bool {
        self.positions.values().all(|position| position.offset().is_some())
    }

    pub(super) fn unassign(&mut self, key: &TopicPartition) {
        self.positions.remove(key);
    }

    pub(super) fn position(&self, key: &TopicPartition) -> Option<&Position> {
        self.positions.get(key)
    }

    /// Whether every partition was at its end as of its last fetch.
    pub(super) fn is_at_end(&self) -> bool {
        self.positions.values().all(Position::is_at_end)
    }

    /// The brokers for which there is a request to send.
    pub(super) fn nodes(&mut self, metadata: &Metadata, now: Instant) -> Vec<i32> {
        self.tasks(metadata, now).into_keys().collect()
    }

    /// Builds the requests to send now to the `ready` brokers.
    pub(super) fn next_requests(
        &mut self,
        metadata: &Metadata,
        now: Instant,
        ready: &BTreeSet<i32>,
    ) -> Vec<(i32, BrokerRequest)> {
        let tasks = self.tasks(metadata, now);
        let fetching: BTreeSet<i32> = self
            .in_flight
            .values()
            .filter(|in_flight| in_flight.is_fetch)
            .map(|in_flight| in_flight.node)
            .collect();
        let mut next_requests = Vec::new();
        for (node, tasks) in tasks {
            if !ready.contains(&node) {
                continue;
            }
            let (mut offsets, mut ends, mut records) = (Vec::new(), Vec::new(), Vec::new());
            for (key, epoch, task) in tasks {
                match task {
                    Task::List(timestamp) => offsets.push((key, epoch, timestamp)),
                    Task::Validate(last) => ends.push((key, epoch, last)),
                    Task::Fetch(offset) => records.push((key, epoch, offset)),
                }
            }
            if !offsets.is_empty() {
                next_requests.push((node, self.start_request(node, Query::Offsets(offsets), now)));
            }
            if !ends.is_empty() {
                next_requests.push((node, self.start_request(node, Query::EpochEnds(ends), now)));
            }
            if !records.is_empty() && !fetching.contains(&node) {
                next_requests.push((node, self.start_request(node, Query::Records(records), now)));
            }
        }
        next_requests
    }

    /// The pending work, grouped by leader.
    fn tasks(
        &mut self,
        metadata: &Metadata,
        now: Instant,
    ) -> BTreeMap<i32, Vec<(TopicPartition, LeaderEpoch, Task)>> {
        let mut tasks: BTreeMap<i32, Vec<(TopicPartition, LeaderEpoch, Task)>> = BTreeMap::new();
        for key in round_robin(&self.positions, self.last_served.as_ref()) {
            let position = self.positions.get_mut(&key).expect("listed");
            let topic = metadata.topic(&key.0);
            let checked = position
                .check_topic_id(topic.map_or(TopicId::default(), |topic| topic.id), &self.config)
                .and(
                    position
                        .check_topic_exists(metadata.unknown_for(&key.0).unwrap_or_default(), &self.config),
                )
                .and_then(|()| position.check_authorized(metadata.error(&key.0)));
            if let Err(kind) = checked {
                self.error(&key, kind);
                continue;
            }
            let Some(leader) = topic.and_then(|topic| topic.partitions.get(&key.1)).copied() else {
                continue;
            };
            let Some(node) = leader.node else { continue };
            if let Some(task) = position.task(leader, now) {
                tasks.entry(node).or_default().push((key, position.epoch(), task));
            }
        }
        tasks
    }

    fn start_request(&mut self, node: i32, query: Query, now: Instant) -> BrokerRequest {
        let request = self.next_request;
        self.next_request += 1;
        let keys = query.partitions();
        for key in &keys {
            self.positions
                .get_mut(key)
                .expect("a partition with a task is assigned")
                .in_flight(request, node);
        }
        let is_fetch = matches!(query, Query::Records(_));
        self.in_flight.insert(request, InFlight { node, since: now, is_fetch, partitions: keys });
        BrokerRequest { id: request, query }
    }

    /// Applies a response. Partitions missing from it are retried after a backoff. Returns true if the
    /// metadata may be stale.
    pub(super) fn handle_response(
        &mut self,
        request: u64,
        mut results: BTreeMap<TopicPartition, PartitionResult>,
        now: Instant,
        random: u64,
    ) -> bool {
        let in_flight = self.in_flight.remove(&request).expect("the request is in flight");
        let mut stale = false;
        for key in in_flight.partitions {
            // The partition may have been reassigned or unassigned since the request.
            let Some(position) = self.positions.get_mut(&key) else { continue };
            if !position.accept_response(request) {
                continue;
            }
            let outcome = match results.remove(&key) {
                None => {
                    position.failed(now, &self.config, random);
                    Ok(())
                }
                Some(PartitionResult::Offset { offset, epoch }) => {
                    position.on_offset_listed(offset, epoch);
                    Ok(())
                }
                // The broker is a former leader with stale metadata. Only the current leader can validate the
                // position.
                Some(PartitionResult::EpochEnd(_)) if position.is_ahead_of_leader() => {
                    stale = true;
                    position.failed(now, &self.config, random);
                    Ok(())
                }
                Some(PartitionResult::EpochEnd(end)) => position.on_epoch_end(end, &self.config),
                Some(PartitionResult::Records { records, high_watermark, stable }) => {
                    let (last_stable_offset, aborted) = stable.unzip();
                    let fetched = FetchBuffer::new(records).without(aborted.unwrap_or_default());
                    position.on_fetched(fetched, high_watermark, last_stable_offset);
                    Ok(())
                }
                Some(PartitionResult::Error(ErrorCode::OffsetOutOfRange)) => {
                    position.out_of_range(&self.config)
                }
                // The code is retriable only for a producer. Kafka's consumer reports it too, and a leader
                // that can repair the batch from another replica returns a storage error instead.
                Some(PartitionResult::Error(code @ ErrorCode::CorruptMessage)) => {
                    Err(position.on_fatal_error(code))
                }
                Some(PartitionResult::Error(code)) if code.is_retriable() => {
                    stale = true;
                    position.failed(now, &self.config, random);
                    Ok(())
                }
                // An unknown server error may be transient.
                Some(PartitionResult::Error(ErrorCode::UnknownServerError)) => {
                    position.failed(now, &self.config, random);
                    Ok(())
                }
                // The broker does not support OffsetForLeaderEpoch.
                Some(PartitionResult::Error(ErrorCode::UnsupportedVersion)) if position.skip_validation() => {
                    Ok(())
                }
                Some(PartitionResult::Error(code)) => Err(position.on_fatal_error(code)),
            };
            if let Err(kind) = outcome {
                self.error(&key, kind);
            }
        }
        stale
    }

    /// Returns fetched records up to the poll limit, visiting the partitions in round-robin order.
    pub(super) fn poll(&mut self) -> Vec<Consumed> {
        let (mut polled, mut bytes, mut previous) = (Vec::new(), 0, self.last_served.clone());
        for key in round_robin(&self.positions, self.last_served.as_ref()) {
            let position = self.positions.get_mut(&key).expect("listed");
            while position.has_fetched()
                && polled.len() < self.config.poll_records_max
                && bytes < self.poll_bytes_max
            {
                let from = position.offset().expect("a partition with fetched records has an offset");
                match position.fetched().next(from, self.config.batch_bytes_max) {
                    Ok(Next::Record(record, epoch, next)) => {
                        position.advance(next, epoch);
                        let record = consumed(&key, *record, epoch);
                        bytes += record.memory_bytes();
                        polled.push(record);
                    }
                    Ok(Next::Skipped(epoch, next)) => position.advance(next, epoch),
                    Ok(Next::End) => {}
                    Err(error) => {
                        let kind = position.corrupt(error.to_string());
                        self.error(&key, kind);
                        break;
                    }
                }
            }
            if polled.len() >= self.config.poll_records_max {
                self.last_served = Some(key);
                break;
            }
            if bytes >= self.poll_bytes_max {
                // The next poll finishes this partition first, so only one batch is decompressed at a time.
                self.last_served = if self.positions[&key].has_fetched() { previous } else { Some(key) };
                break;
            }
            previous = Some(key);
        }
        polled
    }

    /// Reports a failed login or certificate check once, as an error of the first partition.
    pub(super) fn authentication_failed(&mut self, code: ErrorCode) {
        if let Some(key) = self.positions.keys().next().cloned() {
            self.error(&key, ConsumeErrorKind::Refused(code));
        }
    }

    /// Takes the oldest error that has not been reported yet.
    pub(super) fn next_error(&mut self) -> Option<ConsumeError> {
        self.errors.pop_front()
    }

    /// The brokers whose responses are so late that the consumer should refresh its metadata from other
    /// brokers.
    pub(super) fn unresponsive_brokers(&self, now: Instant) -> BTreeSet<i32> {
        self.response_deadlines().filter(|(_, at)| *at <= now).map(|(node, _)| node).collect()
    }

    /// The next time after `now` at which a timer creates new work.
    pub(super) fn wake(&self, now: Instant) -> Option<Instant> {
        let positions = self.positions.values().filter_map(Position::wake);
        positions.chain(self.response_deadlines().map(|(_, at)| at)).filter(|at| *at > now).min()
    }

    /// The broker of each in-flight request, and the time at which it counts as unresponsive.
    fn response_deadlines(&self) -> impl Iterator<Item = (i32, Instant)> {
        let timeout = self.config.max_wait + self.config.patience;
        self.in_flight.values().map(move |in_flight| (in_flight.node, in_flight.since + timeout))
    }

    fn error(&mut self, (topic, partition): &TopicPartition, kind: ConsumeErrorKind) {
        let offset = self.positions[&(topic.clone(), *partition)].offset().unwrap_or(-1);
        self.errors.push_back(ConsumeError {
            topic: topic.clone(),
            partition: *partition,
            offset,
            trouble: kind,
        });
    }
}

/// All partitions in round-robin order, starting after `last_served`.
fn round_robin(
    positions: &BTreeMap<TopicPartition, Position>,
    last_served: Option<&TopicPartition>,
) -> Vec<TopicPartition> {
    let Some(last_served) = last_served else { return positions.keys().cloned().collect() };
    let after = positions.range((Bound::Excluded(last_served), Bound::Unbounded));
    let before = positions.range((Bound::Unbounded, Bound::Included(last_served)));
    after.chain(before).map(|(key, _)| key.clone()).collect()
}

fn consumed(
    (topic, partition): &TopicPartition,
    record: records::batch::Record,
    epoch: LeaderEpoch,
) -> Consumed {
    Consumed {
        topic: topic.clone(),
        partition: *partition,
        offset: record.offset.0,
        timestamp_ms: record.timestamp.0,
        leader_epoch: epoch.0,
        key: record.key,
        value: record.value,
        headers: record.headers.into_iter().map(|header| (header.key, header.value)).collect(),
    }
}

#[cfg(test)]
#[path = "core_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "core_test.rs"]
mod tests;
