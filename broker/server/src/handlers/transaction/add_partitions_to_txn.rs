//! AddPartitionsToTxn (key 24): adds partitions to transactions, or verifies that they were added.
//!
//! * Versions up to 3 come from producers and name one transaction. Later ones come from partition leaders
//!   and name several (KIP-890).
//! * If a partition is unknown, denied, or internal and named by a producer, the transaction's other
//!   partitions get OPERATION_NOT_ATTEMPTED.
//! * The request first waits briefly for metadata that this broker has fetched.
//! * An addition waits briefly for the producer's previous transaction to complete. Kafka responds with
//!   CONCURRENT_TRANSACTIONS, and the client backs off.

use super::code_for_version;
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use crate::security::Access;
use crate::transactions::PendingPartitions;
use coordinator::transaction::Protocol;
use model::security::{AclOperation, ResourceType};
use model::{CollectByInsert, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnResult, AddPartitionsToTxnTopic,
    AddPartitionsToTxnTransaction,
};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The first version with PRODUCER_FENCED.
const FENCED_FROM: i16 = 2;
/// The first version that brokers send.
const BATCHED_FROM: i16 = 4;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: AddPartitionsToTxnRequest,
) -> Result<Outcome, RequestError> {
    let version = request_ctx.version;
    let access = request_ctx.access();
    if version >= BATCHED_FROM && !access.authorize_cluster(AclOperation::ClusterAction) {
        let error_code = ErrorCode::ClusterAuthorizationFailed as i16;
        let response = AddPartitionsToTxnResponse { error_code, ..AddPartitionsToTxnResponse::default() };
        return Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())));
    }
    let (transactions, protocol) = match version >= BATCHED_FROM {
        true => (request.transactions, Protocol::EpochBump),
        false => (vec![only_transaction(request)], Protocol::Classic),
    };
    let topics = || transactions.iter().flat_map(|transaction| &transaction.topics);
    check_entry_count(topics().map(|topic| topic.partitions.len()).chain(transactions.iter().map(|_| 0)))?;
    let mut image = context.image();
    let is_known = |topic: &AddPartitionsToTxnTopic| {
        let has = |found: &controller::Topic, index: &i32| found.partition(PartitionIndex(*index)).is_some();
        image
            .topic_named(&topic.name)
            .is_some_and(|found| topic.partitions.iter().all(|index| has(found, index)))
    };
    if !topics().all(is_known) {
        context.catch_up().await;
        image = context.image();
    }
    let mut pending = Vec::with_capacity(transactions.len());
    for transaction in transactions {
        let id = transaction.transactional_id.clone();
        let denied = if version < BATCHED_FROM { denials(&access, &transaction) } else { None };
        let partitions = match denied {
            Some(denied) => PendingPartitions::denied(&image, transaction, &denied),
            None => PendingPartitions::submit(&context.transactions, &image, transaction, protocol).await,
        };
        pending.push((id, partitions));
    }
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut response = AddPartitionsToTxnResponse::default();
        for (transactional_id, pending) in pending {
            let mut topic_results = pending.results().await;
            if version >= BATCHED_FROM {
                response
                    .results_by_transaction
                    .push(AddPartitionsToTxnResult { transactional_id, topic_results });
                continue;
            }
            for partition in topic_results.iter_mut().flat_map(|topic| &mut topic.results_by_partition) {
                let code = ErrorCode::from_code(partition.partition_error_code);
                partition.partition_error_code = code_for_version(code, version, FENCED_FROM);
            }
            response.results_by_topic_v3_and_below = topic_results;
        }
        encode(&request_ctx, &response, Vec::new())
    })))
}

/// The errors by topic, if a producer may not write to its transactional id or to one of the topics.
fn denials(
    access: &Access,
    transaction: &AddPartitionsToTxnTransaction,
) -> Option<BTreeMap<String, ErrorCode>> {
    let topics =
        transaction.topics.iter().filter(|topic| !topic.partitions.is_empty()).map(|topic| &topic.name);
    if let Some(code) =
        denial::of_transactional_id(access, AclOperation::Write, &transaction.transactional_id)
    {
        return Some(topics.map(|topic| (topic.clone(), code)).collect_by_insert());
    }
    let denied = topics.filter(|topic| !access.authorize(AclOperation::Write, ResourceType::Topic, topic));
    let denied: BTreeMap<_, _> =
        denied.map(|topic| (topic.clone(), ErrorCode::TopicAuthorizationFailed)).collect_by_insert();
    (!denied.is_empty()).then_some(denied)
}

fn only_transaction(request: AddPartitionsToTxnRequest) -> AddPartitionsToTxnTransaction {
    AddPartitionsToTxnTransaction {
        transactional_id: request.v3_and_below_transactional_id,
        producer_id: request.v3_and_below_producer_id,
        producer_epoch: request.v3_and_below_producer_epoch,
        verify_only: false,
        topics: request.v3_and_below_topics,
    }
}
