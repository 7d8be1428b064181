//! Tests of `join_all`.

use super::*;
use std::cell::RefCell;
use std::task::{Context, Waker};

/// Returns `Pending` `times` times, and records each poll in `seen`.
async fn waits(times: u32, seen: &RefCell<Vec<u32>>) -> u32 {
    let mut left = times;
    poll_fn(|_| {
        seen.borrow_mut().push(times);
        match left.checked_sub(1) {
            Some(fewer) => {
                left = fewer;
                Poll::Pending
            }
            None => Poll::Ready(()),
        }
    })
    .await;
    times
}

#[test]
fn futures_run_concurrently_and_outputs_keep_their_order() {
    let seen = RefCell::default();
    let mut all = std::pin::pin!(join_all([2, 0, 1].map(|times| waits(times, &seen))));
    let mut cx = Context::from_waker(Waker::noop());
    let polls = std::iter::repeat_with(|| all.as_mut().poll(&mut cx));
    let outcomes: Vec<_> = polls.take(3).filter(Poll::is_ready).collect();
    assert_eq!(outcomes, [Poll::Ready(vec![2, 0, 1])]);
    assert_eq!(*seen.borrow(), [2, 0, 1, 2, 1, 2]);
}
