//! Decides from samples of the free space, and from failed writes, whether the disk is full.
//!
//! ```text
//!          less than the reserve is left,             still so after SHORT_AFTER
//!          or a write fails
//!  enough ───────────────────────────────▶ full ─────────────────────────────────▶ full and short
//!     ▲                                     │                                            │
//!     └─────────────────────────────────────┴── 1.5 times the reserve is left, and no ───┘
//!                                               write has failed for QUIET_PERIOD
//! ```
//!
//! A temporary file can fill a disk briefly, and producers retry for that long. After that the disk is
//! *short*, and the broker resigns its leaderships (`disk_fencing`).
//!
//! Without a reserve the broker rejects only the writes that fail. A lack of descriptors is treated that way
//! too.

use super::disk_reserve::FILES;
use balancer::{DiskState, copy_headroom};
use model::time::{Duration, Instant};

/// Time for which the disk must stay full before the broker resigns.
const SHORT_AFTER: Duration = Duration::from_secs(1);
/// Time without a failed write needed to recover. Followers retry once a second.
const QUIET_PERIOD: Duration = Duration::from_millis(1250);
/// Free bytes needed to recover without a reserve: a few batches more than one request can hold.
const ENOUGH_BYTES: u64 = 16 << 20;
/// Interval between samples of a disk that is or may be full.
const FULL_INTERVAL: Duration = Duration::from_millis(250);
/// Bytes per millisecond at which a disk is assumed to fill, at most. It sets the other intervals.
const FILL_RATE_MAX: u64 = 2 << 20;
/// Maximum size of all reserve files. The rest of the reserve is only left free.
const FILES_BYTES_MAX: u64 = 64 << 20;
/// Maximum number of reserved inodes. The internal topics need about 250 each.
const INODES_MAX: u64 = 1024;
/// The reserve files that a full disk gets as free space at once.
const FILES_AT_ONCE: u64 = FILES / 4;
/// The reserve files that only the metadata log and the deletion of partitions may take.
pub(super) const FILES_FOR_METADATA: u64 = FILES / 4;

/// The sizes that follow from the settings and the size of the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Limits {
    /// The bytes that records may not use, including the reserve files.
    pub reserve: u64,
    /// The maximum size of the journal.
    pub journal: u64,
}

impl Limits {
    /// `size` is `u64::MAX` if it is unknown. Such a disk has no reserve by default.
    pub fn new(size: u64, reserve: Option<u64>, journal: u64) -> Limits {
        let automatic =
            if size == u64::MAX { 0 } else { (size / 16).clamp(8 << 20, 512 << 20).min(size / 8) };
        let reserve = reserve.unwrap_or(automatic).min(size / 2);
        Limits { reserve, journal: if reserve > 0 { journal.min(size / 8) } else { journal } }
    }

    /// The size of one reserve file.
    pub fn file_bytes(&self) -> u64 {
        (self.reserve / 2).min(FILES_BYTES_MAX).div_ceil(FILES)
    }

    /// The size of the file that must fit before the broker accepts records again.
    pub(crate) fn probe_bytes(&self) -> u64 {
        (self.reserve / 2).min(ENOUGH_BYTES)
    }
}

/// One measurement of the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sample {
    /// The size of the file system; `u64::MAX` if it is unknown.
    pub size: u64,
    /// Its free bytes; `u64::MAX` if they are unknown.
    pub free: u64,
    /// Its free and its total inodes, if they are limited.
    pub inodes: Option<(u64, u64)>,
    /// The number of reserve files.
    pub files: u64,
}

impl Sample {
    pub(super) const UNKNOWN: Sample = Sample { size: u64::MAX, free: u64::MAX, inodes: None, files: 0 };

    fn free_inodes(&self) -> u64 {
        self.inodes.map_or(u64::MAX, |(free, _)| free)
    }

    fn reserved_inodes(&self) -> u64 {
        self.inodes.map_or(0, |(_, total)| (total / 16).min(INODES_MAX))
    }
}

/// A period in which writes fail or the reserve is in use.
#[derive(Clone, Copy, Debug)]
struct Shortage {
    since: Instant,
    /// Whether space or inodes were lacking, and not only descriptors.
    lacks_space: bool,
    is_short: bool,
}

/// The state of the disk's space.
#[derive(Clone, Copy, Debug)]
pub struct SpaceState {
    limits: Limits,
    /// The latest measurement.
    pub sample: Sample,
    shortage: Option<Shortage>,
    failed_at: Option<Instant>,
    is_low: bool,
    is_near_reserve: bool,
}

impl SpaceState {
    pub(super) fn new(limits: Limits) -> SpaceState {
        let sample = Sample::UNKNOWN;
        SpaceState { limits, sample, shortage: None, failed_at: None, is_low: false, is_near_reserve: false }
    }

    /// The state that operators see.
    pub fn disk_state(&self) -> DiskState {
        let is_full = |it: Shortage| it.lacks_space && (it.is_short || self.limits.reserve > 0);
        match self.shortage.is_some_and(is_full) {
            true => DiskState::Full,
            false if self.is_low => DiskState::Low,
            false => DiskState::Ok,
        }
    }

    /// Whether the broker rejects records without trying to write them.
    pub fn rejects_records(&self) -> bool {
        self.limits.reserve > 0 && self.disk_state() == DiskState::Full
    }

    /// Whether the broker rejects records, and has space for what its coordinators write.
    pub fn rejects_only_records(&self) -> bool {
        self.rejects_records() && self.sample.files > FILES_FOR_METADATA
    }

    /// Whether writes have been failing or rejected long enough for the broker to resign.
    pub fn is_short(&self) -> bool {
        self.shortage.is_some_and(|shortage| shortage.is_short)
    }

    /// Whether the broker should give up the space that it can do without.
    pub fn must_free_space(&self) -> bool {
        self.is_near_reserve || self.rejects_records() || self.is_short()
    }

    /// How many of `free` bytes records may use. With a reserve, it is 0 exactly while they are rejected.
    pub fn usable_bytes(&self, free: u64) -> u64 {
        match self.limits.reserve {
            _ if self.disk_state() == DiskState::Full => 0,
            reserve if reserve > 0 && free < u64::MAX => self.with_files(free).saturating_sub(reserve).max(1),
            _ => free,
        }
    }

    /// Whether a replica that is being added may append `bytes`, after `unmeasured` bytes that the latest
    /// measurement may not include. Its last append may take half of the headroom. On a disk of unknown size,
    /// the headroom is as large as the reserve.
    pub fn admits_copy(&self, unmeasured: u64, bytes: u64) -> bool {
        let Sample { size, free, .. } = self.sample;
        // Without a size and a reserve the disk is not measured regularly.
        if free == u64::MAX || (size == u64::MAX && self.limits.reserve == 0) {
            return true;
        }
        let headroom = if size == u64::MAX { self.limits.reserve } else { copy_headroom(size) };
        let left = self.usable_bytes(free).saturating_sub(unmeasured);
        left > headroom && left.saturating_sub(bytes) >= headroom / 2
    }

    /// Records a write that found no space or no descriptor.
    pub(super) fn write_failed(&mut self, now: Instant, lacks_space: bool) {
        self.failed_at = Some(now);
        self.begin_shortage(now, lacks_space);
    }

    /// Records a measurement. It can begin a shortage, but only [`SpaceState::recover`] ends one.
    pub(super) fn measured(&mut self, now: Instant, sample: Sample) {
        self.sample = sample;
        let (Limits { reserve, journal }, left) = (self.limits, self.with_files(sample.free));
        if reserve > 0 && (left < reserve || sample.free_inodes() < sample.reserved_inodes()) {
            self.begin_shortage(now, true);
        }
        // The space that the journal gives up must not be a reason for it to grow again.
        let margin = if self.is_near_reserve { journal.saturating_add(reserve / 2) } else { 0 };
        self.is_near_reserve = reserve > 0 && left < reserve.saturating_mul(2).saturating_add(margin);
        // A disk stays low until it has a tenth more than the limit.
        let discounted = |free: u64| if self.is_low { free - free / 11 } else { free };
        let is_low =
            |free, total| total < u64::MAX && DiskState::of(total, discounted(free)) != DiskState::Ok;
        self.is_low = is_low(left.saturating_sub(reserve), sample.size)
            || sample.inodes.is_some_and(|(free, total)| is_low(free, total));
        let has_room = self.has_room();
        if let Some(Shortage { since, is_short, .. }) = &mut self.shortage {
            *is_short |= now >= *since + SHORT_AFTER && (!has_room || self.failed_at > Some(*since));
        }
    }

    /// Whether the shortage may end.
    pub(super) fn may_recover(&self, now: Instant) -> bool {
        self.shortage.is_some() && self.has_room() && self.is_quiet(now)
    }

    /// Ends the shortage.
    pub(super) fn recover(&mut self) {
        self.shortage = None;
    }

    /// The number of reserve files to remove when the disk becomes full, so that the next writes succeed.
    pub(super) fn files_to_release(&self) -> u64 {
        let free_files = self.sample.free.checked_div(self.limits.file_bytes()).unwrap_or(u64::MAX);
        FILES_AT_ONCE.saturating_sub(free_files.min(self.sample.free_inodes()))
    }

    /// Whether a further reserve file should be created. It must leave more than a full disk gets at once.
    pub(super) fn may_grow_reserve(&self, now: Instant) -> bool {
        let free_files = self.sample.free.checked_div(self.limits.file_bytes()).unwrap_or(0);
        self.sample.files < FILES
            && self.is_quiet(now)
            && free_files.min(self.sample.free_inodes()) >= FILES_AT_ONCE + 2
    }

    /// The time until the next measurement; `None` if only a failed write needs one.
    pub(super) fn next_sample_in(&self) -> Option<Duration> {
        if self.shortage.is_some() {
            return Some(FULL_INTERVAL);
        }
        let millis = (self.usable_bytes(self.sample.free) / FILL_RATE_MAX).clamp(100, 1_000);
        (self.limits.reserve > 0 || self.sample.size < u64::MAX).then_some(Duration::from_millis(millis))
    }

    fn begin_shortage(&mut self, now: Instant, lacks_space: bool) {
        self.shortage.get_or_insert(Shortage { since: now, lacks_space, is_short: false }).lacks_space |=
            lacks_space;
    }

    fn with_files(&self, free: u64) -> u64 {
        free.saturating_add(self.sample.files * self.limits.file_bytes())
    }

    fn has_room(&self) -> bool {
        let (reserve, inodes) = (self.limits.reserve, self.sample.reserved_inodes());
        match self.shortage {
            Some(Shortage { lacks_space: false, .. }) if reserve > 0 => true,
            _ if reserve == 0 => self.sample.free >= ENOUGH_BYTES,
            _ => {
                self.with_files(self.sample.free) >= reserve + reserve / 2
                    && self.sample.free_inodes() >= inodes + inodes / 2
            }
        }
    }

    fn is_quiet(&self, now: Instant) -> bool {
        self.failed_at.is_none_or(|failed_at| now >= failed_at + QUIET_PERIOD)
    }
}

#[cfg(test)]
#[path = "disk_state_test.rs"]
mod tests;
