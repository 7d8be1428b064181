//! Verifies that partitions are part of a producer's transaction before its first write to each (KIP-890).
//! Produce and TxnOffsetCommit share it.
//!
//! The shard issues a guard, then the transaction coordinator verifies or adds the partition, and then the
//! shard appends the batch if the guard is still valid. A transaction that is open in the partition's log
//! needs no request to the coordinator.

use crate::context::Context;
use crate::support::request_memory::Reservation;
use crate::transactions::{AddPartitions, AddPartitionsMode};
use model::{PartitionKey, ProducerId};
use protocol::ErrorCode;
use shard::messages::{TransactionCheck, VerificationStart};

/// What the version of a request says about its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientProtocol {
    /// The client adds its partitions with AddPartitionsToTxn, and does not know TRANSACTION_ABORTABLE.
    Legacy,
    /// The client adds its partitions with AddPartitionsToTxn.
    Abortable,
    /// The request itself adds the partitions (transaction version 2).
    AddsPartitions,
}

/// The transaction that a request writes in.
#[derive(Clone, Copy, Debug)]
pub struct Transaction<'a> {
    pub transactional_id: &'a str,
    pub producer_id: ProducerId,
    pub producer_epoch: i16,
    pub protocol: ClientProtocol,
}

/// Returns the check with which to append each batch, given its partition and base sequence. The errors are
/// those of the shard and of the transaction coordinator.
///
/// `memory` moves to the pool for slow requests before the wait for the coordinator. Otherwise waiting
/// requests could take the memory that other clients, and the coordinator's own requests, need.
pub async fn verify(
    context: &Context,
    transaction: Transaction<'_>,
    partitions: &[(PartitionKey, i32)],
    memory: Option<&mut Reservation>,
) -> Vec<Result<TransactionCheck, ErrorCode>> {
    let Transaction { transactional_id, producer_id, producer_epoch, protocol } = transaction;
    let adds_partition = protocol == ClientProtocol::AddsPartitions;
    if !adds_partition && !context.request_settings().verify_transaction_partitions {
        return vec![Ok(TransactionCheck::Skipped); partitions.len()];
    }
    let start = |&(partition, sequence): &(PartitionKey, i32)| VerificationStart {
        partition,
        producer_id,
        producer_epoch,
        sequence,
        adds_partition,
    };
    let guards = context.shards.start_verification(&partitions.iter().map(start).collect::<Vec<_>>()).await;
    let mut checks = Vec::with_capacity(guards.len());
    let (mut slots, mut unverified, mut coordinator_epoch) = (Vec::new(), Vec::new(), -1);
    let image = context.image();
    for ((key, _), guard) in partitions.iter().zip(guards) {
        checks.push(match (guard, image.topic(key.topic)) {
            (Ok(None), _) => Ok(TransactionCheck::Unverified),
            (Ok(Some(guard)), Some(topic)) => {
                slots.push(checks.len());
                unverified.push((topic.name.to_string(), key.index));
                coordinator_epoch = guard.coordinator_epoch.max(coordinator_epoch);
                Ok(TransactionCheck::Verified(guard))
            }
            (Ok(Some(_)), None) => Err(ErrorCode::UnknownTopicOrPartition),
            (Err(code), _) => Err(code),
        });
    }
    drop(image);
    if slots.is_empty() {
        return checks;
    }
    let codes = if memory.is_none_or(|memory| context.request_memory.move_to_slow(memory)) {
        let request = AddPartitions {
            transactional_id: transactional_id.to_owned(),
            producer_id,
            producer_epoch,
            mode: if adds_partition { AddPartitionsMode::Add } else { AddPartitionsMode::Verify },
            partitions: unverified,
        };
        context.add_partitions.send(request, coordinator_epoch).await
    } else {
        vec![ErrorCode::CoordinatorNotAvailable; slots.len()]
    };
    assert_eq!(codes.len(), slots.len(), "one code for each partition");
    for (slot, code) in slots.into_iter().zip(codes) {
        match code {
            ErrorCode::None => {}
            ErrorCode::TransactionAbortable if protocol == ClientProtocol::Legacy => {
                checks[slot] = Err(ErrorCode::InvalidTxnState)
            }
            code => checks[slot] = Err(code),
        }
    }
    checks
}
