//! Runs the disk operations of several logs concurrently.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::task::Poll;

/// Runs the futures concurrently and returns their outputs in order. Every wakeup polls all pending futures,
/// so pass only a few.
pub(crate) async fn join_all<F: Future>(futures: impl IntoIterator<Item = F>) -> Vec<F::Output> {
    let mut running: Vec<Pin<Box<F>>> = futures.into_iter().map(Box::pin).collect();
    let mut outcomes: Vec<Option<F::Output>> = running.iter().map(|_| None).collect();
    poll_fn(|cx| {
        let mut all = Poll::Ready(());
        for (future, outcome) in
            running.iter_mut().zip(&mut outcomes).filter(|(_, outcome)| outcome.is_none())
        {
            match future.as_mut().poll(cx) {
                Poll::Ready(done) => *outcome = Some(done),
                Poll::Pending => all = Poll::Pending,
            }
        }
        all
    })
    .await;
    outcomes.into_iter().map(|outcome| outcome.expect("all are done")).collect()
}

#[cfg(test)]
#[path = "join_all_test.rs"]
mod tests;
