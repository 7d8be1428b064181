//! A timer for a deadline that moves with everything that happens, as that of a connection's next request does, or of a shard's next duty.
//!
//! Most deadlines are never reached, and the next one is later. To set a timer for each and to take it back again is a good part of what a
//! short request costs. So one that was set stays so until it rings, and is set then for the deadline that holds by that time.

use model::Instant;
use runtime::Runtime;
use std::future::Future;
use std::pin::Pin;

/// See the file's header.
pub struct Timer<'a, R> {
    rt: &'a R,
    /// When it rings, if it is set: not after the deadline that was asked for last.
    set: Option<(Instant, Sleep<'a>)>,
}

type Sleep<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

impl<'a, R: Runtime> Timer<'a, R> {
    /// One that is not set.
    pub fn new(rt: &'a R) -> Timer<'a, R> {
        Timer { rt, set: None }
    }

    /// Completes at `deadline`. Safe to drop, and to call again with another one.
    pub async fn until(&mut self, deadline: Instant) {
        loop {
            if self.set.as_ref().is_none_or(|(rings, _)| *rings > deadline) {
                let sleep: Sleep<'a> = Box::pin(self.rt.sleep_until(deadline));
                self.set = Some((deadline, sleep));
            }
            let (rings, sleep) = self.set.as_mut().expect("just set");
            sleep.await;
            let is_over = *rings == deadline;
            self.set = None;
            if is_over {
                return;
            }
        }
    }
}
