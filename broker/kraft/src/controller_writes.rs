//! Controller writes: a decision is appended at once, and its response is sent when it commits.
//!
//! ```text
//! decide ─▶ offsets assigned ─▶ replayed into the speculative image ─▶ appended ─▶ pending
//!                 └─ disk full: withdrawn, rejected                      ├─▶ committed: response
//!                                                                        └─▶ resigned: rejected
//! ```

pub(super) mod open_logs;

use super::driver::KraftDriver;
use super::driver_error::DriverError;
use super::handle::{CommitCallback, PlannedWrite, WriteContext, WriteOperation};
use super::handovers::preferred_elections;
use super::replica_limit::{limit_error_message, topics_over_limit};
use crate::mutation_quotas::Mutator;
use controller::{
    ApiError, BrokerRegistration, ClusterImage, CreatePartitions, CreateTopics, Decision, PartitionsOutcome,
    Permits, RECORDS_MAX, Reason, TimedAction, TopicOutcome, features,
};
use log::AppendError;
use model::time::Duration;
use model::{
    BrokerEpoch, BrokerId, CollectByInsert, Offset, PartitionIndex, PartitionKey, Timestamp, TopicId,
};
use raft::Input;
use records::batch::BatchBuilder;
use records::metadata::MetadataRecord;
use runtime::{Event, FencingReason, Runtime};
use std::collections::{BTreeMap, VecDeque};
use storage::disk_full::client_message;
use tracing::warn;

/// Maximum number of responses that wait for a commit. At this limit the controller takes no more requests.
pub(super) const PENDING_MAX: usize = 4096;

/// Responses and events that wait for an offset to commit.
#[derive(Default)]
pub(super) struct PendingCommits {
    /// Response callbacks, in ascending order of the offset that they wait for.
    waiting: VecDeque<(Offset, CommitCallback)>,
    /// Events to report once their offset commits, in ascending order.
    events: VecDeque<(Offset, Event)>,
}

impl PendingCommits {
    pub(super) fn is_full(&self) -> bool {
        self.waiting.len() >= PENDING_MAX
    }

    pub(super) fn add(&mut self, end: Offset, done: CommitCallback) {
        assert!(
            self.waiting.back().is_none_or(|(last, _)| *last <= end),
            "a later decision waits for a lower offset"
        );
        self.waiting.push_back((end, done));
    }

    /// Completes the responses that wait for offsets up to `to`.
    pub(super) fn committed(&mut self, to: Offset) {
        while self.waiting.front().is_some_and(|(end, _)| *end <= to) {
            let (end, done) = self.waiting.pop_front().expect("checked above");
            done(Ok(end));
        }
    }

    /// Removes and returns the events that wait for offsets up to `to`.
    pub(super) fn events(&mut self, to: Offset) -> impl Iterator<Item = Event> {
        let known = self.events.partition_point(|(end, _)| *end <= to);
        self.events.drain(..known).map(|(_, event)| event)
    }

    /// Fails all pending responses, because a resigned controller cannot learn their outcome.
    pub(super) fn resigned(&mut self) {
        self.events.clear();
        for (_, done) in self.waiting.drain(..) {
            done(Err(resigned()));
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }
}

fn resigned() -> ApiError {
    ApiError { reason: Reason::NotController, message: "The controller has resigned.".to_owned() }
}

impl<R: Runtime> KraftDriver<R> {
    /// Runs a decision, appends its records, and responds when they commit.
    pub(super) async fn decide(&mut self, decide: WriteOperation) -> Result<(), DriverError> {
        match self.plan(decide) {
            Some(plan) => self.write_decision(plan).await.map(drop),
            None => Ok(()),
        }
    }

    fn plan(&mut self, decide: WriteOperation) -> Option<PlannedWrite> {
        let rt = self.rt.clone();
        decide(&mut WriteContext {
            controller: &mut self.controller,
            now: rt.now(),
            wall: Timestamp(rt.wall_ms()),
            next: self.log.end().0,
            me: self.settings.node_id,
            mutations: &mut self.mutations,
            random: &mut || rt.draw(),
        })
    }

    /// Appends a decision's records, if any, and responds when the log is committed up to them.
    ///
    /// This node may resign during a slow write. The next leader then keeps or truncates the records, and
    /// later commits seen here do not show which.
    ///
    /// Returns whether all records were appended; otherwise the request has been rejected.
    pub(super) async fn write_decision(&mut self, plan: PlannedWrite) -> Result<bool, DriverError> {
        let PlannedWrite { decision, done } = plan;
        let epoch = self.controller.active();
        if epoch.is_none() {
            done(Err(resigned()));
            return Ok(false);
        }
        for batch in decision.batches(RECORDS_MAX) {
            match self.append(batch).await {
                Ok(()) if self.controller.active() == epoch => {}
                Ok(()) => {
                    done(Err(resigned()));
                    return Ok(false);
                }
                Err(DriverError::Append(AppendError::NoSpace(error))) => {
                    warn!(%error, "rejecting a metadata change: {}", error.shortage());
                    let message = client_message(&error);
                    done(Err(ApiError { reason: Reason::Storage, message }));
                    self.resign_on_full_disk().await?;
                    return Ok(false);
                }
                Err(error) => return Err(error),
            }
        }
        let end = self.log.end().0;
        if self.quorum.high_watermark() >= Some(end) {
            done(Ok(end));
        } else {
            self.pending.add(end, done);
        }
        Ok(true)
    }

    /// Writes a new active controller's activation records. If the disk is full, the next call retries.
    pub(super) async fn activate(&mut self) -> Result<(), DriverError> {
        while let Some(decision) = self.activation.front().cloned() {
            if !self.write_decision(PlannedWrite { decision, done: Box::new(|_| {}) }).await? {
                return Ok(());
            }
            self.activation.pop_front();
        }
        Ok(())
    }

    /// Resigns because the disk is full, so that a voter with space can lead. A successor without space
    /// resigns too.
    async fn resign_on_full_disk(&mut self) -> Result<(), DriverError> {
        if self.quorum.voters().is_some_and(|voters| voters.len() > 1) {
            warn!("resigning as controller so that a voter with disk space can take over");
            self.perform(Input::AppendFailed).await?;
        }
        Ok(())
    }

    /// Appends metadata records as one batch. A full disk leaves the log, the quorum and the controller as
    /// they were.
    async fn append(&mut self, records: &[MetadataRecord]) -> Result<(), DriverError> {
        let placed = self.quorum.propose(records.len()).map_err(|_| DriverError::NotLeader)?;
        let mut batch = BatchBuilder::new(placed.base, placed.epoch);
        // One timestamp for the batch: Kafka's raft client exits on a timestamp delta other than 0.
        let now = self.wall();
        let level = self.controller.speculative().feature_level(features::METADATA_VERSION);
        for record in records {
            let value = record.encode_for(level).expect("the controller's records can be encoded");
            batch.push(now, None, Some(&value));
        }
        // Replay before appending, so that an invalid record never reaches the log. Replay on a cheap copy,
        // so that a failed append leaves the controller unchanged.
        let mut controller = self.controller.clone();
        controller.appended(placed.base, records).map_err(DriverError::Decision)?;
        let batch = batch.build();
        let bytes = batch.len() as u64;
        match self.append_batches(batch).await {
            Ok(()) => {
                let (image, end) = (controller.speculative(), self.log.end().0);
                let changes = records.iter().filter_map(|record| isr_written(image, record));
                self.pending.events.extend(changes.map(|event| (end, event)));
                self.controller = controller;
                self.snapshot_policy.appended(bytes);
                self.applied
                    .unclean_elections
                    .add(records.iter().filter(|it| is_unclean_election(it)).count() as u64);
            }
            Err(error @ DriverError::Append(AppendError::NoSpace(_))) => {
                self.quorum.withdraw(placed);
                return Err(error);
            }
            Err(error) => return Err(error),
        }
        self.perform(Input::Appended { end: self.log.end() }).await
    }
}

impl<R: Runtime> KraftDriver<R> {
    /// Runs the periodic work that is due: fences brokers whose sessions have expired, and starts preferred
    /// elections.
    pub(super) async fn expire(&mut self) -> Result<(), DriverError> {
        self.activate().await?;
        // Read the clock once. A slow append must not expire other brokers' sessions.
        let now = self.rt.now();
        while let Some(Decision { records, atomicity, reply: due }) = self.controller.expire(now) {
            let TimedAction::Fenced(id, epoch) = due else {
                let round = preferred_elections(self.controller.speculative(), &records);
                let _ = self.balancing.try_send(round);
                continue;
            };
            let decision = Decision { records, atomicity, reply: () };
            if !self.write_decision(PlannedWrite { decision, done: Box::new(|_| {}) }).await? {
                return Ok(());
            }
            warn!(%id, "fenced a broker: its session has expired");
            self.applied.timeline.fenced(id, FencingReason::Silent);
            self.rt.report(Event::BrokerFenced { broker: id, epoch, sign: FencingReason::Silent });
        }
        Ok(())
    }
}

impl WriteContext<'_> {
    /// Decides a broker's registration. While the registered incarnation may be alive, a new one is accepted
    /// only with one of its log directories. One process at a time can lock that, so the old incarnation is
    /// dead. If instead this is a late request from a dead incarnation, the live one registers again
    /// (`lifecycle`).
    pub fn register_broker(
        &mut self,
        request: &BrokerRegistration,
    ) -> Result<Decision<BrokerEpoch>, ApiError> {
        self.controller.record_lookup(request);
        let known = self.controller.speculative().broker(request.id);
        let same_directory = known.is_some_and(|known| known.has_any_of(&request.directories));
        let in_session = self.controller.in_session(self.now, request.id) && !same_directory;
        let must_wait = in_session || self.controller.delays_registration(request);
        self.controller.register_broker(request, self.next, must_wait)
    }

    /// Runs `decide` under the client's mutation quota, charges the quota, and adds the throttle time to the
    /// reply.
    pub(super) fn with_quota<T>(
        &mut self,
        by: &Mutator,
        decide: impl FnOnce(&WriteContext<'_>, &mut Permits) -> Result<Decision<T>, ApiError>,
    ) -> Result<Decision<(T, Duration)>, ApiError> {
        let mut permits = self.mutations.permits(self.controller.speculative(), by, self.now);
        let Decision { records, atomicity, reply } = decide(self, &mut permits)?;
        // A validate-only request is not charged.
        let changed = if records.is_empty() { 0 } else { permits.taken() };
        let owed = self.mutations.charge(self.controller.speculative(), by, changed, self.now);
        // A strict client is throttled only when its request is rejected.
        let throttle = if by.is_strict && !permits.have_run_out() { Duration::ZERO } else { owed };
        Ok(Decision { records, atomicity, reply: (reply, throttle) })
    }

    /// Decides a CreateTopics request. Rejects topics whose partitions exceed this node's file descriptor
    /// budget.
    pub(super) fn create_topics(
        &self,
        mut request: CreateTopics,
        permits: &mut Permits,
    ) -> Result<Decision<Vec<TopicOutcome>>, ApiError> {
        let given = *permits;
        let decision = self.controller.create_topics(&request, permits)?;
        let over_budget = self.over_budget(&decision.records, &decision.reply);
        if over_budget.is_empty() {
            return Ok(decision);
        }
        request.topics.retain(|topic| !over_budget.contains_key(&topic.name));
        *permits = given;
        let mut decision = self.controller.create_topics(&request, permits)?;
        decision.reply.extend(over_budget.into_iter().map(|(name, rejection)| (name, Err(rejection))));
        Ok(decision)
    }

    /// Decides a CreatePartitions request. Rejects topics whose new partitions exceed this node's file
    /// descriptor budget.
    pub(super) fn create_partitions(
        &self,
        mut request: CreatePartitions,
        permits: &mut Permits,
    ) -> Result<Decision<Vec<PartitionsOutcome>>, ApiError> {
        let given = *permits;
        let decision = self.controller.create_partitions(&request, permits)?;
        let over_budget = self.over_budget(&decision.records, &decision.reply);
        if over_budget.is_empty() {
            return Ok(decision);
        }
        request.topics.retain(|topic| !over_budget.contains_key(&topic.name));
        *permits = given;
        let mut decision = self.controller.create_partitions(&request, permits)?;
        decision.reply.extend(over_budget.into_iter().map(|(name, rejection)| (name, Err(rejection))));
        Ok(decision)
    }

    /// The accepted topics whose new partitions would give this node more than its maximum number of
    /// replicas.
    fn over_budget<T>(
        &self,
        records: &[MetadataRecord],
        decided: &[(String, Result<T, ApiError>)],
    ) -> BTreeMap<String, ApiError> {
        let image = self.controller.speculative();
        let held = image.replicas_on(self.me);
        let here = replicas_on(self.me, image, records);
        let wanted = decided.iter().filter_map(|(name, outcome)| {
            outcome.as_ref().ok()?;
            Some((&**name, here.get(&**name).copied().unwrap_or(0)))
        });
        let over_budget = topics_over_limit(held, wanted);
        if !over_budget.is_empty() {
            warn!(topics = ?over_budget, "{}", limit_error_message(held));
        }
        let rejection = || ApiError { reason: Reason::PolicyViolation, message: limit_error_message(held) };
        over_budget.into_iter().map(|name| (name, rejection())).collect_by_insert()
    }
}

/// Whether the record elects a leader that must recover, because it may lack committed records.
fn is_unclean_election(record: &MetadataRecord) -> bool {
    matches!(record, MetadataRecord::PartitionChange(it) if it.leader >= 0 && it.leader_recovery_state == 1)
}

/// The ISR event for a partition change record, which `image` has already replayed.
fn isr_written(image: &ClusterImage, record: &MetadataRecord) -> Option<Event> {
    let MetadataRecord::PartitionChange(change) = record else { return None };
    let index = PartitionIndex(change.partition_id);
    let key = PartitionKey { topic: TopicId(change.topic_id), index };
    let partition = image.topic(key.topic)?.partition(index)?;
    let mut members = partition.isr.clone();
    members.sort_unstable();
    let (epoch, partition_epoch) = (partition.leader_epoch, partition.partition_epoch);
    Some(Event::IsrWritten { partition: key, epoch, partition_epoch, members })
}

/// How many of the partitions that `records` create are placed on `broker`, by topic.
fn replicas_on<'a>(
    broker: BrokerId,
    image: &'a ClusterImage,
    records: &'a [MetadataRecord],
) -> BTreeMap<&'a str, i32> {
    let mut names = BTreeMap::new();
    let mut counts = BTreeMap::new();
    for record in records {
        match record {
            MetadataRecord::Topic(topic) => drop(names.insert(topic.topic_id, topic.name.as_str())),
            MetadataRecord::Partition(partition) if partition.replicas.contains(&broker.0) => {
                let known = || image.topic(TopicId(partition.topic_id)).map(|topic| &*topic.name);
                let name = names.get(&partition.topic_id).copied().or_else(known);
                *counts.entry(name.expect("a partition of a topic")).or_default() += 1;
            }
            _ => {}
        }
    }
    counts
}
