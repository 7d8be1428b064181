//! Handles to spawned tasks, and cooperative yielding.

use std::future::{Future, poll_fn};
use std::task::Poll;

/// A handle to a task. Awaiting it gives the task's output; dropping it detaches the task.
pub trait Task<T>: Future<Output = Result<T, Aborted>> + Send + Unpin {
    /// Stops the task at its next suspension point. Its future is dropped there.
    fn abort(&self);
}

/// The task was aborted before it finished. (A panic ends the process and is never seen here.)
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Aborted;

/// Lets other tasks run before the caller continues. Long CPU-bound work calls this regularly, because there
/// are only as many threads as cores.
pub async fn yield_now() {
    let mut has_yielded = false;
    poll_fn(|cx| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// Bytes of records to process between two calls of [`yield_now`]: a fraction of a millisecond of work.
pub const YIELD_BYTES: usize = 128 * 1024;
