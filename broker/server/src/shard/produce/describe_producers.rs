//! Who has produced to partitions, as their logs tell it.
//!
//! A log may know a hundred thousand producers, and a request may name as many partitions: so an answer has room for so many
//! and no more.

use crate::shard::Shard;
use log::producers::{Producer, Producers};
use model::{Offset, PartitionKey, ProducerId, Timestamp};
use protocol::ErrorCode;
use runtime::Runtime;
use tokio::sync::oneshot;

/// Say who has produced to several partitions.
pub struct DescribeProducers {
    /// Which ones, each with the asker's number for it.
    pub parts: Vec<(usize, PartitionKey)>,
    /// Producers that the answer may hold, over all parts.
    pub producers_max: usize,
    /// The answer, one `Described` for each part.
    pub reply: oneshot::Sender<Vec<Described>>,
}

/// Who has produced to a partition.
pub struct Described {
    /// The asker's number for it.
    pub slot: usize,
    /// All producers that its log knows, by their ids. INVALID_REQUEST where the answer has no room for them.
    pub result: Result<Vec<ActiveProducer>, ErrorCode>,
}

/// What a log knows of a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActiveProducer {
    /// Its id.
    pub id: ProducerId,
    /// Its epoch.
    pub epoch: i16,
    /// Sequence number of its last record; -1 where none is known.
    pub last_sequence: i32,
    /// The highest timestamp of its last batch, or that of the marker behind it.
    pub timestamp: Timestamp,
    /// Epoch of the coordinator that ended its last transaction; -1 before that.
    pub coordinator_epoch: i32,
    /// The first offset of its transaction that is open.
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

impl<R: Runtime> Shard<R> {
    /// Says what is known here of those who have produced, whatever this broker's role.
    pub(crate) fn describe_producers(&self, describe: DescribeProducers) {
        let DescribeProducers { parts, producers_max, reply } = describe;
        let mut left = producers_max;
        let mut answer = Vec::with_capacity(parts.len());
        for (slot, key) in parts {
            let result = match self.partitions.get(&key) {
                _ if self.fences.is_fenced() => Err(ErrorCode::KafkaStorageError),
                None => Err(ErrorCode::NotLeaderOrFollower),
                Some(partition) => active(partition.log.producers(), left),
            };
            left -= result.as_ref().map_or(0, Vec::len);
            answer.push(Described { slot, result });
        }
        // Whoever asked may have gone.
        let _ = reply.send(answer);
    }
}

/// Everybody whom a log knows, if they are no more than `max`.
fn active(known: &Producers, max: usize) -> Result<Vec<ActiveProducer>, ErrorCode> {
    if known.len() > max {
        return Err(ErrorCode::InvalidRequest);
    }
    Ok(known.iter().map(|(id, producer)| ActiveProducer::of(id, producer)).collect())
}
