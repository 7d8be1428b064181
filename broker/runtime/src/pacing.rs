//! Lets the owner of a log directory decide when the directory's background I/O starts.
//!
//! The adapter knows which calls reach the device and how long they take there. It reports those times to a
//! [`Pacer`], and asks it before each background call. It decides nothing, so the simulator runs the same
//! budget as production.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use sync::{Counter, Snapshot};

/// The budget of one log directory's background I/O. Any thread may call it.
pub trait Pacer: Send + Sync {
    /// Waits until a call that transfers `bytes` may start. Cancel-safe.
    fn start(&self, bytes: u64) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;

    /// Records the end of such a call.
    fn finish(&self, bytes: u64);

    /// Records a [`File::write_durably`](crate::File::write_durably).
    fn journal_written(&self, bytes: u64, took: Duration);

    /// Records fsyncs that a request has waited for.
    fn committed(&self, took: Duration);

    /// The current state.
    fn pace(&self) -> Pace;
}

/// The state of a [`Pacer`].
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    /// Whether the journal has been written to recently.
    pub is_journal_active: bool,
    /// The size of the pieces of a large transfer.
    pub piece_bytes: u64,
    /// The least cost of a call, in bytes.
    pub operation_bytes: u64,
    /// The cost that may be in flight, in bytes.
    pub limit: u64,
    /// The total time for which requests have waited in the device's queue.
    pub congested: Duration,
}

impl Pace {
    /// The state of a disk without a pacer.
    pub const UNPACED: Pace = Pace {
        is_journal_active: false,
        piece_bytes: 256 << 10,
        operation_bytes: 0,
        limit: 0,
        congested: Duration::ZERO,
    };
}

/// An adapter's connection to its pacer. Without one, all I/O starts at once.
pub struct Pacing {
    is_in_background: fn() -> bool,
    pacer: Snapshot<Option<Arc<dyn Pacer>>>,
    journal_writes: Counter,
}

impl fmt::Debug for Pacing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.pace().fmt(f)
    }
}

/// A share of the budget for one call. A task takes it before it takes a thread, and the call drops it, so
/// neither a thread nor a permit waits for another permit.
pub struct IoPermit {
    pacer: Arc<dyn Pacer>,
    bytes: u64,
}

impl Drop for IoPermit {
    fn drop(&mut self) {
        self.pacer.finish(self.bytes);
    }
}

impl Pacing {
    /// `is_in_background` tells whether the current task is within
    /// [`Disk::in_background`](crate::Disk::in_background).
    pub fn new(is_in_background: fn() -> bool) -> Arc<Pacing> {
        Arc::new(Pacing { is_in_background, pacer: Snapshot::default(), journal_writes: Counter::default() })
    }

    /// Implements [`Disk::set_pacer`](crate::Disk::set_pacer).
    pub fn set(&self, pacer: Option<Arc<dyn Pacer>>) {
        self.pacer.publish(pacer);
    }

    /// See [`Pacer::pace`].
    pub fn pace(&self) -> Pace {
        self.pacer.load().as_deref().map_or(Pace::UNPACED, Pacer::pace)
    }

    /// See [`Pacer::journal_written`].
    pub fn journal_written(&self, bytes: u64, took: Duration) {
        if let Some(pacer) = &*self.pacer.load() {
            self.journal_writes.add(1);
            pacer.journal_written(bytes, took);
        }
    }

    /// Records fsyncs of the current task, unless it runs in the background.
    pub fn committed(&self, took: Duration) {
        if let Some(pacer) = self.pacer.load().as_deref().filter(|_| !(self.is_in_background)()) {
            pacer.committed(took);
        }
    }

    /// Whether this process has written to the journal. Until then there is nothing to yield to, and the
    /// kernel's own read-ahead and writeback are faster.
    pub fn has_journal(&self) -> bool {
        self.journal_writes.get() > 0
    }

    /// Whether the fsyncs and removals of the current task must wait for the budget.
    pub fn must_yield(&self) -> bool {
        (self.is_in_background)() && self.pace().is_journal_active
    }

    /// Waits until a transfer of `bytes` may start. Cancel-safe.
    pub async fn transfer(&self, bytes: u64) -> Option<IoPermit> {
        let pacer = Option::clone(&self.pacer.load())?;
        pacer.start(bytes).await;
        Some(IoPermit { pacer, bytes })
    }

    /// Waits until an fsync or a removal of the current task may start.
    pub async fn operation(&self) -> Option<IoPermit> {
        if self.must_yield() { self.transfer(0).await } else { None }
    }
}
