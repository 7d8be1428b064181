//! A timer for a deadline that moves often, such as a connection's idle timeout or a shard's next scheduled
//! work.
//!
//! Most deadlines are replaced by a later one before they expire. Registering and cancelling a timer for each
//! would be a large part of the cost of a short request. So a registered timer stays until it fires, and is
//! then set to the current deadline.

use model::Instant;
use runtime::Runtime;
use std::future::Future;
use std::pin::Pin;

/// A timer that is registered again only when it fires or the deadline moves earlier.
pub struct DeadlineTimer<'a, R> {
    rt: &'a R,
    /// The registered timer and its expiry time, which is never after the latest deadline.
    set: Option<(Instant, Sleep<'a>)>,
}

type Sleep<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

impl<'a, R: Runtime> DeadlineTimer<'a, R> {
    /// Creates a timer with no deadline.
    pub fn new(rt: &'a R) -> DeadlineTimer<'a, R> {
        DeadlineTimer { rt, set: None }
    }

    /// Completes at `deadline`. Safe to drop, and to call again with another deadline.
    pub async fn until(&mut self, deadline: Instant) {
        loop {
            if self.set.as_ref().is_none_or(|(fires_at, _)| *fires_at > deadline) {
                let sleep: Sleep<'a> = Box::pin(self.rt.sleep_until(deadline));
                self.set = Some((deadline, sleep));
            }
            let (fires_at, sleep) = self.set.as_mut().expect("just set");
            sleep.await;
            let has_expired = *fires_at == deadline;
            self.set = None;
            if has_expired {
                return;
            }
        }
    }
}
