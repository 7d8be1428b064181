//! Test fixtures: a producer without I/O, and a model of the brokers for one transactional ID.
//!
//! The model follows Kafka's transaction coordinator under both protocols, and its partition leaders with
//! verification. A group's offsets are one more partition.

use super::config::{TransactionConfig, TransactionError};
use super::manager::{Call, Manager, Protocol, Request, Response};
use crate::ClusterConfig;
use crate::consumer::Progress;
use crate::group::{GroupMetadata, Offsets};
use crate::metadata::{Freshness, Metadata};
use crate::producer::batch::ProducerIdAndEpoch;
use crate::producer::core::{Core, Moment, ProduceBatches};
use crate::producer::retry_policy::Attempt;
use crate::producer::{ProducerConfig, Record};
use bytes::Bytes;
use model::ProducerId;
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use protocol::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use records::batch::{self, BatchHeader};
use std::collections::{BTreeMap, BTreeSet};

/// The number of partitions of topic `t`.
pub(super) const PARTITIONS: usize = 2;
/// The index of the partition that holds the group's offsets.
pub(super) const OFFSETS: usize = PARTITIONS;

/// The metadata of topic `t`, whose partitions broker 1 leads.
pub(super) fn metadata_response() -> MetadataResponse {
    let partition = |index| MetadataResponsePartition {
        partition_index: index as i32,
        leader_id: 1,
        ..Default::default()
    };
    let partitions = (0..PARTITIONS).map(partition).collect();
    let broker = |node_id| MetadataResponseBroker {
        node_id,
        host: format!("10.0.0.{node_id}"),
        port: 9092,
        ..Default::default()
    };
    MetadataResponse {
        brokers: (1..=3).map(broker).collect(),
        topics: vec![MetadataResponseTopic { name: Some("t".into()), partitions, ..Default::default() }],
        ..Default::default()
    }
}

pub(super) fn identity(id: i64, epoch: i16) -> ProducerIdAndEpoch {
    ProducerIdAndEpoch { id: ProducerId(id), epoch }
}

/// A call that sends one offset of group `g`.
pub(super) fn send_offset(offset: u64) -> Call {
    let progress = Progress { offset: offset as i64, leader_epoch: -1 };
    Call::SendOffsets(Offsets::from([(("in".to_string(), 0), progress)]), GroupMetadata::without_member("g"))
}

/// The pure parts of a transactional producer.
#[derive(Debug)]
pub(super) struct Client {
    pub(super) manager: Manager,
    pub(super) records: Core,
    metadata: Metadata,
    pub(super) now: Instant,
}

impl Client {
    pub(super) fn new(transaction_version: i16) -> Client {
        let config = ProducerConfig {
            linger: Duration::ZERO,
            batch_bytes: 120,
            delivery_timeout: Duration::from_secs(5),
            ..ProducerConfig::default()
        };
        let age_max = ClusterConfig::new(Vec::new(), "").metadata_age_max;
        let mut metadata = Metadata::new(Freshness { age_max, patience: age_max, backoff: config.backoff });
        metadata.want("t");
        metadata.update(&metadata_response(), Instant(0), 0);
        let mut manager = Manager::new(TransactionConfig::new("id"), config.backoff);
        manager.set_transaction_version(transaction_version);
        Client { manager, records: Core::transactional(config), metadata, now: Instant(0) }
    }

    pub(super) fn moment(&self) -> Moment {
        Moment { now: self.now, random: 0 }
    }

    pub(super) fn tick(&mut self) {
        self.records.tick(&self.metadata, self.moment());
        self.manager.tick(&mut self.records, self.now);
    }

    /// Starts a call, and returns its result if that is known at once.
    pub(super) fn call(&mut self, call: Call) -> Option<Result<(), TransactionError>> {
        match self.manager.call(call, &mut self.records) {
            Ok(()) => self.result(),
            Err(error) => Some(Err(error)),
        }
    }

    pub(super) fn result(&mut self) -> Option<Result<(), TransactionError>> {
        self.tick();
        self.manager.take_result()
    }

    pub(super) fn push(&mut self, partition: usize, value: u64) {
        let (partition, value) = (Some(partition as i32), Some(value.to_string().into()));
        let (record, moment) =
            (Record { topic: "t".into(), partition, value, ..Record::default() }, self.moment());
        self.records.push(record, 0, &mut self.metadata, moment);
    }

    pub(super) fn next_request(&mut self) -> Option<(u64, Request)> {
        self.tick();
        self.manager.next_request(&self.records, self.now)
    }

    pub(super) fn respond(&mut self, id: u64, response: Response) {
        let moment = self.moment();
        self.manager.handle_response(id, response, &mut self.records, moment);
    }

    pub(super) fn next_batches(&mut self) -> Option<ProduceBatches> {
        self.tick();
        self.records.request(1, &self.metadata, self.moment())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TransactionState {
    Empty,
    Ongoing,
    /// The outcome is decided, and the markers are not written yet.
    Prepare {
        commit: bool,
        marker: ProducerIdAndEpoch,
    },
    Complete {
        commit: bool,
    },
}

#[derive(Debug, Default)]
pub(super) struct Partition {
    /// The epoch of each producer, and the sequence ranges of its batches in that epoch.
    producers: BTreeMap<ProducerId, (i16, Vec<(i32, i32)>)>,
    /// The values of the open transaction.
    pub(super) open: Vec<u64>,
    pub(super) committed: Vec<u64>,
}

#[derive(Debug)]
pub(super) struct Brokers {
    pub(super) transaction_version: i16,
    current: ProducerIdAndEpoch,
    /// The identity before the last epoch bump that the producer itself requested or can adopt.
    previous: Option<ProducerIdAndEpoch>,
    state: TransactionState,
    added: BTreeSet<usize>,
    pub(super) partitions: [Partition; PARTITIONS + 1],
}

impl Brokers {
    pub(super) fn new(transaction_version: i16, epoch: i16) -> Brokers {
        Brokers {
            transaction_version,
            current: identity(1, epoch),
            previous: None,
            state: TransactionState::Empty,
            added: BTreeSet::new(),
            partitions: Default::default(),
        }
    }

    pub(super) fn handle(&mut self, request: &Request, protocol: Protocol) -> Response {
        let result = match request {
            Request::InitProducerId(expected) => self.init(*expected).map(Some),
            Request::AddPartitions(producer, partitions) => partitions
                .iter()
                .try_for_each(|(_, index)| self.add(*producer, *index as usize))
                .map(|()| None),
            Request::AddOffsets(producer, _) => self.add(*producer, OFFSETS).map(|()| None),
            Request::CommitOffsets(producer, offsets, _) => {
                self.verify(*producer, OFFSETS, protocol).map(|()| {
                    let open = &mut self.partitions[OFFSETS].open;
                    let new: Vec<u64> = offsets
                        .values()
                        .map(|read| read.offset as u64)
                        .filter(|new| !open.contains(new))
                        .collect();
                    open.extend(new);
                    None
                })
            }
            Request::End { identity, commit } => self.end(*identity, *commit, protocol),
        };
        result.map_or_else(Response::Error, Response::Done)
    }

    pub(super) fn produce(&mut self, index: usize, bytes: &Bytes, protocol: Protocol) -> Attempt {
        let header = BatchHeader::parse(bytes).unwrap();
        assert!(header.is_transactional() && batch::check_crc(bytes).is_ok());
        let producer = identity(header.producer_id.0, header.producer_epoch);
        let rejected = |code| Attempt::Rejected { code, message: None };
        match self.verify(producer, index, protocol) {
            Ok(()) => {}
            Err(ErrorCode::ProducerFenced) => return rejected(ErrorCode::InvalidProducerEpoch),
            Err(code) => return rejected(code),
        }
        let partition = &mut self.partitions[index];
        let (epoch, batches) = partition.producers.entry(producer.id).or_default();
        if std::mem::replace(epoch, producer.epoch) != producer.epoch {
            batches.clear();
        }
        let range = (header.base_sequence, header.last_sequence());
        if !batches.iter().rev().take(5).any(|known| *known == range) {
            if range.0 != batches.last().map_or(0, |(_, last)| last + 1) {
                return rejected(ErrorCode::OutOfOrderSequenceNumber);
            }
            batches.push(range);
            for record in batch::records(bytes) {
                partition
                    .open
                    .push(std::str::from_utf8(&record.unwrap().value.unwrap()).unwrap().parse().unwrap());
            }
        }
        Attempt::Acknowledged { base: None }
    }

    /// Completes a prepared transaction.
    pub(super) fn write_markers(&mut self) {
        let TransactionState::Prepare { commit, marker } = self.state else { return };
        for index in std::mem::take(&mut self.added) {
            let partition = &mut self.partitions[index];
            let values = std::mem::take(&mut partition.open);
            partition.committed.extend(values.into_iter().filter(|_| commit));
            if partition.producers.get(&marker.id).is_some_and(|(epoch, _)| *epoch != marker.epoch) {
                partition.producers.insert(marker.id, (marker.epoch, Vec::new()));
            }
        }
        self.state = TransactionState::Complete { commit };
    }

    /// Aborts an ongoing transaction, as at its timeout.
    pub(super) fn expire(&mut self) {
        if self.state == TransactionState::Ongoing {
            self.bump(self.transaction_version >= 2);
            self.state = TransactionState::Prepare { commit: false, marker: self.current };
        }
    }

    pub(super) fn init(
        &mut self,
        expected: Option<ProducerIdAndEpoch>,
    ) -> Result<ProducerIdAndEpoch, ErrorCode> {
        self.expire();
        match expected {
            _ if self.is_completing() => return Err(ErrorCode::ConcurrentTransactions),
            None => self.bump(false),
            Some(expected) if expected == self.current => self.bump(true),
            Some(_) if expected == self.previous => {}
            Some(_) => return Err(ErrorCode::ProducerFenced),
        }
        self.state = TransactionState::Empty;
        Ok(self.current)
    }

    fn is_completing(&self) -> bool {
        matches!(self.state, TransactionState::Prepare { .. })
    }

    /// Bumps the epoch, or assigns a new producer ID if the epochs are exhausted.
    fn bump(&mut self, is_retriable: bool) {
        self.previous = is_retriable.then_some(self.current);
        let ProducerIdAndEpoch { id, epoch } = self.current;
        self.current = if epoch >= i16::MAX - 1 { identity(id.0 + 1, 0) } else { identity(id.0, epoch + 1) };
    }

    fn check(&self, producer: ProducerIdAndEpoch) -> Result<(), ErrorCode> {
        match producer == self.current {
            _ if self.is_completing() => Err(ErrorCode::ConcurrentTransactions),
            false => Err(ErrorCode::ProducerFenced),
            true => Ok(()),
        }
    }

    fn add(&mut self, producer: ProducerIdAndEpoch, partition: usize) -> Result<(), ErrorCode> {
        self.check(producer)?;
        self.state = TransactionState::Ongoing;
        self.added.insert(partition);
        Ok(())
    }

    fn verify(
        &mut self,
        producer: ProducerIdAndEpoch,
        partition: usize,
        protocol: Protocol,
    ) -> Result<(), ErrorCode> {
        if protocol == Protocol::V2 {
            return self.add(producer, partition);
        }
        self.check(producer)?;
        self.added.contains(&partition).then_some(()).ok_or(ErrorCode::InvalidTxnState)
    }

    fn end(
        &mut self,
        producer: ProducerIdAndEpoch,
        commit: bool,
        protocol: Protocol,
    ) -> Result<Option<ProducerIdAndEpoch>, ErrorCode> {
        let is_v2 = protocol == Protocol::V2;
        let is_repeated = self.state == TransactionState::Complete { commit };
        if is_v2 && self.previous == Some(producer) && matches!(self.state, TransactionState::Complete { .. })
        {
            return if is_repeated { Ok(Some(self.current)) } else { Err(ErrorCode::InvalidTxnState) };
        }
        self.check(producer)?;
        if !is_v2 && is_repeated {
            return Ok(None);
        }
        if self.state != TransactionState::Ongoing && (commit || !is_v2) {
            return Err(ErrorCode::InvalidTxnState);
        }
        if is_v2 {
            self.bump(true);
        }
        self.state = TransactionState::Prepare { commit, marker: self.current };
        Ok(is_v2.then_some(self.current))
    }
}
