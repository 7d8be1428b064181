//! AllocateProducerIds (key 67): allocates blocks of producer IDs to brokers (KIP-730).
//!
//! A block is never reused. IDs that a broker has not issued when it stops are lost, which the 64-bit range
//! allows.

use crate::brokers::registration;
use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use model::{BrokerEpoch, BrokerId, ProducerId};
use records::metadata::ProducerIdsRecord;

/// The number of IDs in a block.
pub const PRODUCER_ID_BLOCK_SIZE: i32 = 1000;

/// A block of [`PRODUCER_ID_BLOCK_SIZE`] consecutive producer IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerIdBlock {
    /// The first ID.
    pub first: ProducerId,
    /// The number of IDs.
    pub size: i32,
}

/// Allocates the next block to a broker.
pub(crate) fn allocate(
    image: &ClusterImage,
    id: BrokerId,
    epoch: BrokerEpoch,
) -> Result<Decision<ProducerIdBlock>, ApiError> {
    registration::check_epoch(image, id, epoch)?;
    let first = image.next_producer_id();
    let Some(next) = first.0.checked_add(i64::from(PRODUCER_ID_BLOCK_SIZE)) else {
        let message =
            "Exhausted all producerIds as the next block's end producerId has exceeded the int64 type limit";
        return Err(ApiError::new(Reason::Unexpected, message));
    };
    let record = ProducerIdsRecord { broker_id: id.0, broker_epoch: epoch.0, next_producer_id: next };
    let block = ProducerIdBlock { first, size: PRODUCER_ID_BLOCK_SIZE };
    Ok(Decision::atomic(vec![record.into()], block))
}
