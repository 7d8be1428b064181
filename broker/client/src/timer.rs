//! A timer that sleeps many times with one allocation. The producer's task may sleep once for each record.

use model::time::Instant;
use std::pin::Pin;
use std::task::{Context, Poll};

/// The storage for one sleep at a time.
pub struct Timer(Box<dyn Slot>);

impl Timer {
    /// Creates a timer whose sleeps are the futures that `start` returns for their deadlines.
    pub fn new<F>(start: impl Fn(Instant) -> F + Send + 'static) -> Timer
    where
        F: Future<Output = ()> + Send + 'static,
    {
        Timer(Box::new(TypedSlot { start, sleep: Box::pin(None) }))
    }

    /// Completes at or after `deadline`, and never without one. Dropping the future cancels the sleep.
    pub(crate) async fn sleep_until(&mut self, deadline: Option<Instant>) {
        self.0.set(deadline);
        let running = Running(&mut *self.0);
        std::future::poll_fn(|cx| running.0.poll(cx)).await;
    }
}

/// Drops the sleep, so that it does not wake the task later.
struct Running<'a>(&'a mut dyn Slot);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.set(None);
    }
}

trait Slot: Send {
    fn set(&mut self, deadline: Option<Instant>);
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()>;
}

struct TypedSlot<S, F> {
    start: S,
    sleep: Pin<Box<Option<F>>>,
}

impl<S: Fn(Instant) -> F + Send, F: Future<Output = ()> + Send> Slot for TypedSlot<S, F> {
    fn set(&mut self, deadline: Option<Instant>) {
        self.sleep.set(deadline.map(&self.start));
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.sleep.as_mut().as_pin_mut().map_or(Poll::Pending, |sleep| sleep.poll(cx))
    }
}

#[cfg(test)]
#[path = "timer_test.rs"]
mod tests;
