//! The setup of a case and its operations. Every operation is valid in every state.

use log::LogConfig;
use records::batch::Compression;
use std::fmt;

/// The settings of a case.
#[derive(Clone, Debug)]
pub struct Setup {
    pub(crate) partitions: usize,
    pub(crate) config: LogConfig,
    /// The size of a journal file, if the logs use the journal.
    pub(crate) journal_file_bytes: Option<u64>,
    /// Whether the operations' faults are injected.
    pub(crate) has_faults: bool,
    pub(crate) has_sync_all: bool,
    /// Whether the journal of earlier processes stays after a start, as it does while any log is not open.
    pub(crate) keeps_old_journal: bool,
    pub(crate) has_transactions: bool,
    /// Whether appends skip offsets, as on the follower of a compacted log.
    pub(crate) has_gaps: bool,
    /// The factor for the sizes of values and reads.
    pub(crate) scale: usize,
}

/// An action on one partition, with a fault.
#[derive(Clone)]
pub struct Operation {
    pub(crate) partition: usize,
    pub(crate) action: Action,
    pub(crate) fault: Fault,
    /// What follows if the action or the fault ends the process.
    pub(crate) crash: Crash,
}

impl fmt::Debug for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "t-{}: {:?}", self.partition, self.action)?;
        if self.fault != Fault::default() {
            write!(f, " with {:?}", self.fault)?;
        }
        if self.crash != Crash::default() {
            write!(f, " then {:?}", self.crash)?;
        }
        Ok(())
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Fault {
    pub(crate) space: Option<Space>,
    /// An event, and the number of disk operations before it.
    pub(crate) event: Option<(DiskEvent, u64)>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Space {
    Bytes(u64),
    Files(u64),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum DiskEvent {
    Crash,
    IoError,
    NextFsyncFails,
}

/// The default is a kill of the process.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Crash {
    /// The seed that selects the surviving writes.
    pub(crate) power_loss: Option<u64>,
    pub(crate) in_recovery: Fault,
    /// A power loss after that recovery, whether or not it has finished.
    pub(crate) second_power_loss: Option<u64>,
}

/// How far background work runs. The next action of the same kind continues it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Steps {
    All,
    DiskOperations(u64),
}

/// An offset: the base offset of the batch that is `back` before the log end, plus a number.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Position {
    pub(crate) back: usize,
    pub(crate) plus: i64,
}

/// A limit near a value at which the result changes: the age or the total size of the last `batches`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Near {
    pub(crate) batches: usize,
    pub(crate) plus: i64,
}

#[derive(Clone, Debug)]
pub(crate) enum Action {
    Append(Append),
    AppendAndJournal(Append),
    /// An append of these batches and one more, within which the disk is full.
    PartialAppend(Append),
    /// A follower's append after a gap near the limit of an index's relative offsets.
    AppendAfterWideGap(i64),
    BeginEpoch,
    Roll,
    Configure(LogConfig),
    Wait {
        ms: i64,
    },
    Sync(Steps),
    GroupCommit,
    WriteBuffer {
        writes_back: bool,
        steps: Steps,
    },
    CloseFile,
    Snapshot(Option<Steps>),
    /// Advances the high watermark.
    Commit(Position),
    Checkpoint,
    ExpireProducers(Near),
    Truncate {
        to: Position,
        lowers_epoch: bool,
    },
    Reset {
        from_end: i64,
    },
    CheckpointStartBeyondEnd,
    DeleteRecords(Position, Deletion),
    RemoveSegments(Steps),
    Retain {
        bytes: Option<Near>,
        ms: Option<Near>,
        committed: Position,
    },
    CheckDue(Thresholds),
    Clean(Clean, Steps),
    /// Cleanings that each follow an append, a roll and an fsync.
    CleanAll {
        clean: Clean,
        times: usize,
    },
    Read(Read),
    Search(Near),
    Scrub {
        max_bytes: usize,
    },
    BeginJournal(Option<Append>),
    /// Issues a ticket for each append, and finishes the oldest ticket as a full journal does.
    DeclineTicket(Vec<Append>),
    WriteJournal {
        tickets: usize,
    },
    JournalUpkeep(Steps),
    UpdateManifest,
    RemoveSpare,
    /// Removes the journal of earlier processes.
    RemoveReplayed,
    Crash,
    CleanRestart,
    RestartWithout(DerivedFiles),
    /// Reads while the base offset of the batch at `read.below` is corrupt.
    CorruptOffset {
        bit: usize,
        read: Read,
    },
    /// Corrupts a batch, and repairs the log.
    CorruptBatch(Flip),
    CorruptJournal {
        frames_back: usize,
        defect: JournalDefect,
    },
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Append {
    pub(crate) batches: Vec<NewBatch>,
    pub(crate) new_epoch: bool,
    pub(crate) buffered: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct NewBatch {
    pub(crate) writer: Writer,
    pub(crate) records: Vec<NewRecord>,
    /// `None` for a batch without timestamps.
    pub(crate) age_ms: Option<i64>,
    pub(crate) codec: Compression,
    pub(crate) gap: i64,
}

/// A record's key and the length of its value.
pub(crate) type NewRecord = (Option<u8>, Option<usize>);

/// The kind of a batch, with its producer ID.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Writer {
    #[default]
    Plain,
    LogAppendTime,
    Idempotent(i64),
    Transactional(i64),
    Commit(i64),
    Abort(i64),
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Deletion {
    StartOnly,
    StartAndSegments,
    /// Without a checkpoint, as on a full disk.
    SegmentsOnly,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Thresholds {
    /// `None` for the log's exact dirty ratio.
    pub(crate) dirty_percent: Option<u8>,
    pub(crate) min_lag: Option<Near>,
    pub(crate) max_lag: Option<Near>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Clean {
    pub(crate) committed: Position,
    pub(crate) delete_retention_ms: i64,
    /// The capacity of the offset map.
    pub(crate) keys: usize,
    pub(crate) keeps_tombstones: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Read {
    pub(crate) from: Position,
    pub(crate) below: Position,
    /// Counts the batches from `from` on.
    pub(crate) max_bytes: Near,
    pub(crate) at_least_one: bool,
    pub(crate) prefers_range: bool,
}

/// Files that recovery can rebuild.
#[derive(Clone, Copy, Debug)]
pub(crate) enum DerivedFiles {
    LatestSnapshots(usize),
    WithSuffix(&'static [&'static str]),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Flip {
    pub(crate) batch: Position,
    pub(crate) byte: usize,
    pub(crate) bits: u8,
    /// Whether the repair knows the corrupt segment.
    pub(crate) is_located: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum JournalDefect {
    FlippedByte(usize),
    ZeroedFrames(usize),
    TruncatedFile,
    MissingFile,
}
