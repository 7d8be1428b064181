//! The requests of a transactional producer, and their versions in the two protocols of KIP-890.

use bytes::Bytes;
use client::single::{self, Topic};
use model::{PartitionIndex, ProducerId};
use protocol::Request;
use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::add_partitions_to_txn::{AddPartitionsToTxnRequest, AddPartitionsToTxnTopic};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::ProduceRequest;
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use records::batch::BatchBuilder;
use sim_checkers::checkers::TopicPartition;
use sim_checkers::checkers::transactions::{Name, Observed, ProducerEpoch, Unsequenced};

/// The first versions of the new protocol.
const NEW_PRODUCE: i16 = 12;
const NEW_END_TXN: i16 = 5;
const NEW_OFFSET_COMMIT: i16 = 5;
/// The first InitProducerId version with the current epoch, and the first TxnOffsetCommit version with a
/// member.
const FENCING_FROM: i16 = 3;
/// The last AddPartitionsToTxn version for clients.
const CLIENT_ADDS_TO: i16 = 3;
/// How long a leader may wait for its followers. It is below the client's own timeout.
const PRODUCE_MS: i32 = 2_500;

/// A request of a transactional producer.
pub(in crate::workload) trait Api: Request<Response: Send> + Send + Sync {
    /// The version closest to `sampled` that suits the request and the protocol.
    fn version(&self, sampled: i16, new_protocol: bool) -> i16;

    /// The error code for the request's only partition or transaction; `None` if the response omits it.
    fn error(response: &Self::Response) -> Option<i16>;

    /// What the checkers learn before one attempt, and after its response.
    fn attempt(&self, _: Option<Name>) -> Option<(Observed, Observed)> {
        None
    }
}

fn unsequenced(transaction: Option<Name>, kind: Unsequenced) -> Option<(Observed, Observed)> {
    transaction.map(|name| (Observed::Requested(name, kind), Observed::Responded(name, kind)))
}

fn of_protocol(sampled: i16, new_protocol: bool, first_new: i16) -> i16 {
    if new_protocol { sampled.max(first_new) } else { sampled.min(first_new - 1) }
}

impl Api for InitProducerIdRequest {
    fn version(&self, sampled: i16, _: bool) -> i16 {
        if self.producer_id >= 0 { sampled.max(FENCING_FROM) } else { sampled }
    }

    fn error(response: &Self::Response) -> Option<i16> {
        Some(response.error_code)
    }

    fn attempt(&self, _: Option<Name>) -> Option<(Observed, Observed)> {
        let (id, names_epoch) = (self.transactional_id.clone()?, self.producer_id >= 0);
        let timeout_ms = self.transaction_timeout_ms as u64;
        Some((
            Observed::InitRequested { id: id.clone(), timeout_ms, names_epoch },
            Observed::InitResponded { id, names_epoch },
        ))
    }
}

impl Api for AddPartitionsToTxnRequest {
    fn version(&self, sampled: i16, _: bool) -> i16 {
        sampled.min(CLIENT_ADDS_TO)
    }

    fn error(response: &Self::Response) -> Option<i16> {
        let topic = response.results_by_topic_v3_and_below.first()?;
        Some(topic.results_by_partition.first()?.partition_error_code)
    }
}

impl Api for AddOffsetsToTxnRequest {
    fn version(&self, sampled: i16, _: bool) -> i16 {
        sampled
    }

    fn error(response: &Self::Response) -> Option<i16> {
        Some(response.error_code)
    }
}

impl Api for ProduceRequest {
    fn version(&self, sampled: i16, new_protocol: bool) -> i16 {
        of_protocol(sampled, new_protocol, NEW_PRODUCE)
    }

    fn error(response: &Self::Response) -> Option<i16> {
        Some(single::produced(response)?.error_code)
    }
}

impl Api for TxnOffsetCommitRequest {
    fn version(&self, sampled: i16, new_protocol: bool) -> i16 {
        let sampled = if self.member_id.is_empty() { sampled } else { sampled.max(FENCING_FROM) };
        of_protocol(sampled, new_protocol, NEW_OFFSET_COMMIT)
    }

    fn error(response: &Self::Response) -> Option<i16> {
        Some(response.topics.first()?.partitions.first()?.error_code)
    }

    fn attempt(&self, transaction: Option<Name>) -> Option<(Observed, Observed)> {
        unsequenced(transaction, Unsequenced::Offsets)
    }
}

impl Api for EndTxnRequest {
    fn version(&self, sampled: i16, new_protocol: bool) -> i16 {
        of_protocol(sampled, new_protocol, NEW_END_TXN)
    }

    fn error(response: &Self::Response) -> Option<i16> {
        Some(response.error_code)
    }

    fn attempt(&self, transaction: Option<Name>) -> Option<(Observed, Observed)> {
        unsequenced(transaction, if self.committed { Unsequenced::Commit } else { Unsequenced::Abort })
    }
}

/// InitProducerId. With `current`, it succeeds only if no other producer has fenced that epoch (KIP-360).
pub(in crate::workload) fn init(
    id: &str,
    timeout_ms: u64,
    current: Option<ProducerEpoch>,
) -> InitProducerIdRequest {
    InitProducerIdRequest {
        transactional_id: Some(id.to_string()),
        transaction_timeout_ms: timeout_ms as i32,
        producer_id: current.map_or(-1, |current| current.id),
        producer_epoch: current.map_or(-1, |current| current.epoch),
        ..Default::default()
    }
}

/// A transactional ID with the epoch in which it sends requests.
#[derive(Clone, Debug)]
pub(in crate::workload) struct Identity {
    pub(in crate::workload) id: String,
    pub(in crate::workload) producer: ProducerEpoch,
}

impl Identity {
    pub(in crate::workload) fn add_partition(
        &self,
        (name, partition): &TopicPartition,
    ) -> AddPartitionsToTxnRequest {
        let topic = AddPartitionsToTxnTopic { name: name.clone(), partitions: vec![*partition] };
        AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.id.clone(),
            v3_and_below_producer_id: self.producer.id,
            v3_and_below_producer_epoch: self.producer.epoch,
            v3_and_below_topics: vec![topic],
            ..Default::default()
        }
    }

    pub(in crate::workload) fn add_offsets(&self, group: &str) -> AddOffsetsToTxnRequest {
        AddOffsetsToTxnRequest {
            transactional_id: self.id.clone(),
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            group_id: group.to_string(),
        }
    }

    /// An empty batch that starts at this sequence number.
    pub(in crate::workload) fn batch(&self, sequence: i32) -> BatchBuilder {
        let ProducerEpoch { id, epoch } = self.producer;
        BatchBuilder::produced().producer(ProducerId(id), epoch, sequence).transactional()
    }

    pub(in crate::workload) fn produce(&self, topic: &Topic, partition: i32, batch: Bytes) -> ProduceRequest {
        let request = single::produce(topic, PartitionIndex(partition), -1, PRODUCE_MS, batch);
        ProduceRequest { transactional_id: Some(self.id.clone()), ..request }
    }

    /// TxnOffsetCommit without a member.
    pub(in crate::workload) fn commit_offset(
        &self,
        group: &str,
        (topic, partition_index): (&Topic, i32),
        committed_offset: i64,
        metadata: String,
    ) -> TxnOffsetCommitRequest {
        let partitions = vec![TxnOffsetCommitRequestPartition {
            partition_index,
            committed_offset,
            committed_metadata: Some(metadata),
            ..Default::default()
        }];
        TxnOffsetCommitRequest {
            transactional_id: self.id.clone(),
            group_id: group.to_string(),
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: topic.name.clone(),
                topic_id: topic.id.0,
                partitions,
            }],
            ..Default::default()
        }
    }

    pub(in crate::workload) fn end(&self, committed: bool) -> EndTxnRequest {
        EndTxnRequest {
            transactional_id: self.id.clone(),
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            committed,
        }
    }
}
