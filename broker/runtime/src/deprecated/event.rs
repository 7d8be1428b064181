//! The released [`Event`], which cannot grow, and its conversions from and to the broker's own events.

use crate::{Acks, CompletedRequest, FencingReason, OfflineReason, internal};
use model::{BrokerEpoch, BrokerId, DurableEnd, LeaderEpoch, LogEnd, Offset, PartitionEpoch, PartitionKey};

/// An event in one broker process.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// The process started serving clients.
    Started {
        /// The node ID.
        broker: BrokerId,
        /// The broker epoch, or -1 if the node is not a broker.
        epoch: BrokerEpoch,
    },
    /// The process shut down cleanly: all logs are fsynced and the clean-shutdown file is written.
    Stopped {
        /// The node ID.
        broker: BrokerId,
    },
    /// A log was opened and recovered.
    Recovered {
        /// The log's partition.
        partition: PartitionKey,
        /// The log start offset after recovery.
        start: Offset,
        /// The log end offset after recovery.
        end: LogEnd,
        /// Bytes truncated after the last complete batch.
        truncated_bytes: u64,
        /// Whether the log needed no recovery, because it is new or was shut down cleanly.
        clean: bool,
    },
    /// This broker no longer hosts a replica of a partition, and has durably renamed its log for deletion. A
    /// later replica of the partition starts empty.
    Left {
        /// The partition.
        partition: PartitionKey,
    },
    /// This process became the leader of a partition or of the metadata quorum.
    BecameLeader {
        /// The partition.
        partition: PartitionKey,
        /// The leader epoch.
        epoch: LeaderEpoch,
    },
    /// This process became a follower of a partition or of the metadata quorum.
    BecameFollower {
        /// The partition.
        partition: PartitionKey,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The leader.
        leader: BrokerId,
    },
    /// A partition leader applied a new ISR. Every record that it commits from now on is on all of these
    /// replicas.
    InSync {
        /// The partition.
        partition: PartitionKey,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The partition epoch of this ISR.
        partition_epoch: PartitionEpoch,
        /// The in-sync replicas, including the leader, sorted by ID.
        members: Vec<BrokerId>,
    },
    /// This process persisted a vote.
    Voted {
        /// The quorum's partition.
        partition: PartitionKey,
        /// The epoch of the election.
        epoch: LeaderEpoch,
        /// The candidate that got the vote.
        candidate: BrokerId,
    },
    /// This process resigned as leader.
    Resigned {
        /// The partition.
        partition: PartitionKey,
        /// The epoch that it led.
        epoch: LeaderEpoch,
    },
    /// A log was truncated because it diverged from the leader's.
    Truncated {
        /// The log's partition.
        partition: PartitionKey,
        /// The log end offset after the truncation.
        end: LogEnd,
    },
    /// A snapshot of committed records is complete and durable.
    SnapshotTaken {
        /// The snapshot's partition.
        partition: PartitionKey,
        /// One past the last record that it covers.
        end: Offset,
        /// That record's epoch.
        epoch: LeaderEpoch,
    },
    /// A log was replaced by a snapshot. It is now empty and starts at the snapshot's end.
    SnapshotInstalled {
        /// The log's partition.
        partition: PartitionKey,
        /// The snapshot's end, which is the new log start offset.
        end: Offset,
        /// The epoch of the last record in the snapshot.
        epoch: LeaderEpoch,
    },
    /// A log's start offset advanced.
    Trimmed {
        /// The log's partition.
        partition: PartitionKey,
        /// The new log start offset.
        start: Offset,
    },
    /// A log was compacted.
    Cleaned {
        /// The log's partition.
        partition: PartitionKey,
        /// The offset below which each key has one record.
        to: Offset,
    },
    /// Records were appended. They are readable, but not durable yet.
    Appended {
        /// The log's partition.
        partition: PartitionKey,
        /// The leader epoch of the records.
        epoch: LeaderEpoch,
        /// Offset of the first record.
        base: Offset,
        /// One past the last record.
        end: LogEnd,
        /// CRC-32C of the last batch, as stored.
        crc: u32,
    },
    /// An fsync completed, so all records below `end` survive a power loss.
    Synced {
        /// The log's partition.
        partition: PartitionKey,
        /// One past the last durable record.
        end: DurableEnd,
    },
    /// The high watermark moved.
    HighWatermark {
        /// The partition.
        partition: PartitionKey,
        /// One past the last committed record.
        to: Offset,
    },
    /// A log rolled to a new segment.
    Rolled {
        /// The log's partition.
        partition: PartitionKey,
        /// The new segment's base offset.
        base: Offset,
    },
    /// A Produce response is about to be sent.
    Acknowledged {
        /// The partition.
        partition: PartitionKey,
        /// Offset of the first record acknowledged.
        base: Offset,
        /// One past the last record acknowledged.
        end: Offset,
        /// The request's `acks`.
        acks: Acks,
    },
    /// Records are about to be sent in a Fetch response.
    Served {
        /// The partition.
        partition: PartitionKey,
        /// The fetch offset.
        from: Offset,
        /// One past the last record served.
        to: Offset,
        /// The high watermark in the response.
        high_watermark: Offset,
    },
    /// A response was sent, or a request that needs no response was completed.
    Answered(CompletedRequest),
    /// This process, as the active controller, wrote a partition change. Records that the leader commits from
    /// now on must be on all of these replicas, even if it has not seen the change yet.
    IsrWritten {
        /// The partition.
        partition: PartitionKey,
        /// The leader epoch.
        epoch: LeaderEpoch,
        /// The new partition epoch.
        partition_epoch: PartitionEpoch,
        /// The in-sync replicas, sorted by ID.
        members: Vec<BrokerId>,
    },
    /// This process, as the active controller, wrote a record that fences a broker.
    BrokerFenced {
        /// The fenced broker.
        broker: BrokerId,
        /// Its broker epoch.
        epoch: BrokerEpoch,
        /// The reason for fencing it.
        sign: FencingReason,
    },
    /// A client connected.
    Connected,
    /// A client connection closed.
    Disconnected,
    /// A client logged in, with a certificate or with SASL.
    LoggedIn,
    /// A client's TLS handshake or SASL login failed.
    LoginFailed,
    /// The authorizer denied an operation that a client asked for.
    Denied {
        /// Kafka's API key of the request.
        api: i16,
    },
    /// The authorizer of this process now uses the committed metadata below `end`. Before the first such
    /// event it lets only super users in. A process without an authorizer does not report this.
    AclsApplied {
        /// One past the last metadata record.
        end: Offset,
    },
    /// The log directory went offline. It must not be written to or trusted until the next recovery.
    Fenced(OfflineReason),
}

/// Converts the variants that both enums have, in both directions.
macro_rules! convert {
    ($($variant:ident $({ $($field:ident),* })? $(($value:ident))?,)*) => {
        #[doc(hidden)]
        impl From<Event> for internal::Event {
            fn from(event: Event) -> internal::Event {
                match event {
                    Event::Recovered { partition, start, end, truncated_bytes, clean } => {
                        let directory = None;
                        internal::Event::Recovered { partition, directory, start, end, truncated_bytes, clean }
                    }
                    $(Event::$variant $({ $($field),* })? $(($value))? =>
                        internal::Event::$variant $({ $($field),* })? $(($value))?,)*
                }
            }
        }

        impl internal::Event {
            /// The released form of this event, if it has one.
            pub fn into_released(self) -> Option<Event> {
                match self {
                    internal::Event::Recovered { partition, start, end, truncated_bytes, clean, .. } => {
                        Some(Event::Recovered { partition, start, end, truncated_bytes, clean })
                    }
                    $(internal::Event::$variant $({ $($field),* })? $(($value))? =>
                        Some(Event::$variant $({ $($field),* })? $(($value))?),)*
                    _ => None,
                }
            }
        }
    };
}

convert! {
    Started { broker, epoch },
    Stopped { broker },
    Left { partition },
    BecameLeader { partition, epoch },
    BecameFollower { partition, epoch, leader },
    InSync { partition, epoch, partition_epoch, members },
    Voted { partition, epoch, candidate },
    Resigned { partition, epoch },
    Truncated { partition, end },
    SnapshotTaken { partition, end, epoch },
    SnapshotInstalled { partition, end, epoch },
    Trimmed { partition, start },
    Cleaned { partition, to },
    Appended { partition, epoch, base, end, crc },
    Synced { partition, end },
    HighWatermark { partition, to },
    Rolled { partition, base },
    Acknowledged { partition, base, end, acks },
    Served { partition, from, to, high_watermark },
    Answered(value),
    IsrWritten { partition, epoch, partition_epoch, members },
    BrokerFenced { broker, epoch, sign },
    Connected,
    Disconnected,
    LoggedIn,
    LoginFailed,
    Denied { api },
    AclsApplied { end },
    Fenced(value),
}
