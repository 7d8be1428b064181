//! Fault definitions: a trigger and an action.
//!
//! Every fault includes its own duration, so it is a single item that can be removed from a scenario without
//! leaving anything half done.

use super::DiskChoice;
use super::damage::Damage;
use super::partition::Partition;
use serde::{Deserialize, Serialize};
use sim_runtime::bucket::BucketBehaviour;
use sim_runtime::disk::NextFailure;

/// One injected fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    /// A name that is unique in the scenario and seeds the fault's random stream.
    pub name: String,
    /// The target broker, unless the trigger targets the emitting broker or the fault depends on one that hit
    /// another broker.
    pub broker: i32,
    /// When the fault is injected.
    pub trigger: Trigger,
    /// What the fault does.
    pub action: Action,
    /// The disks that a disk fault or a wipe affects.
    #[serde(default, skip_serializing_if = "DiskChoice::is_default")]
    pub disk: DiskChoice,
}

impl Fault {
    /// Whether its broker's disk may be empty afterwards.
    pub fn empties(&self) -> bool {
        matches!(self.action, Action::Wipe { .. } | Action::Disk { fault: DiskFault::Lies, .. })
    }
}

/// When a fault happens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Trigger {
    /// At this time, in simulated milliseconds since the fault phase began.
    At(u64),
    /// After the n-th event of a kind, from one broker or from any broker.
    Event {
        /// Counting starts when the fault with this name has healed, for example when the process it stopped
        /// is restarted. By default it starts with the fault phase.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        since: Option<String>,
        /// Counting starts when the fault with this name is injected.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        during: Option<String>,
        /// Counting starts at this time, in simulated milliseconds since the fault phase began.
        #[serde(default)]
        from_ms: u64,
        /// If set, events from all brokers count and the fault targets the one that emits the n-th. Used to
        /// target a role.
        #[serde(rename = "whoever", default, skip_serializing_if = "std::ops::Not::not")]
        any_broker: bool,
        /// The broker whose events count, if it is not the target. Lets one event trigger faults on several
        /// brokers.
        #[serde(rename = "teller", default, skip_serializing_if = "Option::is_none")]
        emitter: Option<i32>,
        /// The kind of event to count.
        kind: EventKind,
        /// The number of the triggering event, starting at 1.
        nth: u32,
        /// Delay after the event, in microseconds.
        after_us: u64,
    },
}

/// Kinds of events to wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::VariantArray)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    /// A process started serving clients.
    Started,
    /// A log was opened.
    Recovered,
    /// Records were appended.
    Appended,
    /// An fsync completed.
    Synced,
    /// The high watermark moved.
    HighWatermark,
    /// A new segment was rolled.
    Rolled,
    /// A produce response is about to be sent.
    Acknowledged,
    /// Fetched records are about to be sent.
    Served,
    /// A log directory failed.
    Fenced,
    /// The broker removed its replica of a partition, or began to repair it.
    Left,
    /// The broker leads a partition, or the metadata quorum.
    BecameLeader,
    /// The broker follows a leader of the metadata quorum.
    BecameFollower,
    /// The broker has voted in the metadata quorum.
    Voted,
    /// The broker resigned as leader of the metadata quorum.
    Resigned,
    /// The active controller wrote a partition's ISR.
    IsrWritten,
    /// A log was truncated where it diverged from the leader's.
    Truncated,
    /// A snapshot of the metadata was written.
    SnapshotTaken,
    /// The metadata log was replaced by a snapshot.
    SnapshotInstalled,
    /// A log start offset advanced.
    Trimmed,
    /// A log was compacted.
    Cleaned,
    /// A leader appended to a topic with transactions.
    TransactionAppended,
    /// A group coordinator appended to `__consumer_offsets`.
    OffsetsAppended,
    /// A transaction coordinator made the first append to `__transaction_state` since a client sent a commit.
    CommitAppended,
    /// A move wrote to its copy of a replica.
    Copied,
    /// A move gave its copy the replica's name. The original still has that name too.
    Switching,
    /// A replica was opened in the log directory to which it was moved.
    Moved,
    /// The bucket stored an object of a segment.
    Uploaded,
    /// The bucket deleted one.
    ObjectDeleted,
}

impl EventKind {
    /// Every kind.
    pub const ALL: &[EventKind] = <EventKind as strum::VariantArray>::VARIANTS;

    /// The kind of an event; `None` if it cannot trigger faults.
    pub fn of(event: &runtime::Event) -> Option<EventKind> {
        use runtime::Event;
        Some(match event {
            Event::Started { .. } => EventKind::Started,
            Event::Recovered { .. } => EventKind::Recovered,
            Event::Appended { .. } => EventKind::Appended,
            Event::Synced { .. } => EventKind::Synced,
            Event::HighWatermark { .. } => EventKind::HighWatermark,
            Event::Rolled { .. } => EventKind::Rolled,
            Event::Acknowledged { .. } => EventKind::Acknowledged,
            Event::Served { .. } => EventKind::Served,
            Event::Fenced(_) | Event::DirectoryFailed { .. } => EventKind::Fenced,
            Event::Moved { .. } => EventKind::Moved,
            Event::Left { .. } => EventKind::Left,
            Event::BecameLeader { .. } => EventKind::BecameLeader,
            Event::BecameFollower { .. } => EventKind::BecameFollower,
            Event::Voted { .. } => EventKind::Voted,
            Event::Resigned { partition, .. } if partition.topic.0 == model::Uuid::METADATA_TOPIC => {
                EventKind::Resigned
            }
            Event::IsrWritten { .. } => EventKind::IsrWritten,
            Event::Truncated { .. } => EventKind::Truncated,
            Event::SnapshotTaken { .. } => EventKind::SnapshotTaken,
            Event::SnapshotInstalled { .. } => EventKind::SnapshotInstalled,
            Event::Trimmed { .. } => EventKind::Trimmed,
            Event::Cleaned { .. } => EventKind::Cleaned,
            _ => return None,
        })
    }
}

/// What a fault does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, strum::VariantNames)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[strum(serialize_all = "snake_case")]
pub enum Action {
    /// Kills the process and restarts it later. The page cache survives.
    Kill {
        /// Downtime, in milliseconds.
        down_ms: u64,
    },
    /// Cuts the machine's power and restarts it later. Unsynced data may be lost.
    PowerLoss {
        /// Downtime, in milliseconds.
        down_ms: u64,
    },
    /// Cuts the power, replaces the disk with an empty one, and restarts the node later with the same ID.
    Wipe {
        /// Downtime, in milliseconds.
        down_ms: u64,
    },
    /// Changes a file, once every committed record would keep an intact copy.
    Damage {
        /// The file and its change.
        damage: Damage,
        /// Downtime, in milliseconds, during which the file changes. With 0 the process keeps running.
        down_ms: u64,
    },
    /// Replaces the node's disks with a copy from some seconds earlier, once the other nodes have its
    /// records.
    RollBack {
        /// Downtime, in milliseconds.
        down_ms: u64,
    },
    /// Kills the process, mounts a disk again, and restarts the process later.
    Remount {
        /// True for a directory that is copied to another volume, and false for a volume that was detached.
        keeps_page_cache: bool,
        /// Downtime, in milliseconds.
        down_ms: u64,
    },
    /// Requests a clean shutdown and restarts the process later.
    Stop {
        /// Downtime after the process exits, in milliseconds.
        down_ms: u64,
    },
    /// Pauses the process, as by SIGSTOP. Its kernel keeps running.
    Pause {
        /// Duration, in milliseconds.
        for_ms: u64,
    },
    /// A temporary clock fault.
    Clock {
        /// The kind of fault.
        fault: ClockFault,
        /// Duration, in milliseconds.
        for_ms: u64,
    },
    /// A temporary disk fault.
    Disk {
        /// The kind of fault.
        fault: DiskFault,
        /// Duration, in milliseconds.
        for_ms: u64,
    },
    /// Fails only the next matching disk operation.
    Fail {
        /// The operation to fail.
        next: NextFailure,
        /// How long the failure stays pending, in milliseconds.
        for_ms: u64,
    },
    /// A temporary fault on the broker's links to all clients and brokers.
    Link {
        /// The kind of fault.
        fault: LinkFault,
        /// Duration, in milliseconds.
        for_ms: u64,
    },
    /// A temporary fault on the broker's links to other brokers. Client links are unaffected.
    Peers {
        /// The kind of fault.
        fault: LinkFault,
        /// Duration, in milliseconds.
        for_ms: u64,
    },
    /// A partial network partition, which blocks a set of directed links.
    Partition {
        /// The blocked links.
        partition: Partition,
        /// Duration, in milliseconds.
        for_ms: u64,
    },
    /// A temporary behaviour of the bucket, which affects all brokers.
    Bucket {
        /// What the bucket does.
        behaviour: BucketBehaviour,
        /// Duration, in milliseconds.
        for_ms: u64,
    },
}

impl Action {
    /// A fault's duration, in milliseconds.
    pub(crate) fn duration_ms_mut(&mut self) -> &mut u64 {
        match self {
            Action::Kill { down_ms }
            | Action::PowerLoss { down_ms }
            | Action::Wipe { down_ms }
            | Action::Damage { down_ms, .. }
            | Action::RollBack { down_ms }
            | Action::Remount { down_ms, .. }
            | Action::Stop { down_ms } => down_ms,
            Action::Pause { for_ms }
            | Action::Clock { for_ms, .. }
            | Action::Disk { for_ms, .. }
            | Action::Fail { for_ms, .. }
            | Action::Link { for_ms, .. }
            | Action::Peers { for_ms, .. }
            | Action::Bucket { for_ms, .. }
            | Action::Partition { for_ms, .. } => for_ms,
        }
    }
}

/// A clock fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::VariantNames)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[strum(serialize_all = "snake_case")]
pub enum ClockFault {
    /// The wall clock jumps forward or back by this many milliseconds, and returns when the fault heals.
    Jump(i64),
    /// Both clocks run faster by this many parts per million, or slower if it is negative.
    Drift(i32),
}

/// A disk fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::VariantNames)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[strum(serialize_all = "snake_case")]
pub enum DiskFault {
    /// Fsyncs fail with this probability, in parts per million. The data that they covered may be lost.
    SyncErrors(u32),
    /// Writes fail with this probability, in parts per million, possibly after a partial write.
    WriteErrors(u32),
    /// Reads fail with this chance, in parts per million.
    ReadErrors(u32),
    /// Only this many bytes are free.
    Full(u64),
    /// Every operation is slower by this factor.
    Slow(u32),
    /// Fsyncs hang.
    HungSync,
    /// Writes hang.
    HungWrite,
    /// Fsyncs succeed but persist nothing.
    Lies,
    /// Each kill of the process flips a bit in a record written since the last recovery point. Every topic
    /// must have another replica.
    Rots,
    /// Each power loss flips a bit in a journal frame whose records no segment has.
    CorruptJournal,
    /// Every operation fails.
    Failed,
    /// Every operation hangs.
    Hung,
    /// The machine loses power, and starts with an empty mount point in place of the disk. The disk with the
    /// metadata log is absent only if the fault names it, and its target is the only controller and no
    /// broker.
    Absent,
}

impl DiskFault {
    /// Whether the fault may take a log directory offline until a restart.
    pub fn fails(self) -> bool {
        use DiskFault::{Absent, Failed, ReadErrors, SyncErrors, WriteErrors};
        matches!(self, SyncErrors(_) | WriteErrors(_) | ReadErrors(_) | Failed | Absent)
    }

    /// Whether the disk may lose or change fsynced data.
    pub fn corrupts(self) -> bool {
        matches!(self, DiskFault::Lies | DiskFault::Rots | DiskFault::CorruptJournal)
    }
}

/// A network fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::VariantNames)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[strum(serialize_all = "snake_case")]
pub enum LinkFault {
    /// Both directions are blocked.
    Cut,
    /// Traffic to the broker is blocked.
    CutInbound,
    /// Traffic from the broker is blocked.
    CutOutbound,
    /// TCP segments are lost with this probability, in parts per million, and sent again later.
    Loss(u32),
    /// Every TCP segment is delayed by this many milliseconds.
    Delay(u64),
    /// Every connection is reset at once.
    Reset,
    /// Connections can be established but are reset by their first data, as with a proxy that cannot reach
    /// its backend.
    Breaks,
    /// A middlebox silently drops all traffic on the existing connections.
    Forget,
    /// The responses of one API are delayed, so that requests on other connections overtake them.
    DelayResponses {
        /// The API key of the requests.
        api_key: i16,
        /// The delay, in milliseconds.
        ms: u64,
    },
}
