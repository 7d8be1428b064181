//! DescribeProducers: the producer state of a shard's partitions.
//!
//! A log may have a hundred thousand producers, and a request may name as many partitions, so the response
//! size is limited.

use log::producers::Producer;
use model::{Offset, PartitionKey, ProducerId, Timestamp};
use protocol::ErrorCode;
use tokio::sync::oneshot;

/// A request for the active producers of several partitions.
pub struct DescribeProducers {
    /// The partitions, each with the sender's index for it.
    pub parts: Vec<(usize, PartitionKey)>,
    /// Maximum number of producers over all parts.
    pub producers_max: usize,
    /// Channel for the results, one for each part.
    pub reply: oneshot::Sender<Vec<Described>>,
}

/// The active producers of one partition.
pub struct Described {
    /// The sender's index for the part.
    pub slot: usize,
    /// All producers in the log's state, ordered by ID. INVALID_REQUEST if they exceed the limit.
    pub result: Result<Vec<ActiveProducer>, ErrorCode>,
}

/// The log's state for one producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActiveProducer {
    pub id: ProducerId,
    pub epoch: i16,
    /// Sequence number of its last record; -1 where none is known.
    pub last_sequence: i32,
    /// The highest timestamp of its last batch, or that of a later transaction marker.
    pub timestamp: Timestamp,
    /// Epoch of the coordinator that ended its last transaction; -1 before that.
    pub coordinator_epoch: i32,
    /// The first offset of its open transaction.
    pub transaction: Option<Offset>,
}

impl ActiveProducer {
    pub(crate) fn of(id: ProducerId, producer: &Producer) -> ActiveProducer {
        ActiveProducer {
            id,
            epoch: producer.epoch(),
            last_sequence: producer.last_sequence(),
            timestamp: producer.timestamp(),
            coordinator_epoch: producer.coordinator_epoch(),
            transaction: producer.transaction(),
        }
    }
}
