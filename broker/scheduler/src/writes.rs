//! Decides when buffered appends are written to their segments, and when the writeback of appends starts.
//!
//! Left alone, dirty pages reach the device at the next fsync of their segment, or after half a minute. The
//! journal's fsync would then wait behind hundreds of megabytes. So they are sent in small portions:
//!
//! | a log is served | its buffer is written | its writeback starts |
//! |---|---|---|
//! | in turn, at a steady pace | yes | yes |
//! | when it has many dirty bytes | yes | yes |
//! | oldest buffer first, while the buffers use over half of their memory | yes | no |

use crate::log_state::Queue;
use crate::pace::Pace;
use crate::scheduler::{Logs, Settings};
use crate::table::LogTable;
use model::Instant;
use model::limits::limits;
use model::time::Duration;

/// The time for which a log collects appends before its turn.
const AGE_MIN: Duration = Duration::from_millis(100);
/// The logs that all shards together serve in each tick, unless that would take longer than [`PERIOD_MAX`].
const LOGS_PER_TICK: usize = 8;
/// The time in which every dirty log has its turn.
const PERIOD_MAX: Duration = Duration::from_secs(10);
/// Appends are buffered only while the disk has this many times the size of all buffers free. A buffered
/// append cannot be rejected any more.
const FREE_FACTOR: u64 = 16;
/// Interval between checks of the free space.
const FREE_INTERVAL: Duration = Duration::from_millis(100);
/// Time without buffering after a write has found no space.
const SUSPENSION: Duration = Duration::from_secs(10);

/// A shard's background writes. One group of them runs at a time.
#[derive(Debug)]
pub(crate) struct Writes {
    turns: Pace,
    memory_max: u64,
    free_min: u64,
    has_free_space: bool,
    check_free_at: Instant,
    suspended_until: Instant,
    is_running: bool,
}

/// The writes that are being planned.
struct Group<'a> {
    logs: &'a mut LogTable,
    work: &'a mut dyn Logs,
    now: Instant,
    count: usize,
    /// The bytes to write back.
    bytes: u64,
    /// The memory that the writes will free.
    memory: u64,
}

impl Group<'_> {
    /// Adds up to `count` logs from the start of `queue`, while the group `has_room`.
    fn add(&mut self, queue: Queue, count: usize, has_room: impl Fn(&Self) -> bool) {
        let writes_back = queue != Queue::Buffered;
        for _ in 0..count.min(self.logs.len(queue)) {
            let Some((_, key)) = self.logs.first(queue).filter(|_| has_room(self)) else { return };
            let has_begun = self.work.begin_write(key, writes_back);
            self.logs.update(key, |state| {
                assert!(!state.uses_files(), "{key} cannot be written: {state:?}");
                if writes_back {
                    state.dirty_since = self.now;
                    self.bytes += state.usage.dirty_bytes;
                }
                if has_begun {
                    state.write_began(self.now);
                    self.count += 1;
                    self.memory += state.usage.buffer_memory;
                }
            });
        }
    }
}

impl Writes {
    pub(crate) fn new(Settings { shards, write_buffer, .. }: Settings, now: Instant) -> Writes {
        Writes {
            turns: Pace::new(LOGS_PER_TICK.div_ceil(shards as usize), PERIOD_MAX, now),
            memory_max: write_buffer.bytes / u64::from(shards),
            free_min: write_buffer.bytes.saturating_mul(FREE_FACTOR),
            has_free_space: false,
            check_free_at: now,
            suspended_until: now,
            is_running: false,
        }
    }

    /// Whether the buffers may use this much memory, and the disk has room for them.
    pub(crate) fn has_room(&self, memory: u64, now: Instant) -> bool {
        self.has_free_space && now >= self.suspended_until && memory <= self.memory_max
    }

    pub(crate) fn suspend(&mut self, now: Instant) {
        self.suspended_until = now + SUSPENSION;
    }

    pub(crate) fn is_running(&self) -> bool {
        self.is_running
    }

    pub(crate) fn start(
        &mut self,
        logs: &mut LogTable,
        is_buffering: bool,
        now: Instant,
        work: &mut dyn Logs,
    ) {
        if self.is_running {
            return;
        }
        let mut group = Group { logs, work, now, count: 0, bytes: 0, memory: 0 };
        if now >= self.turns.next() {
            let due = group.logs.iter(Queue::Dirty).take_while(|(since, _)| *since + AGE_MIN <= now).count();
            group.add(Queue::Dirty, self.turns.take(due, now), |group| {
                group.bytes < limits().write_group_bytes
            });
        }
        // On a full disk each attempt fails, so only the turns retry.
        if now >= self.suspended_until {
            group.add(Queue::LargeDirty, usize::MAX, |group| group.bytes < limits().write_group_bytes);
            if group.logs.buffer_memory() > self.memory_max / 2 {
                // A round trip for each buffer would cost too much.
                let to_free = (self.memory_max / 8).min(limits().write_group_bytes);
                group.add(Queue::Buffered, usize::MAX, |group| group.memory < to_free);
            }
        }
        self.is_running = group.count > 0;
        if is_buffering && self.memory_max > 0 && now >= self.check_free_at {
            (self.check_free_at, self.is_running) = (now + FREE_INTERVAL, true);
            work.check_free_space();
        }
    }

    pub(crate) fn ended(&mut self, free: Option<u64>) {
        assert!(std::mem::take(&mut self.is_running), "no background write is running");
        self.has_free_space = free.map_or(self.has_free_space, |free| free >= self.free_min);
    }

    /// The time of the next turn.
    pub(crate) fn due(&self, logs: &LogTable) -> Option<Instant> {
        let (since, _) = logs.first(Queue::Dirty).filter(|_| !self.is_running)?;
        Some(self.turns.next().max(since + AGE_MIN))
    }
}
