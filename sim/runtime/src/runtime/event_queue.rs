//! The event queue: all scheduled events, ordered by time on madsim's clock.
//!
//! A single task (the pump, on madsim's node 0) sleeps until the first item is due and then passes the due
//! items to the world in order. Unlike madsim's timers, items can be cancelled, so a sleep that loses a
//! `select!` costs nothing afterwards. Items are also values rather than closures.
//!
//! Most items are timeouts that are cancelled long before they are due. So each item lives in a slot, and the
//! heap holds entries that refer to slots. The entry of a cancelled item is removed when it reaches the top,
//! or in bulk once such entries are the majority.

use madsim::time::{Sleep, TimeHandle};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Waker};
use std::time::Duration;

/// Times later than this (31 years) are treated as never.
const NEVER_NANOS: u64 = 1_000_000_000_000_000_000;

/// How far stale heap entries may outnumber live ones before they are purged.
const STALE_MAX: usize = 64;

/// Uniquely identifies an inserted item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Key {
    slot: u32,
    sequence: u64,
}

/// A heap entry: due time in true nanoseconds, insertion number and slot.
type HeapEntry = (u64, u64, u32);

/// A priority queue of items of type `T`, ordered by due time.
pub(crate) struct EventQueue<T> {
    /// One entry per item, plus stale entries of cancelled items.
    heap: BinaryHeap<Reverse<HeapEntry>>,
    /// Number of stale entries in `heap`.
    stale: usize,
    slots: Vec<Slot<T>>,
    /// Indexes of the empty slots.
    free: Vec<u32>,
    sequence: u64,
    time: TimeHandle,
    timer: Sleep,
    /// The times for which madsim will wake the pump, the next one last.
    armed: Vec<u64>,
    pump: Waker,
}

struct Slot<T> {
    /// Insertion number of the slot's latest item.
    sequence: u64,
    item: Option<T>,
}

impl<T> EventQueue<T> {
    pub(crate) fn new(time: TimeHandle) -> EventQueue<T> {
        EventQueue {
            heap: BinaryHeap::new(),
            stale: 0,
            slots: Vec::new(),
            free: Vec::new(),
            sequence: 0,
            timer: time.sleep_until(time.now_instant()),
            time,
            armed: Vec::new(),
            pump: Waker::noop().clone(),
        }
    }

    /// True time, nanoseconds since the world began.
    pub(crate) fn now(&self) -> u64 {
        self.time.elapsed().as_nanos() as u64
    }

    /// Schedules an item; a time in the past means now. Returns `None` if the time is beyond `NEVER_NANOS`.
    pub(crate) fn insert(&mut self, at: u64, item: T) -> Option<Key> {
        if at > NEVER_NANOS {
            return None;
        }
        let sequence = self.sequence;
        self.sequence += 1;
        let taken = Slot { sequence, item: Some(item) };
        let slot = match self.free.pop() {
            Some(slot) => {
                self.slots[slot as usize] = taken;
                slot
            }
            None => {
                self.slots.push(taken);
                self.slots.len() as u32 - 1
            }
        };
        self.heap.push(Reverse((at, sequence, slot)));
        if self.armed.last().is_none_or(|next| at < *next) {
            self.arm(at);
        }
        Some(Key { slot, sequence })
    }

    /// Cancels an item.
    pub(crate) fn remove(&mut self, key: Key) -> Option<T> {
        let item = self.take(key.slot, key.sequence)?;
        self.stale += 1;
        let live = self.heap.len() - self.stale;
        if self.stale > live + STALE_MAX {
            let slots = &self.slots;
            self.heap.retain(|Reverse((_, sequence, slot))| is_live(slots, *slot, *sequence));
            self.stale = 0;
        }
        Some(item)
    }

    /// The item for `key`, if it is still queued.
    pub(crate) fn get_mut(&mut self, key: Key) -> Option<&mut T> {
        self.slots.get_mut(key.slot as usize).filter(|slot| slot.sequence == key.sequence)?.item.as_mut()
    }

    /// The number of queued items.
    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.heap.len() - self.stale
    }

    /// Removes and returns the first item that is due.
    pub(crate) fn pop_due(&mut self) -> Option<T> {
        let (at, sequence, slot) = self.first()?;
        if at > self.now() {
            return None;
        }
        self.heap.pop();
        self.take(slot, sequence)
    }

    /// Arranges for `pump` to be woken when the first item is due.
    pub(crate) fn sleep(&mut self, pump: &Waker) {
        let now = self.now();
        if !self.pump.will_wake(pump) {
            self.pump = pump.clone();
            self.armed.clear();
        }
        while self.armed.pop_if(|next| *next <= now).is_some() {}
        let Some((first, _, _)) = self.first() else { return };
        if self.armed.last().is_none_or(|next| first < *next) {
            self.arm(first);
        }
    }

    /// Removes all items and the pump's waker.
    pub(crate) fn clear(&mut self) -> Vec<T> {
        self.pump = Waker::noop().clone();
        self.armed.clear();
        self.heap.clear();
        self.free.clear();
        self.stale = 0;
        std::mem::take(&mut self.slots).into_iter().filter_map(|slot| slot.item).collect()
    }

    /// The first heap entry that is not stale.
    fn first(&mut self) -> Option<HeapEntry> {
        loop {
            let Reverse((at, sequence, slot)) = *self.heap.peek()?;
            if is_live(&self.slots, slot, sequence) {
                return Some((at, sequence, slot));
            }
            self.heap.pop();
            self.stale -= 1;
        }
    }

    fn take(&mut self, slot: u32, sequence: u64) -> Option<T> {
        let item = self.slots.get_mut(slot as usize).filter(|slot| slot.sequence == sequence)?.item.take()?;
        self.free.push(slot);
        Some(item)
    }

    fn arm(&mut self, at: u64) {
        self.armed.push(at);
        let ahead = Duration::from_nanos(at.saturating_sub(self.now()));
        // `sleep_until` rounds up to a millisecond, but `reset` does not. The single poll only registers the
        // pump's waker with madsim.
        let mut timer = Pin::new(&mut self.timer);
        timer.as_mut().reset(self.time.now_instant() + ahead);
        if timer.poll(&mut Context::from_waker(&self.pump)).is_ready() {
            self.pump.wake_by_ref();
        }
    }
}

/// Whether the slot still holds the item with this insertion number.
fn is_live<T>(slots: &[Slot<T>], slot: u32, sequence: u64) -> bool {
    slots.get(slot as usize).is_some_and(|slot| slot.sequence == sequence && slot.item.is_some())
}

#[cfg(test)]
#[path = "event_queue_test.rs"]
mod tests;
