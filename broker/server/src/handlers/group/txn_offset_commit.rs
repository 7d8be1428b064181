//! TxnOffsetCommit (key 28): adds a group's consumed offsets to a transaction.
//!
//! * Versions 0 to 6. From version 3 on, the group fences a former member (KIP-447).
//! * Before the transaction's first write to the group's partition of `__consumer_offsets`, the transaction
//!   coordinator verifies that AddOffsetsToTxn has added that partition. From version 5 on it adds the
//!   partition instead (KIP-890).
//! * Version 6 identifies topics by ID. It returns GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH where older
//!   versions return ILLEGAL_GENERATION (KIP-1319).
//! * An unknown topic or partition gets UNKNOWN_TOPIC_OR_PARTITION or UNKNOWN_TOPIC_ID, and does not affect
//!   the others.
//! * The response is sent when the records are committed in the log. The offsets are pending until the
//!   transaction's marker arrives.

use super::commit_offsets::{CommitOffsets, RequestedOffset, merge_results};
use super::{error_codes, routing};
use crate::context::Context;
use crate::groups::{OFFSETS_TOPIC, TxnCommit, partition_of};
use crate::handlers::common::transaction_verification::{self, ClientProtocol, Transaction};
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use crate::security::Access;
use controller::ClusterImage;
use coordinator::{Commit, CommitOffset, GroupError, GroupResponse};
use model::security::AclOperation;
use model::{PartitionIndex, ProducerId};
use protocol::ErrorCode;
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestTopic, TxnOffsetCommitResponse,
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use shard::messages::TransactionCheck;
use std::sync::Arc;

/// The first version whose clients retry after COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296).
const LOAD_IN_PROGRESS_FROM: i16 = 2;
/// The first version that supports TRANSACTION_ABORTABLE.
const ABORTABLE_FROM: i16 = 4;
/// The first version that needs no AddOffsetsToTxn.
const ADDS_PARTITION_FROM: i16 = 5;
/// The first version that identifies topics by ID.
const IDS_FROM: i16 = 6;
/// The first version that supports GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH.
const SPECIFIC_ERRORS_FROM: i16 = 6;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    mut request: TxnOffsetCommitRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let version = request_ctx.version;
    let (offsets, mut response) = select_offsets(&context.image(), &access, &mut request, version);
    if offsets.is_empty() {
        return Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())));
    }
    // The connection's next request waits for the verification, so that its commits stay in order.
    let check = match verify(context, &request, version).await {
        Ok(check) => check,
        Err(code) => {
            set_codes(&mut response, std::iter::repeat(client_code(code, version)));
            return Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())));
        }
    };
    let commit = Commit {
        group: request.group_id,
        member: request.member_id,
        instance: request.group_instance_id,
        generation: request.generation_id_or_member_epoch,
        retention_ms: None,
        offsets,
    };
    let (producer_id, producer_epoch) = (ProducerId(request.producer_id), request.producer_epoch);
    let has_specific_errors = version >= SPECIFIC_ERRORS_FROM;
    let txn_commit = TxnCommit { commit, producer_id, producer_epoch, check, has_specific_errors };
    let pending = context.coordinators.commit_in_transaction(txn_commit).await;
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        match routing::result(&context, pending).await {
            Ok(GroupResponse::Committed(results)) => {
                let code = |result: Result<(), GroupError>| {
                    result.map_or_else(error_codes::group, |()| ErrorCode::None)
                };
                set_codes(&mut response, results.into_iter().map(code));
            }
            Ok(other) => routing::unexpected_response(&other),
            Err(code) => set_codes(&mut response, std::iter::repeat(client_code(code, version))),
        }
        encode(&request_ctx, &response, Vec::new())
    })))
}

/// Takes the request's topics. Returns the offsets for the coordinator, and a response in which only the
/// other partitions have an error.
fn select_offsets(
    image: &ClusterImage,
    access: &Access,
    request: &mut TxnOffsetCommitRequest,
    version: i16,
) -> (Vec<CommitOffset>, TxnOffsetCommitResponse) {
    let denied = denial::of_transactional_id(access, AclOperation::Write, &request.transactional_id)
        .or_else(|| denial::of_group(access, AclOperation::Read, &request.group_id));
    let mut commits =
        CommitOffsets { image, access, denied, by_id: version >= IDS_FROM, offsets: Vec::new() };
    let topic = |topic: TxnOffsetCommitRequestTopic| {
        let requested = topic.partitions.into_iter().map(|partition| RequestedOffset {
            index: partition.partition_index,
            offset: partition.committed_offset,
            leader_epoch: partition.committed_leader_epoch,
            metadata: partition.committed_metadata,
        });
        let partitions = commits.add_topic((&topic.name, topic.topic_id), requested).into_iter();
        let partitions = partitions.map(|(partition_index, error_code)| TxnOffsetCommitResponsePartition {
            partition_index,
            error_code,
        });
        TxnOffsetCommitResponseTopic {
            name: topic.name,
            topic_id: topic.topic_id,
            partitions: partitions.collect(),
        }
    };
    let topics = std::mem::take(&mut request.topics).into_iter().map(topic).collect();
    (commits.offsets, TxnOffsetCommitResponse { topics, ..TxnOffsetCommitResponse::default() })
}

/// Sets the codes of the partitions that have no error yet, in order.
fn set_codes(response: &mut TxnOffsetCommitResponse, codes: impl Iterator<Item = ErrorCode>) {
    let partitions = response.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    merge_results(partitions.map(|partition| &mut partition.error_code), codes);
}

/// Makes sure that the group's partition is in the producer's transaction. Returns what the shard checks when
/// it appends the offsets.
async fn verify(
    context: &Context,
    request: &TxnOffsetCommitRequest,
    version: i16,
) -> Result<TransactionCheck, ErrorCode> {
    if request.group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId);
    }
    let image = context.image();
    let topic = image.topic_named(OFFSETS_TOPIC).ok_or(ErrorCode::NotCoordinator)?;
    let index = PartitionIndex(partition_of(&request.group_id, topic.partitions.len() as u32));
    let (producer_id, producer_epoch) = (ProducerId(request.producer_id), request.producer_epoch);
    // No marker could end a transaction of such a producer.
    if producer_id.0 < 0 {
        return Err(ErrorCode::InvalidProducerIdMapping);
    }
    if producer_epoch < 0 {
        return Err(ErrorCode::InvalidProducerEpoch);
    }
    let protocol = match version {
        ADDS_PARTITION_FROM.. => ClientProtocol::AddsPartitions,
        ABORTABLE_FROM => ClientProtocol::Abortable,
        _ => ClientProtocol::Legacy,
    };
    let transaction =
        Transaction { transactional_id: &request.transactional_id, producer_id, producer_epoch, protocol };
    let partitions = [(topic.key(index), 0)];
    drop(image);
    let mut checks = transaction_verification::verify(context, transaction, &partitions, None).await;
    checks.pop().expect("one result for each partition")
}

/// The code that a client of this version gets for an error of the shard or of either coordinator.
fn client_code(code: ErrorCode, version: i16) -> ErrorCode {
    match code {
        // The client retries without looking up the group coordinator again.
        ErrorCode::NetworkException | ErrorCode::CoordinatorLoadInProgress => {
            if version >= LOAD_IN_PROGRESS_FROM {
                ErrorCode::CoordinatorLoadInProgress
            } else {
                ErrorCode::CoordinatorNotAvailable
            }
        }
        ErrorCode::UnknownTopicOrPartition | ErrorCode::NotEnoughReplicas | ErrorCode::RequestTimedOut => {
            ErrorCode::CoordinatorNotAvailable
        }
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        code => code,
    }
}

#[cfg(test)]
#[path = "txn_offset_commit_test.rs"]
mod tests;
