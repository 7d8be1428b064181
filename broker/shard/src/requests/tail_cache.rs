//! The tail cache: the newest batches of a shard's partitions, as the bytes written to the segment.
//!
//! Consumers that keep up never read a file. All shards share one byte budget. An entry is charged for the
//! memory that it keeps allocated (a batch sliced from a request keeps the whole request), plus its
//! bookkeeping, which can be several times the size of a small batch.
//!
//! When the budget is spent, a shard evicts its own oldest entries. If a batch still does not fit, the
//! partition's whole tail is dropped, because a tail has no gaps. Entries also expire by age, so that an idle
//! shard does not hold the budget forever.

use bytes::Bytes;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use std::collections::{BTreeMap, VecDeque};
use std::mem::size_of;
use std::sync::Arc;
use sync::Budget;

/// One batch as it was appended.
#[derive(Clone, Debug)]
pub struct Entry {
    /// Offset of its first record.
    pub base: Offset,
    /// One past its last record.
    pub end: Offset,
    /// Its bytes, in order.
    pub pieces: [Bytes; 2],
    /// Bytes of memory that stay allocated while this entry lives.
    pub keeps_alive: usize,
}

impl Entry {
    fn len(&self) -> usize {
        self.pieces[0].len() + self.pieces[1].len()
    }

    /// What it takes of the budget, in bytes.
    fn charge(&self) -> u64 {
        (self.keeps_alive + ENTRY_BYTES) as u64
    }
}

/// Consecutive batches of one partition.
#[derive(Debug)]
pub struct Slice {
    pub pieces: Vec<Bytes>,
    /// Total length of the pieces.
    pub bytes: usize,
    /// One past the last record, or the requested offset if the slice is empty.
    pub to: Offset,
}

/// The tails of one shard's partitions.
#[derive(Debug)]
pub struct TailCache {
    budget: Arc<Budget>,
    /// Each tail is contiguous: an entry's `base` is at or above the `end` of the one before it.
    tails: BTreeMap<PartitionKey, VecDeque<Entry>>,
    /// Eviction order: one element per entry, oldest first. Elements of dropped entries stay until they reach
    /// the front or outnumber the live ones by more than `Limits::tail_cache_stale_entries`.
    order: VecDeque<EvictionSlot>,
    entries: usize,
}

/// An entry's element in the eviction order.
#[derive(Clone, Copy, Debug)]
struct EvictionSlot {
    partition: PartitionKey,
    base: Offset,
    /// When the entry was added.
    at: Instant,
}

/// Lifetime of an entry. A consumer that keeps up has read it by then.
const KEPT_FOR: Duration = Duration::from_secs(30);

/// Extra delay that lets entries expire in groups.
const SLACK: Duration = Duration::from_secs(1);

/// Overhead of an entry in bytes: its slots in two queues, which grow by doubling (the second holds up to two
/// elements for each entry), and the allocator overhead of its two buffers.
const ENTRY_BYTES: usize = 2 * size_of::<Entry>() + 4 * size_of::<EvictionSlot>() + 2 * BUFFER_BYTES;

/// Overhead of a shared buffer in bytes: its reference count and two allocation headers.
const BUFFER_BYTES: usize = 3 * size_of::<usize>() + 2 * 16;

/// A queue shrinks when its capacity exceeds its length by this factor.
const SHRINK_FACTOR: usize = 4;

impl TailCache {
    /// An empty cache that charges `budget`.
    pub fn new(budget: Arc<Budget>) -> TailCache {
        TailCache { budget, tails: BTreeMap::new(), order: VecDeque::new(), entries: 0 }
    }

    /// Adds a batch that was appended to `partition` at `now`.
    pub fn push(&mut self, partition: PartitionKey, entry: Entry, now: Instant) {
        while !self.budget.try_charge(entry.charge()) {
            if !self.evict_oldest() {
                self.remove(partition);
                return;
            }
        }
        let tail = self.tails.entry(partition).or_default();
        if let Some(last) = tail.back() {
            assert!(last.end <= entry.base, "the tail of {partition} goes back");
        }
        self.order.push_back(EvictionSlot { partition, base: entry.base, at: now });
        tail.push_back(entry);
        self.entries += 1;
        if self.order.len() > 2 * self.entries + limits().tail_cache_stale_entries {
            self.sweep();
        }
    }

    /// The batches from the one that holds `from`, ending at or before `below`, with at most `bytes_max`
    /// bytes in total. With `at_least_one`, the first batch may exceed that limit. `None` if `from` is
    /// outside the cached tail.
    pub fn slice(
        &self,
        partition: PartitionKey,
        from: Offset,
        below: Offset,
        bytes_max: usize,
        at_least_one: bool,
    ) -> Option<Slice> {
        let tail = self.tails.get(&partition)?;
        let first = match tail.back()?.base == from {
            // The usual case needs no search through entries that are not in the processor's cache.
            true => tail.len() - 1,
            false => tail.partition_point(|entry| entry.end <= from),
        };
        if first == 0 && tail.front()?.base > from {
            return None;
        }
        let mut slice = Slice { pieces: Vec::new(), bytes: 0, to: from };
        for entry in tail.range(first..) {
            let fits = slice.bytes + entry.len() <= bytes_max || (slice.bytes == 0 && at_least_one);
            if entry.end > below || !fits {
                break;
            }
            slice.bytes += entry.len();
            slice.to = entry.end;
            slice.pieces.extend(entry.pieces.iter().filter(|piece| !piece.is_empty()).cloned());
        }
        (first < tail.len()).then_some(slice)
    }

    /// Drops the tail of `partition` after a truncation, a close, or an append that bypassed the cache.
    pub fn remove(&mut self, partition: PartitionKey) {
        for entry in self.tails.remove(&partition).into_iter().flatten() {
            self.entries -= 1;
            self.budget.release(entry.charge());
        }
    }

    /// Drops the entries entirely below `start`, because those records were deleted or compacted.
    pub(crate) fn remove_below(&mut self, partition: PartitionKey, start: Offset) {
        let Some(tail) = self.tails.get_mut(&partition) else { return };
        while tail.front().is_some_and(|first| first.end <= start)
            && let Some(entry) = tail.pop_front()
        {
            self.entries -= 1;
            self.budget.release(entry.charge());
        }
        if tail.is_empty() {
            self.tails.remove(&partition);
        }
    }

    /// When to call `expire` next.
    pub fn due(&self) -> Option<Instant> {
        self.order.front().map(|slot| slot.at + KEPT_FOR + SLACK)
    }

    /// Evicts the entries older than `KEPT_FOR`.
    pub fn expire(&mut self, now: Instant) {
        while self.order.front().is_some_and(|slot| slot.at + KEPT_FOR <= now) {
            self.evict_first();
        }
    }

    fn sweep(&mut self) {
        let tails = &self.tails;
        self.order.retain(|EvictionSlot { partition, base, .. }| {
            let Some(tail) = tails.get(partition) else { return false };
            tail.binary_search_by_key(base, |entry| entry.base).is_ok()
        });
        shrink_queue(&mut self.order);
    }

    /// Evicts the oldest entry. Returns false if there is none.
    fn evict_oldest(&mut self) -> bool {
        while !self.order.is_empty() {
            if self.evict_first() {
                return true;
            }
        }
        false
    }

    /// Pops the front of `order` and evicts its entry. Returns false if the element was stale.
    fn evict_first(&mut self) -> bool {
        let Some(EvictionSlot { partition, base, .. }) = self.order.pop_front() else { return false };
        let Some(tail) = self.tails.get_mut(&partition) else { return false };
        if tail.front().is_none_or(|entry| entry.base != base) {
            return false;
        }
        let entry = tail.pop_front().expect("checked above");
        if tail.is_empty() {
            self.tails.remove(&partition);
        } else {
            shrink_queue(tail);
        }
        shrink_queue(&mut self.order);
        self.entries -= 1;
        self.budget.release(entry.charge());
        true
    }
}

/// Releases a queue's unused capacity, at amortized constant cost.
fn shrink_queue<T>(queue: &mut VecDeque<T>) {
    if queue.capacity() > SHRINK_FACTOR * queue.len() + limits().tail_cache_stale_entries {
        queue.shrink_to(2 * queue.len());
    }
}

impl Drop for TailCache {
    fn drop(&mut self) {
        for entry in self.tails.values().flatten() {
            self.budget.release(entry.charge());
        }
    }
}

#[cfg(test)]
#[path = "tail_cache_test.rs"]
mod tests;
