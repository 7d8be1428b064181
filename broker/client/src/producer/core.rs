//! The producer's pure core: partitions records, builds the requests for each broker and applies the
//! responses.
//!
//! The task calls [`Core::tick`] with the current metadata, [`Core::nodes`] for the brokers with ready
//! batches, and [`Core::request`] for each connected one. It passes responses to [`Core::handle_response`]
//! and collects results from [`Core::take_outcomes`].

use super::batch::Identity;
use super::config::ProducerConfig;
use super::partition_queue::{Around, Fate, Lane};
use super::partitioner::Partitioner;
use super::record::{Cause, Record, Undelivered};
use super::retry_policy::Attempt;
use crate::metadata::{Leader, Metadata};
use bytes::Bytes;
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;

/// A topic name and a partition index.
pub(super) type Place = (String, i32);

/// The current time and a random value, passed in to keep the core pure.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment {
    pub(super) now: Instant,
    /// A random value for jitter and partition choice.
    pub(super) draw: u64,
}

/// The batches to send to one broker in one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ask {
    pub(super) request: u64,
    pub(super) batches: Vec<(Place, Bytes)>,
}

/// An in-flight request.
#[derive(Debug)]
struct UnderWay {
    node: i32,
    since: Instant,
    batches: BTreeMap<Place, u64>,
}

/// A record that waits for its topic's metadata.
#[derive(Debug)]
struct Unplaced {
    ticket: u64,
    record: Record,
    wall_ms: i64,
    created: Instant,
}

/// The state of the producer ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Naming {
    /// InitProducerId must be sent, but not before this time.
    Unnamed(Instant),
    /// InitProducerId has been in flight since this time.
    Asked(Instant),
    Named(Identity),
    /// InitProducerId failed with a non-retriable error.
    Refused(ErrorCode),
}

impl Naming {
    /// The time at which to send InitProducerId, if it is needed.
    fn due(self, patience: Duration) -> Option<Instant> {
        match self {
            Naming::Unnamed(not_before) => Some(not_before),
            Naming::Asked(since) => Some(since + patience),
            Naming::Named(_) | Naming::Refused(_) => None,
        }
    }
}

#[derive(Debug)]
pub(super) struct Core {
    rules: ProducerConfig,
    lanes: BTreeMap<Place, Lane>,
    unplaced: BTreeMap<String, VecDeque<Unplaced>>,
    partitioner: Partitioner,
    naming: Naming,
    /// The number of consecutive InitProducerId failures.
    unnamed: u32,
    under_way: BTreeMap<u64, UnderWay>,
    next_request: u64,
    next_ticket: u64,
    /// The partition that was last added to a request. The next request starts after it.
    served: Option<Place>,
    flushing: bool,
    unplaced_charge: usize,
    fates: Vec<Fate>,
}

impl Core {
    pub(super) fn new(rules: ProducerConfig) -> Core {
        Core {
            rules,
            lanes: BTreeMap::new(),
            unplaced: BTreeMap::new(),
            partitioner: Partitioner::default(),
            naming: Naming::Unnamed(Instant(0)),
            unnamed: 0,
            under_way: BTreeMap::new(),
            next_request: 0,
            next_ticket: 0,
            served: None,
            flushing: false,
            unplaced_charge: 0,
            fates: Vec::new(),
        }
    }

    pub(super) fn rules(&self) -> &ProducerConfig {
        &self.rules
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
        let (bytes, bytes_max) = (record.bytes_max(), self.rules.request_bytes_max);
        let refusal = if bytes > bytes_max {
            Some(Cause::TooLarge { bytes, bytes_max })
        } else if !metadata.want(&record.topic) {
            Some(Cause::TooManyTopics)
        } else if let Naming::Refused(code) = self.naming {
            Some(Cause::NoProducerId(code))
        } else {
            None
        };
        if let Some(cause) = refusal {
            self.fates.push((ticket, Err(Undelivered { cause, definite: true })));
            return ticket;
        }
        let unplaced = Unplaced { ticket, record, wall_ms, created: moment.now };
        if self.unplaced.contains_key(&unplaced.record.topic)
            || metadata.topic(&unplaced.record.topic).is_none()
        {
            self.unplaced_charge += bytes;
            self.unplaced.entry(unplaced.record.topic.clone()).or_default().push_back(unplaced);
        } else {
            self.place(unplaced, metadata, moment);
        }
        ticket
    }

    /// The buffer bytes used by records without an outcome.
    pub(super) fn charge(&self) -> usize {
        self.unplaced_charge + self.lanes.values().map(Lane::charge).sum::<usize>()
    }

    /// Sets whether batches are sent without waiting for `linger`.
    pub(super) fn flush(&mut self, flushing: bool) {
        self.flushing = flushing;
    }

    /// Partitions waiting records, expires overdue batches and abandons requests to former leaders.
    pub(super) fn tick(&mut self, metadata: &Metadata, moment: Moment) {
        self.place_all(metadata, moment);
        let around =
            Around { now: moment.now, rules: &self.rules, flushing: self.flushing, draw: moment.draw };
        for ((topic, partition), lane) in &mut self.lanes {
            if lane.is_empty() {
                continue;
            }
            if let Some(leader) = metadata.leader(topic, *partition) {
                lane.abandon(leader, around);
            }
            lane.tick(around, &mut self.fates);
            if let Naming::Named(identity) = self.naming
                && lane.has_spent(identity)
                && lane.needs_identity(&self.rules)
            {
                self.naming = Naming::Unnamed(moment.now);
            }
        }
        if let Naming::Refused(code) = self.naming {
            self.abort(&Cause::NoProducerId(code));
        }
    }

    /// Whether to send InitProducerId now. Any broker can serve it, so a slow request is repeated elsewhere.
    pub(super) fn wants_name(&self, now: Instant) -> bool {
        self.naming.due(self.rules.patience).is_some_and(|due| due <= now)
            && self.lanes.values().any(|lane| lane.needs_identity(&self.rules))
    }

    /// Records that InitProducerId was sent.
    pub(super) fn name_asked(&mut self, now: Instant) {
        self.naming = Naming::Asked(now);
    }

    /// Applies the result of InitProducerId. `Err(None)` means that no response arrived.
    pub(super) fn named(&mut self, answer: Result<Identity, Option<ErrorCode>>, moment: Moment) {
        // Another broker has already responded.
        if matches!(self.naming, Naming::Named(_) | Naming::Refused(_)) {
            return;
        }
        self.naming = match answer {
            Ok(identity) => {
                self.unnamed = 0;
                Naming::Named(identity)
            }
            Err(Some(code)) if !code.is_retriable() => Naming::Refused(code),
            Err(_) => {
                self.unnamed = self.unnamed.saturating_add(1);
                Naming::Unnamed(moment.now + self.rules.backoff.after(self.unnamed, moment.draw))
            }
        };
    }

    /// The brokers that have a ready batch and are below the in-flight limit.
    pub(super) fn nodes(&self, metadata: &Metadata, moment: Moment) -> BTreeSet<i32> {
        let mut nodes = BTreeSet::new();
        for (place, lane) in &self.lanes {
            let Some((node, leader)) = leader(metadata, place) else { continue };
            if !nodes.contains(&node)
                && lane.ready(leader, self.identity(lane), self.around(moment)).is_some()
            {
                nodes.insert(node);
            }
        }
        for under_way in self.under_way.values() {
            let count = self.under_way.values().filter(|other| other.node == under_way.node).count();
            if count >= self.rules.in_flight_max {
                nodes.remove(&under_way.node);
            }
        }
        nodes
    }

    /// Builds the next request for a broker and marks its batches as in flight.
    pub(super) fn request(&mut self, node: i32, metadata: &Metadata, moment: Moment) -> Option<Ask> {
        let count = self.under_way.values().filter(|under_way| under_way.node == node).count();
        if count >= self.rules.in_flight_max {
            return None;
        }
        let request = self.next_request;
        let mut room = self.rules.request_bytes_max;
        let (mut batches, mut ids) = (Vec::new(), BTreeMap::new());
        for place in self.in_turn() {
            let Some((_, leader)) = leader(metadata, &place).filter(|(leads, _)| *leads == node) else {
                continue;
            };
            let lane = &self.lanes[&place];
            let identity = self.identity(lane);
            let Some(bytes) = lane.ready(leader, identity, self.around(moment)) else { continue };
            // A batch above the size limit is sent in a request of its own.
            if bytes > room && !batches.is_empty() {
                continue;
            }
            room = room.saturating_sub(bytes);
            let lane = self.lanes.get_mut(&place).expect("looked up before");
            let (id, batch) = lane.take(request, node, leader, identity, &self.rules);
            ids.insert(place.clone(), id);
            self.served = Some(place.clone());
            batches.push((place, batch));
        }
        if batches.is_empty() {
            return None;
        }
        // Adjacent partitions of a topic share one entry in the request.
        batches.sort_by(|(a, _): &(Place, Bytes), (b, _)| a.cmp(b));
        self.next_request += 1;
        self.under_way.insert(request, UnderWay { node, since: moment.now, batches: ids });
        Some(Ask { request, batches })
    }

    /// Applies a response by partition. `others` is the result for the partitions that it omits.
    pub(super) fn answered(
        &mut self,
        request: u64,
        mut attempts: BTreeMap<Place, Attempt>,
        others: &Attempt,
        moment: Moment,
    ) {
        let under_way = self.under_way.remove(&request).expect("a request under way");
        let around =
            Around { now: moment.now, rules: &self.rules, flushing: self.flushing, draw: moment.draw };
        for (place, id) in under_way.batches {
            let attempt = attempts.remove(&place).unwrap_or_else(|| others.clone());
            let lane = self.lanes.get_mut(&place).expect("lanes stay");
            lane.ended((request, id), attempt, around, &mut self.fates);
        }
    }

    /// The brokers whose responses are so late that the producer should refresh its metadata from other
    /// brokers.
    pub(super) fn suspects(&self, now: Instant) -> BTreeSet<i32> {
        let silent = |under_way: &&UnderWay| under_way.since + self.rules.patience <= now;
        self.under_way.values().filter(silent).map(|under_way| under_way.node).collect()
    }

    /// Fails all records that have no outcome yet.
    pub(super) fn abort(&mut self, cause: &Cause) {
        for unplaced in std::mem::take(&mut self.unplaced).into_values().flatten() {
            let fate = Undelivered { cause: cause.clone(), definite: true };
            self.fates.push((unplaced.ticket, Err(fate)));
        }
        self.unplaced_charge = 0;
        for lane in self.lanes.values_mut() {
            lane.abort(cause, &mut self.fates);
        }
    }

    /// Takes the outcomes that have accumulated since the last call.
    pub(super) fn fates(&mut self) -> Vec<Fate> {
        std::mem::take(&mut self.fates)
    }

    /// The next time after `now` at which a timer creates new work.
    pub(super) fn wake(&self, now: Instant) -> Option<Instant> {
        let lanes = self.lanes.values().flat_map(|lane| lane.wakes(&self.rules));
        let unplaced = self.unplaced.values().filter_map(VecDeque::front);
        let unplaced = unplaced.map(|unplaced| unplaced.created + self.rules.delivery_timeout);
        let suspected = self.under_way.values().map(|under_way| under_way.since + self.rules.patience);
        let naming = self.naming.due(self.rules.patience);
        lanes.chain(unplaced).chain(suspected).chain(naming).filter(|at| *at > now).min()
    }

    fn around(&self, moment: Moment) -> Around<'_> {
        Around { now: moment.now, rules: &self.rules, flushing: self.flushing, draw: moment.draw }
    }

    /// The producer ID for a queue that has none yet, unless the queue has exhausted it.
    fn identity(&self, lane: &Lane) -> Option<Identity> {
        match self.naming {
            Naming::Named(identity) if !lane.has_spent(identity) => Some(identity),
            _ => None,
        }
    }

    /// All partitions in round-robin order, starting after `last_served`.
    fn in_turn(&self) -> Vec<Place> {
        let Some(served) = &self.served else { return self.lanes.keys().cloned().collect() };
        let behind = self.lanes.range((Bound::Excluded(served), Bound::Unbounded));
        let before = self.lanes.range((Bound::Unbounded, Bound::Included(served)));
        behind.chain(before).map(|(place, _)| place.clone()).collect()
    }

    fn place_all(&mut self, metadata: &Metadata, moment: Moment) {
        let topics: Vec<String> = self.unplaced.keys().cloned().collect();
        for topic in topics {
            let error = metadata.error(&topic);
            let refused = error.filter(|code| !code.is_retriable());
            let mut queue = self.unplaced.remove(&topic).expect("listed above");
            while let Some(first) = queue.front() {
                let overdue = first.created + self.rules.delivery_timeout <= moment.now;
                if metadata.topic(&topic).is_none() && refused.is_none() && !overdue {
                    break;
                }
                let first = queue.pop_front().expect("a first one");
                self.unplaced_charge -= first.record.bytes_max();
                let cause = match refused {
                    Some(code) => Cause::Refused { code, words: None },
                    None if metadata.topic(&topic).is_some() => {
                        self.place(first, metadata, moment);
                        continue;
                    }
                    None => Cause::Overdue { last: error },
                };
                self.fates.push((first.ticket, Err(Undelivered { cause, definite: true })));
            }
            if !queue.is_empty() {
                self.unplaced.insert(topic, queue);
            }
        }
    }

    /// Adds a record to its partition's queue. The topic's metadata must be known.
    fn place(&mut self, unplaced: Unplaced, metadata: &Metadata, moment: Moment) {
        let Unplaced { ticket, record, wall_ms, created } = unplaced;
        let topic = metadata.topic(&record.topic).expect("its topic is known");
        let partition = match record.partition {
            Some(partition) => topic.partitions.contains_key(&partition).then_some(partition),
            None => self.partitioner.place(
                (&record.topic, topic),
                record.key.as_deref(),
                record.bytes_max(),
                self.rules.batch_bytes,
                moment.draw,
            ),
        };
        let Some(partition) = partition else {
            let fate = Undelivered { cause: Cause::NoPartition, definite: true };
            return self.fates.push((ticket, Err(fate)));
        };
        let around = Around { now: created, rules: &self.rules, flushing: self.flushing, draw: moment.draw };
        let lane =
            self.lanes.entry((record.topic.clone(), partition)).or_insert_with(|| Lane::new(partition));
        lane.push(ticket, &record, wall_ms, around);
    }
}

/// The leader of a partition, if it has one.
fn leader(metadata: &Metadata, (topic, partition): &Place) -> Option<(i32, Leader)> {
    let leader = metadata.leader(topic, *partition)?;
    Some((leader.node?, leader))
}

#[cfg(test)]
#[path = "core_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "core_test.rs"]
mod tests;
