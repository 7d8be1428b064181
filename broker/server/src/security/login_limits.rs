//! The memory and CPU time that clients may use before they have logged in.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use sync::Budget;
use tokio::sync::Semaphore;

/// Memory for the parts of login requests beyond each connection's own allowance. At the limit, the login
/// that needs more fails.
const SHARED_BYTES_MAX: u64 = 16 << 20;

/// The limits that all logins of a node share.
pub struct LoginLimits {
    /// Memory for long login requests.
    pub memory: Budget,
    cpu: Semaphore,
}

/// The queue of one address's logins to one listener. Only its first login waits for a thread, so many logins
/// from one address delay another address as little as one does.
#[derive(Clone)]
pub struct AddressQueue(Arc<Semaphore>);

impl Default for AddressQueue {
    fn default() -> AddressQueue {
        AddressQueue(Arc::new(Semaphore::new(1)))
    }
}

impl LoginLimits {
    /// Lets logins use half of `threads`, and at least one.
    pub fn new(threads: u32) -> LoginLimits {
        LoginLimits {
            memory: Budget::new(SHARED_BYTES_MAX),
            cpu: Semaphore::new((threads as usize / 2).max(1)),
        }
    }

    /// Runs a handshake or a password check. It holds a permit while it computes, but not while it waits for
    /// the client, so a slow client delays no other login.
    pub async fn compute<F: Future>(&self, queue: &AddressQueue, work: F) -> F::Output {
        let mut work = pin!(work);
        loop {
            let first = queue.0.acquire().await.expect("the semaphore is never closed");
            let permit = self.cpu.acquire().await.expect("the semaphore is never closed");
            // Other logins now queue for the permit, and the tasks of logged-in clients run first.
            runtime::yield_now().await;
            if let Poll::Ready(output) = poll_fn(|cx| Poll::Ready(work.as_mut().poll(cx))).await {
                return output;
            }
            drop((permit, first));
            // `work` has registered this task's waker.
            let mut is_woken = false;
            poll_fn(|_| if std::mem::replace(&mut is_woken, true) { Poll::Ready(()) } else { Poll::Pending })
                .await;
        }
    }
}

#[cfg(test)]
#[path = "login_limits_test.rs"]
mod tests;
