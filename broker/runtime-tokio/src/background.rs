//! Makes background I/O wait for its log directory's budget (`scheduler::IoBudget`), in the order of arrival.
//!
//! A permit covers one blocking call. A task takes it before it takes a thread, and the call drops it, so
//! neither a thread nor a permit waits for another permit.

use model::Instant;
use scheduler::IoBudget;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{Notify, Semaphore};

tokio::task_local! {
    /// Set within [`Disk::in_background`](runtime::Disk::in_background).
    static IN_BACKGROUND: ();
}

/// Runs `work` as background work.
pub(crate) fn scope<F: Future>(work: F) -> impl Future<Output = F::Output> {
    IN_BACKGROUND.scope((), work)
}

/// The budget of one log directory.
#[derive(Debug)]
pub(crate) struct Background {
    origin: std::time::Instant,
    budget: Mutex<IoBudget>,
    /// The first waiting task holds it. Size limit of its queue: the operations in progress.
    turn: Semaphore,
    ended: Notify,
    has_journal: AtomicBool,
}

/// A share of the budget.
pub(crate) struct Permit {
    background: Arc<Background>,
    bytes: u64,
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.background.with(|budget, now| budget.finish(self.bytes, now));
        self.background.ended.notify_one();
    }
}

impl Background {
    pub(crate) fn new() -> Arc<Background> {
        let (budget, ended, has_journal) = Default::default();
        Arc::new(Background {
            origin: std::time::Instant::now(),
            budget,
            turn: Semaphore::new(1),
            ended,
            has_journal,
        })
    }

    fn with<T>(&self, call: impl FnOnce(&mut IoBudget, Instant) -> T) -> T {
        let now = Instant(0) + self.origin.elapsed();
        call(&mut self.budget.lock().expect("no holder panics"), now)
    }

    /// Records a durable write of the journal.
    pub(crate) fn journal_written(&self, bytes: u64, took: Duration) {
        self.has_journal.store(true, Ordering::Relaxed);
        self.with(|budget, now| budget.journal_written(bytes, took, now));
    }

    /// Records fsyncs of the current task, unless no request waits for them.
    pub(crate) fn committed(&self, took: Duration) {
        if IN_BACKGROUND.try_with(|()| ()).is_err() {
            self.with(|budget, now| budget.committed(took, now));
        }
    }

    /// Whether this process has written to the journal. Until then there is nothing to yield to, and the
    /// kernel's own read-ahead and writeback are faster.
    pub(crate) fn has_journal(&self) -> bool {
        self.has_journal.load(Ordering::Relaxed)
    }

    /// Whether the fsyncs and removals of the current task must wait for the budget.
    pub(crate) fn must_yield(&self) -> bool {
        IN_BACKGROUND.try_with(|()| ()).is_ok() && !self.with(|budget, now| budget.is_journal_idle(now))
    }

    /// The size of the pieces of a large transfer.
    pub(crate) fn piece_bytes(&self) -> u64 {
        self.with(|budget, now| budget.piece_bytes(now))
    }

    pub(crate) fn limit(&self) -> u64 {
        self.with(|budget, now| budget.limit(now))
    }

    pub(crate) fn congested_nanos(&self) -> u64 {
        self.with(|budget, _| budget.congested().as_nanos() as u64)
    }

    /// Waits until a transfer of `bytes` may start. Cancel-safe.
    pub(crate) async fn transfer(self: &Arc<Self>, bytes: u64) -> Permit {
        // Boxed, because it would otherwise enlarge the future of every file operation.
        Box::pin(async {
            let _turn = self.turn.acquire().await;
            while let Some(wait) =
                self.with(|budget, now| (!budget.try_start(bytes, now)).then(|| budget.due().since(now)))
            {
                let _ = tokio::time::timeout(wait, self.ended.notified()).await;
            }
            Permit { background: self.clone(), bytes }
        })
        .await
    }

    /// Waits until an fsync or a removal of the current task may start.
    pub(crate) async fn operation(self: &Arc<Self>) -> Option<Permit> {
        if self.must_yield() { Some(self.transfer(0).await) } else { None }
    }
}

#[cfg(test)]
#[path = "background_test.rs"]
mod tests;
