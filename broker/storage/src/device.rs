//! A log directory's budget of background I/O (`scheduler::IoBudget`), which has the one estimate of its
//! device. Calls get their share in the order of their arrival.

use model::Instant;
use model::time::Duration;
use runtime::{Disk, Pace, Pacer, Runtime};
use scheduler::{DeviceLoad, IoBudget, OPERATION_BYTES};
use std::pin::Pin;
use std::sync::Arc;
use sync::Locked;
use tokio::sync::{Notify, Semaphore};

/// Paces a disk until it is dropped. The disk must not keep the budget longer, because that has the runtime,
/// which has the disk.
pub(crate) struct Device<R: Runtime> {
    disk: R::Disk,
    budget: Arc<SharedBudget<R>>,
}

impl<R: Runtime> Device<R> {
    pub(crate) fn attach(rt: &R, disk: R::Disk) -> Device<R> {
        let (budget, turn) = (Locked::new(IoBudget::default()), Semaphore::new(1));
        let budget = Arc::new(SharedBudget { rt: rt.clone(), budget, turn, ended: Notify::new() });
        disk.set_pacer(Some(budget.clone()));
        Device { disk, budget }
    }

    pub(crate) fn load(&self) -> DeviceLoad {
        self.budget.with(|budget, now| budget.device(now))
    }
}

impl<R: Runtime> Drop for Device<R> {
    fn drop(&mut self) {
        self.disk.set_pacer(None);
    }
}

struct SharedBudget<R> {
    rt: R,
    budget: Locked<IoBudget>,
    /// The first waiting task holds it. Size limit of its queue: the operations in progress.
    turn: Semaphore,
    ended: Notify,
}

impl<R: Runtime> SharedBudget<R> {
    fn with<T>(&self, call: impl FnOnce(&mut IoBudget, Instant) -> T) -> T {
        let now = self.rt.now();
        self.budget.with(|budget| call(budget, now))
    }
}

impl<R: Runtime> Pacer for SharedBudget<R> {
    fn start(&self, bytes: u64) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async move {
            let _turn = self.turn.acquire().await;
            while let Some(due) =
                self.with(|budget, now| (!budget.try_start(bytes, now)).then(|| budget.due()))
            {
                tokio::select! { biased;
                    () = self.ended.notified() => {}
                    () = self.rt.sleep_until(due) => {}
                }
            }
        })
    }

    fn finish(&self, bytes: u64) {
        self.with(|budget, now| budget.finish(bytes, now));
        self.ended.notify_one();
    }

    fn journal_written(&self, bytes: u64, took: Duration) {
        self.with(|budget, now| budget.journal_written(bytes, took, now));
    }

    fn committed(&self, took: Duration) {
        self.with(|budget, now| budget.committed(took, now));
    }

    fn pace(&self) -> Pace {
        self.with(|budget, now| Pace {
            is_journal_active: !budget.is_journal_idle(now),
            piece_bytes: budget.piece_bytes(now),
            operation_bytes: OPERATION_BYTES,
            limit: budget.limit(now),
            congested: budget.congested(),
        })
    }
}
