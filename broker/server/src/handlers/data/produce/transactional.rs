//! Verifies the transactional batches of a produce request, before any of its batches is appended.
//!
//! The connection's task waits for the transaction coordinator. So the connection's later requests stay
//! behind this one, and no shard or other client waits.

use crate::context::Context;
use crate::handlers::common::transaction_verification::{ClientProtocol, Transaction, verify};
use crate::handlers::common::{denial, find_topic};
use crate::security::Access;
use crate::support::request_memory::Reservation;
use controller::ClusterImage;
use model::security::AclOperation;
use model::{INTERNAL_TOPICS, PartitionIndex, ProducerId};
use protocol::ErrorCode;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest};
use records::batch::BatchHeader;
use shard::messages::TransactionCheck;
use std::collections::{BTreeMap, BTreeSet};

/// The checks of a request's transactional batches, by their positions among the request's partitions.
pub(super) type Checks = BTreeMap<usize, TransactionCheck>;

/// Fails if the request has a transactional batch, and the client lacks Write on its transactional id.
pub(super) fn authorize(access: &Access, request: &ProduceRequest) -> Result<(), ErrorCode> {
    let mut batches = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    match &request.transactional_id {
        Some(id) if access.is_enforced() && batches.any(|data| transactional_header(data).is_some()) => {
            denial::of_transactional_id(access, AclOperation::Write, id).map_or(Ok(()), Err)
        }
        _ => Ok(()),
    }
}

/// The producer ID and epoch of the request's transactional batches, if it has any. An error fails every
/// partition of the request.
pub(super) fn producer(request: &ProduceRequest) -> Result<Option<(ProducerId, i16)>, ErrorCode> {
    let batches = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    let mut found = None;
    for header in batches.filter_map(transactional_header) {
        let producer = (header.producer_id, header.producer_epoch);
        if request.transactional_id.is_none() {
            return Err(ErrorCode::TransactionalIdAuthorizationFailed);
        }
        if header.has_producer_id() && *found.get_or_insert(producer) != producer {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
    }
    Ok(found)
}

/// The transaction of a request for which [`producer`] has found this producer.
pub(super) fn transaction(
    request: &ProduceRequest,
    version: i16,
    (producer_id, producer_epoch): (ProducerId, i16),
) -> Transaction<'_> {
    let protocol = match version {
        ..=10 => ClientProtocol::Legacy,
        11 => ClientProtocol::Abortable,
        12.. => ClientProtocol::AddsPartitions,
    };
    let transactional_id = request.transactional_id.as_deref().expect("the request has a producer");
    Transaction { transactional_id, producer_id, producer_epoch, protocol }
}

/// Verifies the batches of `transaction`. The topics at the `denied` positions are left out, because a
/// verification may add its partition to the transaction.
pub(super) async fn verify_batches(
    context: &Context,
    image: &ClusterImage,
    request: &ProduceRequest,
    denied: &BTreeSet<usize>,
    transaction: Transaction<'_>,
    memory: &mut Reservation,
) -> Checks {
    let batches = request.topic_data.iter().enumerate().flat_map(|(at, topic)| {
        let known = find_topic(image, &topic.name, topic.topic_id);
        let known = known.filter(|topic| !denied.contains(&at) && !INTERNAL_TOPICS.contains(&&*topic.name));
        topic.partition_data.iter().map(move |data| {
            let index = PartitionIndex(data.index);
            let topic = known.filter(|topic| topic.partitions.contains_key(&index))?;
            // The shard rejects anything but one whole batch, so the coordinator need not hear of it.
            let is_whole = |header: &BatchHeader| {
                data.records.as_ref().is_some_and(|bytes| bytes.len() == header.total_len())
            };
            let header = transactional_header(data).filter(BatchHeader::has_producer_id).filter(is_whole)?;
            Some((topic.key(index), header.base_sequence))
        })
    });
    let (slots, partitions): (Vec<usize>, Vec<_>) =
        batches.enumerate().filter_map(|(slot, batch)| Some((slot, batch?))).unzip();
    let protocol = transaction.protocol;
    let results = verify(context, transaction, &partitions, Some(memory)).await;
    let failed = |code| TransactionCheck::Failed(produce_error(code, protocol));
    slots.into_iter().zip(results.into_iter().map(|result| result.unwrap_or_else(failed))).collect()
}

fn transactional_header(data: &PartitionProduceData) -> Option<BatchHeader> {
    BatchHeader::parse(data.records.as_ref()?).ok().filter(BatchHeader::is_transactional)
}

/// Maps the retriable errors of the coordinator to one that every producer retries without a metadata
/// request.
fn produce_error(code: ErrorCode, protocol: ClientProtocol) -> ErrorCode {
    match code {
        ErrorCode::NetworkException
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator => ErrorCode::NotEnoughReplicas,
        ErrorCode::ConcurrentTransactions if protocol != ClientProtocol::AddsPartitions => {
            ErrorCode::NotEnoughReplicas
        }
        code => code,
    }
}

#[cfg(test)]
#[path = "transactional_test.rs"]
mod tests;
