//! Names the mistakes that an application's requests show, each with its remedy.
//!
//! [`Analysis`] gets every request and its outcome, and later compares them with the logs. It does no I/O. A
//! false alarm is worse than a missing finding, so a check reports nothing if its evidence is ambiguous.
//!
//! The files `*_requests`, `transactions` and `topics` decode the messages, and fill the `table`. Each
//! finding has a file of its name, `hints` explain a failed check, and `broker` has the broker's invariants.

mod abandoned_transaction;
mod aborted_reads;
mod account;
mod batch;
mod broker;
mod changed_output;
mod commit_beyond_fetch;
mod data_requests;
mod dropped_records;
mod duplicates;
mod finding;
mod group_requests;
mod hints;
mod limits;
mod log;
mod lost_records;
mod member_requests;
mod offsets_outside_transaction;
mod partition;
mod producer_per_record;
mod rejections;
mod reordered_records;
mod repeated_joins;
mod retries;
mod skipped_records;
mod table;
mod topics;
mod transactions;

pub use changed_output::Results;
pub use finding::{ADVICE, FINDINGS, Finding};
pub(crate) use hints::Symptoms;
pub(crate) use log::Log;
pub(crate) use table::{InjectedFault, Row};

use crate::bridge::Owner;
use bytes::Bytes;
use finding::Origin;
use log::{LogIndex, Logs};
use model::Uuid;
use partition::{Partition, PartitionState};
use protocol::{ApiKey, Frame, Request};
use std::collections::{BTreeMap, BTreeSet};

const SECOND_NS: u64 = 1_000_000_000;

/// A request of the application.
#[derive(Clone, Debug)]
pub(crate) struct Sent {
    pub connection: u32,
    pub owner: Option<Owner>,
    /// The name of the connection in the report.
    pub lane: String,
    pub client_id: String,
    pub api: ApiKey,
    pub version: i16,
    pub correlation_id: i32,
    /// The bytes after the header.
    pub body: Bytes,
    /// Simulated time in nanoseconds.
    pub at: u64,
}

impl Sent {
    /// The name of its process, or the client ID if the process is unknown.
    pub fn process(&self) -> &str {
        if self.owner.is_some() { &self.lane } else { &self.client_id }
    }

    fn decode<Q: Request>(&self) -> Option<Q> {
        Q::decode_body(self.body.clone(), self.version).ok()
    }
}

/// The number of a call to [`Analysis`]. Unlike simulated time, it orders all calls.
type Step = u64;

/// A request that has no outcome yet.
#[derive(Default)]
struct Pending {
    step: Step,
    /// The partitions that this request commits above the application's position, with that position.
    exceeded_positions: BTreeMap<Partition, i64>,
}

/// A request with its response, if it has one.
struct Outcome<'a> {
    sent: &'a Sent,
    pending: Pending,
    frame: Option<Bytes>,
    is_delivered: bool,
    at: u64,
}

impl Outcome<'_> {
    fn response<Q: Request>(&self) -> Option<Q::Response> {
        Some(Frame::decode_response::<Q>(self.frame.clone()?, self.sent.version).ok()?.1)
    }

    fn origin(&self) -> Origin {
        Origin { at: self.at, ..Origin::of(self.sent) }
    }
}

/// What the cluster saw of an application. It keeps no buffer of a request or a response.
#[derive(Default)]
pub(crate) struct Analysis {
    pub table: table::Table,
    checks_broker: bool,
    step: Step,
    last_kill: Step,
    /// The last Fetch response with records that the application had received before.
    last_redelivery: Step,
    /// By connection and correlation ID.
    pending: BTreeMap<(u32, i32), Pending>,
    topics: topics::Topics,
    partitions: BTreeMap<Partition, PartitionState>,
    transactions: transactions::Transactions,
    /// The groups that a DeleteGroups or OffsetDelete request named.
    deleted_groups: BTreeSet<String>,
    /// The groups for which the application has sent a commit.
    committing_groups: BTreeSet<String>,
    producer_use: producer_per_record::ProducerUse,
    limits: limits::Limits,
}

impl Analysis {
    /// An analysis that also checks the broker's invariants.
    pub fn checking_broker() -> Analysis {
        Analysis { checks_broker: true, ..Analysis::default() }
    }

    /// Records a request that is forwarded to a broker.
    pub fn request(&mut self, sent: &Sent) {
        self.enforce_limits(sent, sent.body.len());
        self.step += 1;
        let mut pending = Pending { step: self.step, exceeded_positions: BTreeMap::new() };
        // `None` if the request is malformed, or if no check needs its outcome.
        let awaited = match sent.api {
            ApiKey::Produce => self.produce_request(sent),
            ApiKey::Fetch => self.fetch_request(sent),
            ApiKey::OffsetCommit | ApiKey::TxnOffsetCommit => self.commit_request(sent, &mut pending),
            ApiKey::EndTxn => self.end_txn_request(sent),
            ApiKey::InitProducerId => self.init_producer_id_request(sent),
            ApiKey::DeleteTopics => self.delete_topics_request(sent),
            ApiKey::DeleteGroups | ApiKey::OffsetDelete => self.delete_offsets_request(sent),
            ApiKey::JoinGroup
            | ApiKey::LeaveGroup
            | ApiKey::ConsumerGroupHeartbeat
            | ApiKey::ShareGroupHeartbeat
            | ApiKey::StreamsGroupHeartbeat => self.member_request(sent),
            ApiKey::AddPartitionsToTxn
            | ApiKey::AddOffsetsToTxn
            | ApiKey::ShareFetch
            | ApiKey::ShareAcknowledge
            | ApiKey::CreateTopics
            | ApiKey::ListOffsets
            | ApiKey::Metadata
            | ApiKey::OffsetFetch => Some(()),
            _ => None,
        };
        if awaited.is_some() {
            self.pending.insert((sent.connection, sent.correlation_id), pending);
        }
    }

    /// Records a response, given without its size. `delivered` is false if a fault dropped it.
    pub fn response(&mut self, sent: &Sent, frame: Bytes, delivered: bool, at: u64) {
        self.enforce_limits(sent, frame.len());
        self.complete(sent, Some(frame), delivered, at);
    }

    /// Records that the connection ended before the response. The broker may have applied the request.
    pub fn no_response(&mut self, sent: &Sent) {
        self.complete(sent, None, false, sent.at);
    }

    fn complete(&mut self, sent: &Sent, frame: Option<Bytes>, is_delivered: bool, at: u64) -> Option<()> {
        self.step += 1;
        let pending = self.pending.remove(&(sent.connection, sent.correlation_id));
        let is_awaited = pending.is_some();
        let outcome = &Outcome { sent, pending: pending.unwrap_or_default(), frame, is_delivered, at };
        self.note_rejection(outcome);
        is_awaited.then_some(())?;
        match sent.api {
            ApiKey::Produce => self.produce_outcome(outcome),
            ApiKey::Fetch => self.fetch_outcome(outcome),
            ApiKey::ListOffsets => self.list_offsets_outcome(outcome),
            ApiKey::OffsetCommit | ApiKey::TxnOffsetCommit => self.commit_outcome(outcome),
            ApiKey::OffsetFetch => self.offset_fetch_outcome(outcome),
            ApiKey::AddPartitionsToTxn => self.add_partitions_outcome(outcome),
            ApiKey::AddOffsetsToTxn => self.add_offsets_outcome(outcome),
            ApiKey::EndTxn => self.end_txn_outcome(outcome),
            ApiKey::ShareFetch => self.share_fetch_outcome(outcome),
            ApiKey::ShareAcknowledge => self.share_acknowledge_outcome(outcome),
            ApiKey::Metadata => self.metadata_outcome(outcome),
            ApiKey::CreateTopics => self.create_topics_outcome(outcome),
            ApiKey::DeleteTopics => self.delete_topics_outcome(outcome),
            _ => None,
        }
    }

    /// Records that the simulator killed the application, which therefore cannot finish its work.
    pub fn application_killed(&mut self) {
        self.step += 1;
        self.last_kill = self.step;
        for state in self.partitions.values_mut() {
            state.history.retries.application_killed();
        }
    }

    /// The name that a Metadata or CreateTopics response gave to a topic ID.
    pub fn topic_name(&self, id: Uuid) -> Option<&str> {
        self.topics.name(id)
    }

    /// The partitions whose logs [`Analysis::findings`] needs.
    pub fn needed_logs(&self) -> Vec<(String, i32)> {
        let topics = dropped_records::needed_topics(&self.partitions);
        let needs_outputs = offsets_outside_transaction::inputs(&self.partitions).next().is_some();
        let needed = self.partitions.iter().filter(|(partition, state)| {
            state.history.needs_log()
                || topics.contains(partition.topic.as_str())
                || (needs_outputs && state.history.output.needs_log())
        });
        needed.map(|(partition, _)| (partition.topic.clone(), partition.index)).collect()
    }

    /// The findings so far, in the order of time. A partition that `logs` lacks is not checked.
    ///
    /// With `has_ended`, a record or marker that is not below the high watermark counts as missing. The
    /// caller therefore waits for replication and for the markers of ended transactions before it reads logs.
    pub fn findings(&self, logs: &BTreeMap<(String, i32), Log>, has_ended: bool) -> Vec<Finding> {
        let (logs, mut findings) = (self.index(logs, has_ended), Vec::new());
        for (partition, state) in &self.partitions {
            findings.extend(state.history.committed_offsets.findings(partition));
            if let Some(log) = logs.get(partition) {
                let mut own = state.history.findings(partition, log);
                own.extend(skipped_records::finding(
                    &state.history.account,
                    &self.committing_groups,
                    partition,
                    log,
                ));
                findings.extend(own.into_iter().map(|finding| finding.about(&partition.topic)));
            }
        }
        findings.extend(dropped_records::findings(&self.partitions, &logs));
        findings.extend(offsets_outside_transaction::findings(&self.partitions, &logs));
        findings.extend(self.limits.finding());
        findings.sort_by_key(|finding| finding.at);
        findings
    }

    /// The [`ADVICE`] at the end of a run.
    pub fn advice(&self) -> Vec<Finding> {
        let abandoned = abandoned_transaction::findings(&self.transactions, self.last_kill);
        abandoned
            .into_iter()
            .chain(repeated_joins::findings(&self.table))
            .chain(self.producer_use.findings())
            .collect()
    }

    /// The history of every record. A row begins where the records of each cause do, and where they end.
    pub fn rows(&self, logs: &BTreeMap<(String, i32), Log>, causes: &[&Finding]) -> Vec<Row> {
        let ranges = causes.iter().filter_map(|cause| cause.records.as_ref());
        let starts = ranges.flat_map(|(name, it)| [(name.clone(), it.start), (name.clone(), it.end)]);
        self.table.rows(&self.index(logs, true), &Vec::from_iter(starts))
    }

    fn index(&self, logs: &BTreeMap<(String, i32), Log>, has_ended: bool) -> Logs {
        let current = logs.iter().filter(|((topic, _), log)| self.topics.is_current(topic, log.topic_id));
        current
            .map(|((topic, index), log)| (Partition::new(topic, *index), LogIndex::new(log, has_ended)))
            .collect()
    }
}

#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
#[cfg(test)]
#[path = "mod_prop.rs"]
mod properties;
