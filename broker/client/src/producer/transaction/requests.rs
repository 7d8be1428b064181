//! Converts between the transaction manager's types and the protocol's requests and responses.
//!
//! A broker infers the transaction protocol from the versions of Produce, TxnOffsetCommit and EndTxn.

use super::config::TransactionConfig;
use super::manager::{Protocol, Request, Response, Target};
use crate::producer::batch::ProducerIdAndEpoch;
use model::ProducerId;
use protocol::ErrorCode;
use protocol::messages::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnTopic,
};
use protocol::messages::end_txn::{EndTxnRequest, EndTxnResponse};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
    TxnOffsetCommitResponse,
};

/// The last stable version of InitProducerId.
const INIT_PRODUCER_ID_VERSION: i16 = 5;
/// The last version of AddPartitionsToTxn for producers. Later ones are for brokers.
const ADD_PARTITIONS_VERSION: i16 = 3;
/// The FindCoordinator key types.
const KEY_TYPE_GROUP: i8 = 0;
const KEY_TYPE_TRANSACTION: i8 = 1;

/// A protocol request.
pub(super) enum WireRequest {
    InitProducerId(InitProducerIdRequest),
    AddPartitions(AddPartitionsToTxnRequest),
    AddOffsets(AddOffsetsToTxnRequest),
    CommitOffsets(TxnOffsetCommitRequest),
    End(EndTxnRequest),
}

/// The highest Produce version of a protocol.
pub(super) fn produce_version(protocol: Protocol) -> i16 {
    match protocol {
        Protocol::V1 => 11,
        Protocol::V2 => i16::MAX,
    }
}

/// The highest TxnOffsetCommit and EndTxn version of a protocol. TxnOffsetCommit 6 would need topic IDs.
fn commit_version(protocol: Protocol) -> i16 {
    match protocol {
        Protocol::V1 => 4,
        Protocol::V2 => 5,
    }
}

pub(super) fn find(target: &Target, config: &TransactionConfig) -> FindCoordinatorRequest {
    let (key_type, key) = match target {
        Target::Transaction => (KEY_TYPE_TRANSACTION, &config.transactional_id),
        Target::Group(group) => (KEY_TYPE_GROUP, group),
    };
    FindCoordinatorRequest { key_type, coordinator_keys: vec![key.clone()], ..Default::default() }
}

/// Builds the request, and returns it with the highest version at which it may be sent.
pub(super) fn build(request: Request, config: &TransactionConfig, protocol: Protocol) -> (WireRequest, i16) {
    let transactional_id = config.transactional_id.clone();
    match request {
        Request::InitProducerId(current) => {
            let body = InitProducerIdRequest {
                transactional_id: Some(transactional_id),
                transaction_timeout_ms: i32::try_from(config.timeout.as_millis()).unwrap_or(i32::MAX),
                producer_id: current.map_or(-1, |current| current.id.0),
                producer_epoch: current.map_or(-1, |current| current.epoch),
                ..Default::default()
            };
            (WireRequest::InitProducerId(body), INIT_PRODUCER_ID_VERSION)
        }
        Request::AddPartitions(identity, partitions) => {
            let topics =
                by_topic(partitions).map(|(name, partitions)| AddPartitionsToTxnTopic { name, partitions });
            let body = AddPartitionsToTxnRequest {
                v3_and_below_transactional_id: transactional_id,
                v3_and_below_producer_id: identity.id.0,
                v3_and_below_producer_epoch: identity.epoch,
                v3_and_below_topics: topics.collect(),
                ..Default::default()
            };
            (WireRequest::AddPartitions(body), ADD_PARTITIONS_VERSION)
        }
        Request::AddOffsets(identity, group_id) => {
            let (producer_id, producer_epoch) = (identity.id.0, identity.epoch);
            let body = AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id };
            (WireRequest::AddOffsets(body), i16::MAX)
        }
        Request::CommitOffsets(identity, offsets, group) => {
            let partitions = offsets.into_iter().map(|((topic, partition_index), read)| {
                let partition = TxnOffsetCommitRequestPartition {
                    partition_index,
                    committed_offset: read.offset,
                    committed_leader_epoch: read.leader_epoch,
                    committed_metadata: Some(String::new()),
                };
                (topic, partition)
            });
            let topic =
                |(name, partitions)| TxnOffsetCommitRequestTopic { name, partitions, ..Default::default() };
            let body = TxnOffsetCommitRequest {
                transactional_id,
                group_id: group.group,
                producer_id: identity.id.0,
                producer_epoch: identity.epoch,
                generation_id_or_member_epoch: group.generation,
                member_id: group.member,
                group_instance_id: group.instance,
                topics: by_topic(partitions).map(topic).collect(),
            };
            (WireRequest::CommitOffsets(body), commit_version(protocol))
        }
        Request::End { identity, commit } => {
            let (producer_id, producer_epoch) = (identity.id.0, identity.epoch);
            let body = EndTxnRequest { transactional_id, producer_id, producer_epoch, committed: commit };
            (WireRequest::End(body), commit_version(protocol))
        }
    }
}

pub(super) fn parse_init(response: InitProducerIdResponse) -> Response {
    outcome([response.error_code], identity(response.producer_id, response.producer_epoch))
}

pub(super) fn parse_add_partitions(response: AddPartitionsToTxnResponse) -> Response {
    let results = response.results_by_topic_v3_and_below.iter().flat_map(|topic| &topic.results_by_partition);
    outcome(results.map(|result| result.partition_error_code), None)
}

pub(super) fn parse_add_offsets(response: AddOffsetsToTxnResponse) -> Response {
    outcome([response.error_code], None)
}

pub(super) fn parse_commit_offsets(response: TxnOffsetCommitResponse) -> Response {
    let results = response.topics.iter().flat_map(|topic| &topic.partitions);
    outcome(results.map(|result| result.error_code), None)
}

pub(super) fn parse_end(response: EndTxnResponse) -> Response {
    outcome([response.error_code], identity(response.producer_id, response.producer_epoch))
}

fn identity(producer_id: i64, epoch: i16) -> Option<ProducerIdAndEpoch> {
    (producer_id >= 0).then_some(ProducerIdAndEpoch { id: ProducerId(producer_id), epoch })
}

/// Combines the error codes of a response. A permanent error comes before a retriable one, and
/// OPERATION_NOT_ATTEMPTED comes last, because it only says that another partition failed. A response without
/// any result confirms nothing.
fn outcome(codes: impl IntoIterator<Item = i16>, identity: Option<ProducerIdAndEpoch>) -> Response {
    let rank = |code: &ErrorCode| {
        (*code == ErrorCode::None, *code == ErrorCode::OperationNotAttempted, code.is_retriable())
    };
    match codes.into_iter().map(ErrorCode::from_code).min_by_key(rank) {
        Some(ErrorCode::None) => Response::Done(identity),
        code => Response::Error(code.unwrap_or(ErrorCode::UnknownServerError)),
    }
}

/// Groups adjacent entries of the same topic.
fn by_topic<T>(entries: impl IntoIterator<Item = (String, T)>) -> impl Iterator<Item = (String, Vec<T>)> {
    let mut topics: Vec<(String, Vec<T>)> = Vec::new();
    for (topic, entry) in entries {
        match topics.last_mut().filter(|(last, _)| *last == topic) {
            Some((_, entries)) => entries.push(entry),
            None => topics.push((topic, vec![entry])),
        }
    }
    topics.into_iter()
}

#[cfg(test)]
#[path = "requests_test.rs"]
mod tests;
