//! The events that a broker process reports, as one closed enum.
//!
//! Events are an input of metrics, traces, probes, and the simulator's checkers and trace hash. In
//! production, an event is reported after the fact, carries only `model` types, and is cheap.

use crate::ReplayCheck;
use bytes::Bytes;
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
        /// Its directory's position in `log.dirs`. `None` for the metadata log.
        directory: Option<usize>,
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
    /// A follower or a removed replica has committed records that the leader lacks. The broker has set them
    /// aside, or has found no space for that.
    LeaderLacksCommitted {
        /// The partition.
        partition: PartitionKey,
        /// The first offset that the leader lacks.
        from: Offset,
        /// The replica's high watermark.
        end: Offset,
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
    /// This process is about to append batches as a leader, or to the metadata log. The append may fail. It
    /// is reported only with [`Runtime::checks_replay`](crate::Runtime::checks_replay).
    Appending {
        /// The log's partition.
        partition: PartitionKey,
        /// The batches as they are stored.
        batches: Bytes,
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
    /// A failure ends the process. Its log directory must not be written to or trusted until the next
    /// recovery.
    Fenced(OfflineReason),
    /// A log directory went offline, and the process continues with the others.
    DirectoryFailed {
        /// The directory's position in `log.dirs`.
        directory: usize,
        /// The cause.
        why: OfflineReason,
    },
    /// A replica's log is now in another log directory of this broker.
    Moved {
        /// The partition.
        partition: PartitionKey,
        /// The new directory's position in `log.dirs`.
        directory: usize,
    },
    /// The controller or a coordinator compared its state with a replay of its records.
    ReplayChecked(Box<ReplayCheck>),
}

/// The API and latency of a completed request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CompletedRequest {
    /// Kafka's API key.
    pub api: i16,
    /// The request's API version.
    pub version: i16,
    /// Nanoseconds from receiving the request's last byte until the response was passed to the socket.
    pub nanos: u64,
}

/// The evidence on which the controller fenced a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FencingReason {
    /// Connections to its address are refused, so the process is not running.
    Refused,
    /// It does not respond to probes, and has sent nothing else for a while.
    Unanswered,
    /// It has sent no heartbeat for `broker.session.timeout.ms`.
    Silent,
}

/// The `acks` setting of a Produce request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Acks {
    /// `acks=0`: no response.
    None,
    /// `acks=1`: wait for the leader's log.
    Leader,
    /// `acks=all` (-1): wait for all in-sync replicas.
    All,
}

/// The reason why a log directory went offline, which ends the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum OfflineReason {
    /// An fsync failed, so data written since the last successful one cannot be trusted.
    SyncFailed,
    /// A write failed for a reason other than a full disk.
    WriteFailed,
    /// The disk cannot read a log, or too many logs.
    Unreadable,
    /// A log is corrupt and cannot be used. Other data is unaffected.
    Damaged,
    /// The node cannot read or apply the metadata log.
    MetadataFailed,
    /// Another process has registered with this node's ID, so this one must stop writing.
    Displaced,
}
