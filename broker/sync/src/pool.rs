//! A pool of bytes that connections share, and that takes bytes back from stalled connections when others
//! need them.
//!
//! ```text
//! take ──▶ waiting ──granted──▶ active ◀──resume── stalled ──the pool is under pressure──▶ evicted
//!                                  └──────stall──────▲
//! ```
//!
//! The pool is *under pressure* while a lease waits or more than its capacity is charged. It then evicts
//! stalled leases, the longest stalled first, until the bytes that are about to be released cover the
//! shortage. An eviction only signals the lease's [`Holder`]: the bytes are free when the holder drops the
//! lease.
//!
//! Stalled leases are *protected* from eviction up to a quarter of the capacity, so that slow clients
//! complete some transfers under any load. A protected lease that stays stalled for [`PROTECTED_FOR`] can be
//! evicted too.
//!
//! Waiters of any class but 0 leave a sixteenth of the capacity free, so that class 0 does not wait for
//! evictions.
//!
//! The pool reads no clock. Times are durations since an origin of the caller's choice.

#[cfg(loom)]
use loom::sync::{Mutex, MutexGuard};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::sync::Arc;
#[cfg(not(loom))]
use std::sync::{Mutex, MutexGuard};
use std::task::{Poll, Waker};
use std::time::Duration;

/// How long a protected lease may stay stalled.
const PROTECTED_FOR: Duration = Duration::from_secs(5);

/// A shared pool of bytes that evicts stalled leases under pressure. Clones refer to the same pool.
#[derive(Clone)]
pub struct Pool(Arc<Mutex<Ledger>>);

/// Bytes of a [`Pool`], released on drop.
pub struct Lease {
    pool: Pool,
    id: u64,
    bytes: usize,
    /// Its key in [`Ledger::stalled`], while it is stalled.
    stalled_since: Option<Duration>,
    protected: bool,
}

/// The owner of leases, usually a connection. It is notified when a pool evicts one of them. Clones refer to
/// the same holder.
#[derive(Clone, Default)]
pub struct Holder(Arc<Mutex<Eviction>>);

#[derive(Default)]
struct Eviction {
    /// The name of the first pool that evicted a lease.
    by: Option<&'static str>,
    waker: Option<Waker>,
}

/// A waiting lease's place in the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket {
    /// When the wait began.
    pub now: Duration,
    /// The lease queues as if it had arrived this much later.
    pub delay: Duration,
    /// The caller's priority class. Only class 0 may wait for the pool's last sixteenth.
    pub class: u8,
}

/// The state of a pool at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Usage {
    /// The pool's name.
    pub name: &'static str,
    /// Its size in bytes.
    pub capacity: usize,
    /// Bytes leased. Only [`Pool::charge`] and [`Lease::resize`] can raise it above `capacity`.
    pub used: usize,
    /// Leases that wait.
    pub waiting: usize,
    /// When the oldest of them began to wait.
    pub waiting_since: Option<Duration>,
    /// The class of the lease that is granted next.
    pub first_class: Option<u8>,
    /// Leases that have had to wait, in total.
    pub waits: u64,
}

#[derive(Default)]
struct Ledger {
    name: &'static str,
    capacity: usize,
    /// Whether the largest stalled lease is evicted first, instead of the longest stalled.
    evicts_largest: bool,
    used: usize,
    next_id: u64,
    /// The latest time that a caller has passed.
    now: Duration,
    /// By id, which is the order of arrival. Invariant: `queue` has the same ids, and `waiting_bytes` is
    /// their sum.
    waiting: BTreeMap<u64, Waiting>,
    queue: BTreeSet<(Duration, u64)>,
    waiting_bytes: usize,
    waits: u64,
    stalled: BTreeMap<(Duration, u64), Stalled>,
    protected_bytes: usize,
    /// Evicted leases that are not dropped yet. Invariant: `evicted_bytes` is their sum.
    evicted: BTreeMap<u64, usize>,
    evicted_bytes: usize,
}

struct Waiting {
    bytes: usize,
    ticket: Ticket,
    waker: Option<Waker>,
}

struct Stalled {
    bytes: usize,
    protected: bool,
    holder: Holder,
}

impl Pool {
    /// An unused pool of `capacity` bytes.
    pub fn new(name: &'static str, capacity: usize) -> Pool {
        Pool(Arc::new(Mutex::new(Ledger { name, capacity, ..Ledger::default() })))
    }

    /// As [`Pool::new`], but the pool evicts the largest stalled lease first.
    pub fn evicting_largest(name: &'static str, capacity: usize) -> Pool {
        Pool(Arc::new(Mutex::new(Ledger { name, capacity, evicts_largest: true, ..Ledger::default() })))
    }

    /// Leases `bytes` if they are free and no lease waits. More than the capacity counts as the whole pool.
    pub fn try_take(&self, bytes: usize) -> Option<Lease> {
        let mut ledger = self.lock();
        let bytes = bytes.min(ledger.capacity);
        if !ledger.has_free(bytes) {
            return None;
        }
        ledger.used += bytes;
        Some(self.lease(&mut ledger, bytes))
    }

    /// Leases `bytes`, and waits for them in the order of the tickets. More than the capacity counts as the
    /// whole pool.
    pub async fn take(&self, bytes: usize, ticket: Ticket) -> Lease {
        if let Some(lease) = self.try_take(bytes) {
            return lease;
        }
        let lease = self.update(|ledger| {
            let bytes = bytes.min(ledger.capacity);
            let lease = self.lease(ledger, bytes);
            ledger.now = ledger.now.max(ticket.now);
            ledger.waiting.insert(lease.id, Waiting { bytes, ticket, waker: None });
            ledger.queue.insert((ticket.now + ticket.delay, lease.id));
            ledger.waiting_bytes += bytes;
            lease
        });
        poll_fn(|cx| {
            let mut ledger = self.lock();
            let Some(waiting) = ledger.waiting.get_mut(&lease.id) else { return Poll::Ready(()) };
            let is_first_poll = waiting.waker.replace(cx.waker().clone()).is_none();
            ledger.waits += u64::from(is_first_poll);
            Poll::Pending
        })
        .await;
        lease
    }

    /// Leases `bytes` that are allocated already, even beyond the capacity. Stalled leases are evicted to
    /// make up for it.
    pub fn charge(&self, bytes: usize) -> Lease {
        self.update(|ledger| {
            let bytes = bytes.min(ledger.capacity);
            ledger.used += bytes;
            self.lease(ledger, bytes)
        })
    }

    /// As [`Pool::charge`], for a lease that is stalled from the start and so may itself be the one that is
    /// evicted.
    pub fn charge_stalled(&self, bytes: usize, holder: &Holder, since: Duration) -> Lease {
        let mut lease = {
            let mut ledger = self.lock();
            let bytes = bytes.min(ledger.capacity);
            ledger.used += bytes;
            self.lease(&mut ledger, bytes)
        };
        lease.stall(holder, since);
        lease
    }

    /// The pool's state.
    pub fn usage(&self) -> Usage {
        let ledger = self.lock();
        Usage {
            name: ledger.name,
            capacity: ledger.capacity,
            used: ledger.used,
            waiting: ledger.waiting.len(),
            waiting_since: ledger.waiting.values().next().map(|waiting| waiting.ticket.now),
            first_class: ledger.queue.first().map(|(_, id)| ledger.waiting[id].ticket.class),
            waits: ledger.waits,
        }
    }

    fn lease(&self, ledger: &mut Ledger, bytes: usize) -> Lease {
        ledger.next_id += 1;
        Lease { pool: self.clone(), id: ledger.next_id, bytes, stalled_since: None, protected: false }
    }

    fn lock(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock().expect("nothing panics while holding it")
    }

    /// Changes the ledger, then grants and evicts. Tasks are woken after the lock is released.
    fn update<T>(&self, change: impl FnOnce(&mut Ledger) -> T) -> T {
        let mut ledger = self.lock();
        let result = change(&mut ledger);
        let mut wakers = Vec::new();
        ledger.grant(&mut wakers);
        ledger.evict(&mut wakers);
        drop(ledger);
        wakers.into_iter().for_each(Waker::wake);
        result
    }
}

impl Ledger {
    fn has_free(&self, bytes: usize) -> bool {
        self.waiting.is_empty() && self.used + bytes <= self.capacity
    }

    /// Bytes that must be free to grant the first waiter.
    fn first_bytes(&self) -> Option<usize> {
        self.queue.first().map(|(_, id)| self.waiting[id].bytes + self.headroom())
    }

    /// Bytes that the first waiter must leave free.
    fn headroom(&self) -> usize {
        let first =
            self.queue.first().map(|(_, id)| &self.waiting[id]).filter(|first| first.ticket.class > 0);
        first.map_or(0, |first| (self.capacity / 16).min(self.capacity - first.bytes))
    }

    fn grant(&mut self, wakers: &mut Vec<Waker>) {
        while self.first_bytes().is_some_and(|bytes| self.used + bytes <= self.capacity) {
            let (_, id) = *self.queue.first().expect("checked above");
            let granted = self.stop_waiting(id).expect("a queued lease waits");
            self.used += granted.bytes;
            wakers.extend(granted.waker);
        }
    }

    fn stop_waiting(&mut self, id: u64) -> Option<Waiting> {
        let waiting = self.waiting.remove(&id)?;
        self.queue.remove(&(waiting.ticket.now + waiting.ticket.delay, id));
        self.waiting_bytes -= waiting.bytes;
        Some(waiting)
    }

    fn evict(&mut self, wakers: &mut Vec<Waker>) {
        let demand = self.used + self.waiting_bytes + self.headroom();
        let mut shortage = demand.saturating_sub(self.capacity + self.evicted_bytes);
        if shortage == 0 {
            return;
        }
        // Protection must not block the queue.
        let protects = self.first_bytes().unwrap_or(0) + self.protected_bytes <= self.capacity;
        let mut victims = Vec::new();
        let mut candidates: Vec<_> = self.stalled.iter().collect();
        if self.evicts_largest {
            candidates.sort_by_key(|(_, stalled)| Reverse(stalled.bytes));
        }
        for (&(since, id), stalled) in candidates {
            if shortage == 0 {
                break;
            }
            if !(protects && stalled.protected && self.now < since + PROTECTED_FOR) {
                shortage = shortage.saturating_sub(stalled.bytes);
                victims.push((since, id));
            }
        }
        for key in victims {
            let Stalled { bytes, holder, .. } = self.stalled.remove(&key).expect("found above");
            self.evicted.insert(key.1, bytes);
            self.evicted_bytes += bytes;
            let mut eviction = holder.lock();
            eviction.by.get_or_insert(self.name);
            wakers.extend(eviction.waker.take());
        }
    }
}

impl Lease {
    /// Its size.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Its pool.
    pub fn pool(&self) -> &Pool {
        &self.pool
    }

    /// Grows to `bytes` if the difference is free and no lease waits. Returns whether it is that large now,
    /// or has the whole pool.
    pub fn try_grow(&mut self, bytes: usize) -> bool {
        let pool = self.pool.clone();
        pool.update(|ledger| {
            let more = bytes.min(ledger.capacity).saturating_sub(self.bytes);
            let fits = more == 0 || ledger.has_free(more);
            if fits {
                self.set_bytes(ledger, self.bytes + more);
            }
            fits
        })
    }

    /// Changes its size to what is allocated now, even beyond the capacity, like [`Pool::charge`].
    pub fn resize(&mut self, bytes: usize) {
        let pool = self.pool.clone();
        pool.update(|ledger| self.set_bytes(ledger, bytes.min(ledger.capacity)));
    }

    fn set_bytes(&mut self, ledger: &mut Ledger, bytes: usize) {
        ledger.used = ledger.used - self.bytes + bytes;
        if self.protected {
            ledger.protected_bytes = ledger.protected_bytes - self.bytes + bytes;
        }
        if let Some(stalled) = self.stalled_since.and_then(|since| ledger.stalled.get_mut(&(since, self.id)))
        {
            stalled.bytes = bytes;
        }
        if let Some(evicted) = ledger.evicted.get_mut(&self.id) {
            ledger.evicted_bytes = ledger.evicted_bytes - *evicted + bytes;
            *evicted = bytes;
        }
        self.bytes = bytes;
    }

    /// Reports that `holder` has made no progress `since` then: the pool may evict the lease until
    /// [`Lease::resume`].
    pub fn stall(&mut self, holder: &Holder, since: Duration) {
        let pool = self.pool.clone();
        pool.update(|ledger| {
            ledger.now = ledger.now.max(since);
            if self.stalled_since.is_some() || ledger.evicted.contains_key(&self.id) {
                return;
            }
            if !self.protected && ledger.protected_bytes + self.bytes <= ledger.capacity / 4 {
                self.protected = true;
                ledger.protected_bytes += self.bytes;
            }
            self.stalled_since = Some(since);
            let stalled = Stalled { bytes: self.bytes, protected: self.protected, holder: holder.clone() };
            ledger.stalled.insert((since, self.id), stalled);
        });
    }

    /// Reports progress. It does not undo an eviction.
    pub fn resume(&mut self) {
        if let Some(since) = self.stalled_since.take() {
            self.pool.lock().stalled.remove(&(since, self.id));
        }
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.pool.update(|ledger| {
            if ledger.stop_waiting(self.id).is_some() {
                return;
            }
            ledger.used -= self.bytes;
            ledger.protected_bytes -= if self.protected { self.bytes } else { 0 };
            ledger.evicted_bytes -= ledger.evicted.remove(&self.id).unwrap_or(0);
            if let Some(since) = self.stalled_since {
                ledger.stalled.remove(&(since, self.id));
            }
        });
    }
}

impl Holder {
    /// Completes with the pool's name when a pool has evicted one of its leases. Only one task may wait for
    /// this.
    pub async fn evicted(&self) -> &'static str {
        poll_fn(|cx| {
            let mut eviction = self.lock();
            match eviction.by {
                Some(pool) => Poll::Ready(pool),
                None => {
                    eviction.waker = Some(cx.waker().clone());
                    Poll::Pending
                }
            }
        })
        .await
    }

    fn lock(&self) -> MutexGuard<'_, Eviction> {
        self.0.lock().expect("nothing panics while holding it")
    }
}

#[cfg(all(test, not(loom)))]
#[path = "pool_test.rs"]
mod tests;

#[cfg(all(test, loom))]
#[path = "pool_loom.rs"]
mod loom_tests;
