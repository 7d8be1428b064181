//! The write state of one log, and the queues in which that state puts it.

use crate::load::Bypass;
use model::Instant;
use model::limits::limits;

/// The unit of writeback. A log with fewer dirty bytes needs no turn.
const PAGE: u64 = 4096;

/// The kind of a group commit. One of each kind can run at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Priority {
    /// A request or a topic's config requires it.
    Urgent,
    /// It frees journal files or descriptors, stores a snapshot or lets a follower catch up. It yields to
    /// other I/O.
    Background,
    /// It stores sealed segments of page-cache topics. It yields too, and can take a minute, because a whole
    /// segment may be dirty.
    Sealed,
}

impl Priority {
    /// All kinds, in the order of their numbers.
    pub const ALL: [Priority; 3] = [Priority::Urgent, Priority::Background, Priority::Sealed];
}

/// What a log holds until it is written and fsynced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogUsage {
    /// The memory of its write buffer.
    pub buffer_memory: u64,
    /// The bytes that have not been sent to the device.
    pub dirty_bytes: u64,
    /// The number of the oldest journal file that it needs after the running fsync.
    pub pinned_file: Option<u64>,
}

/// Appends that must become durable now, and that neither a journal ticket nor an fsync covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Uncovered {
    New,
    /// The journal could not take them. The end of an fsync may change that.
    Declined,
}

/// The progress of a log's next snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Snapshot {
    Wanted { since: Instant, is_large: bool },
    Preparing,
}

/// An order in which logs get one kind of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Queue {
    Journal,
    Declined,
    UrgentSync,
    BackgroundSync,
    SealedSync,
    Pinning,
    Dirty,
    LargeDirty,
    Buffered,
    LargeSnapshot,
    SmallSnapshot,
    PreparingSnapshot,
    LacksSpace,
}

/// The number of queues.
pub(crate) const QUEUES: usize = Queue::LacksSpace as usize + 1;

/// A log's position in each queue that it is in.
pub(crate) type Positions = [Option<Instant>; QUEUES];

/// The write state of one log.
#[derive(Clone, Debug, Default)]
pub(crate) struct LogState {
    pub(crate) usage: LogUsage,
    pub(crate) uncovered: Option<Uncovered>,
    /// When it must join an urgent group commit.
    pub(crate) sync_at: Option<Instant>,
    /// Since when it waits for a group commit in the background.
    pub(crate) background_since: Option<Instant>,
    /// Since when a segment that it has sealed in page-cache mode waits for its fsync.
    pub(crate) sealed_since: Option<Instant>,
    pub(crate) snapshot: Option<Snapshot>,
    pub(crate) bypass: Option<Bypass>,
    /// The running group commit that covers it.
    pub(crate) syncing: Option<Priority>,
    /// Whether a background write uses its file.
    pub(crate) is_writing: bool,
    /// Whether another task has the log, so that nothing can begin.
    pub(crate) is_detached: bool,
    /// Whether only the running I/O keeps this state.
    pub(crate) is_removed: bool,
    /// Whether its last fsync has found no space for the buffer.
    pub(crate) lacks_space: bool,
    /// Each of these is valid while the log has that usage.
    pub(crate) dirty_since: Instant,
    buffered_since: Instant,
    pinning_since: Instant,
}

impl LogState {
    pub(crate) fn set_usage(&mut self, usage: LogUsage, now: Instant) {
        if !self.needs_turn() {
            self.dirty_since = now;
        }
        if self.usage.buffer_memory == 0 {
            self.buffered_since = now;
        }
        if self.usage.pinned_file.is_none() {
            self.pinning_since = now;
        }
        self.usage = usage;
    }

    /// Requests an urgent fsync at `at`, unless one is due earlier.
    pub(crate) fn sync_by(&mut self, at: Instant) {
        self.sync_at = Some(self.sync_at.map_or(at, |earlier| earlier.min(at)));
    }

    /// Records that a background write has taken the buffer.
    pub(crate) fn write_began(&mut self, now: Instant) {
        (self.is_writing, self.buffered_since) = (true, now);
    }

    /// The state after the log's removal.
    pub(crate) fn removed(&self) -> LogState {
        LogState {
            syncing: self.syncing,
            is_writing: self.is_writing,
            is_removed: true,
            ..LogState::default()
        }
    }

    pub(crate) fn uses_files(&self) -> bool {
        self.syncing.is_some() || self.is_writing || self.is_detached
    }

    fn needs_turn(&self) -> bool {
        self.usage.dirty_bytes >= PAGE || self.usage.buffer_memory > 0
    }

    /// A log is in the queue for some work only while that work can begin.
    pub(crate) fn positions(&self) -> Positions {
        let mut all = [None; QUEUES];
        let mut set =
            |queue: Queue, is_in: bool, at: Option<Instant>| all[queue as usize] = at.filter(|_| is_in);
        let unordered = Some(Instant(0));
        set(Queue::Journal, self.uncovered == Some(Uncovered::New) && !self.is_detached, unordered);
        set(Queue::LacksSpace, self.lacks_space, unordered);

        let can_sync = self.syncing.is_none() && !self.is_detached;
        set(Queue::Declined, self.uncovered == Some(Uncovered::Declined) && can_sync, unordered);
        set(Queue::UrgentSync, can_sync, self.sync_at);
        let can_yield = can_sync && self.uncovered.is_none() && !self.lacks_space;
        set(Queue::BackgroundSync, can_yield && self.sealed_since.is_none(), self.background_since);
        set(Queue::SealedSync, can_yield, self.sealed_since);
        let is_pinning = self.usage.pinned_file.is_some() && self.background_since.is_none();
        set(Queue::Pinning, is_pinning, Some(self.pinning_since));

        // An fsync writes the same bytes as a background write.
        let can_write = !self.uses_files();
        set(Queue::Dirty, can_write && self.needs_turn(), Some(self.dirty_since));
        set(
            Queue::LargeDirty,
            can_write && self.usage.dirty_bytes >= limits().large_dirty_bytes,
            Some(self.dirty_since),
        );
        set(Queue::Buffered, can_write && self.usage.buffer_memory > 0, Some(self.buffered_since));

        match self.snapshot {
            Some(Snapshot::Wanted { since, is_large: true }) => set(Queue::LargeSnapshot, true, Some(since)),
            Some(Snapshot::Wanted { since, is_large: false }) => set(Queue::SmallSnapshot, true, Some(since)),
            Some(Snapshot::Preparing) => set(Queue::PreparingSnapshot, true, unordered),
            None => {}
        }
        all
    }

    pub(crate) fn assert_invariants(&self) {
        assert!(!self.lacks_space || self.sync_at.is_some(), "an abandoned fsync is not repeated: {self:?}");
        assert!(!self.lacks_space || self.syncing.is_none(), "a running fsync counts as abandoned: {self:?}");
        assert!(!self.is_removed || self.positions() == [None; QUEUES], "a removed log is queued: {self:?}");
    }
}
