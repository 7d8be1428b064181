//! DescribeProducers: the producer state of a shard's partitions.
//!
//! A log may have a hundred thousand producers, and a request may name as many partitions, so the response
//! size is limited.

use crate::Partitions;
use log::producers::{Producer, Producers};
use model::{Offset, PartitionKey, ProducerId, Timestamp};
use protocol::ErrorCode;
use runtime::Disk;
use storage::dir_failure::LogDirFailure;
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
    /// Its id.
    pub id: ProducerId,
    /// Its epoch.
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
    fn of(id: ProducerId, producer: &Producer) -> ActiveProducer {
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

impl DescribeProducers {
    /// Reports the local producer state, in any role.
    pub fn serve<D: Disk>(self, partitions: &Partitions<D>, failure: &LogDirFailure) {
        let DescribeProducers { parts, producers_max, reply } = self;
        let mut left = producers_max;
        let mut results = Vec::with_capacity(parts.len());
        for (slot, key) in parts {
            let result = match partitions.get(&key) {
                _ if failure.has_failed() => Err(ErrorCode::KafkaStorageError),
                None => Err(ErrorCode::NotLeaderOrFollower),
                Some(partition) => active(partition.log.producers(), left),
            };
            left -= result.as_ref().map_or(0, Vec::len);
            results.push(Described { slot, result });
        }
        // The caller may have stopped waiting.
        let _ = reply.send(results);
    }
}

/// All producers in `known`, unless there are more than `max`.
fn active(known: &Producers, max: usize) -> Result<Vec<ActiveProducer>, ErrorCode> {
    if known.len() > max {
        return Err(ErrorCode::InvalidRequest);
    }
    Ok(known.iter().map(|(id, producer)| ActiveProducer::of(id, producer)).collect())
}
