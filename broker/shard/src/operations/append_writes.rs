//! The writes of a shard's appends. Those to different logs go to the log directory in one call.
//!
//! The shard polls the calls itself, because a task for each would add two wakeups to every append.

use super::appends::Append;
use model::Instant;
use runtime::{Disk, DiskError, FileWrite};
use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use storage::disk_stall::{REPORT_INTERVAL, StallWatch};

/// Maximum calls at a time. With two, a write that the kernel blocks does not delay the later ones. More
/// would make the calls smaller.
const CALLS_MAX: usize = 2;

type Results = Vec<Result<(), DiskError>>;

/// Size limit: one append for each partition.
pub(crate) struct AppendWrites<D: Disk> {
    disk: D,
    stall: StallWatch,
    unsent: (Vec<FileWrite<D::File>>, Vec<Append>),
    /// Oldest first.
    calls: Vec<Call>,
}

struct Call {
    appends: Vec<Append>,
    results: Pin<Box<dyn Future<Output = Results> + Send>>,
    /// When to report that it is overdue.
    late_at: Instant,
}

impl<D: Disk> AppendWrites<D> {
    pub fn new(disk: D, stall: StallWatch) -> AppendWrites<D> {
        AppendWrites { disk, stall, unsent: Default::default(), calls: Vec::new() }
    }

    pub(super) fn push(&mut self, write: FileWrite<D::File>, append: Append) {
        self.unsent.0.push(write);
        self.unsent.1.push(append);
    }

    /// Removes the appends whose writes have not begun.
    pub(super) fn take_unsent(&mut self) -> Vec<Append> {
        std::mem::take(&mut self.unsent).1
    }

    /// Starts the waiting writes if a call is free, and reports an overdue call.
    pub fn start(&mut self, now: Instant) {
        if let Some(call) = self.calls.first_mut().filter(|call| now >= call.late_at) {
            self.stall.report(now);
            call.late_at = now + REPORT_INTERVAL;
        }
        if self.calls.len() < CALLS_MAX && !self.unsent.0.is_empty() {
            let (disk, (writes, appends)) = (self.disk.clone(), std::mem::take(&mut self.unsent));
            let results = Box::pin(async move { disk.write_many(writes).await });
            self.calls.push(Call { appends, results, late_at: self.stall.late_at(now) });
        }
    }

    /// When the oldest call is overdue.
    pub fn due(&self) -> Option<Instant> {
        self.calls.first().map(|call| call.late_at)
    }

    /// Waits for a call, and returns its appends and their results. Cancel-safe.
    pub(crate) async fn done(&mut self) -> (Vec<Append>, Results) {
        poll_fn(|cx| {
            for index in 0..self.calls.len() {
                if let Poll::Ready(results) = self.calls[index].results.as_mut().poll(cx) {
                    return Poll::Ready((self.calls.remove(index).appends, results));
                }
            }
            Poll::Pending
        })
        .await
    }
}
