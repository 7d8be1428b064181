//! Tests of the permits for descriptors that are used briefly.

use super::*;
use std::task::{Context, Poll, Waker};

fn without_waiting<T>(future: impl Future<Output = T>) -> Option<T> {
    match std::pin::pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => Some(value),
        Poll::Pending => None,
    }
}

#[test]
fn opens_and_rolls_together_stay_within_the_descriptors() {
    let permits = FdPermits::new(128);
    let opens: Vec<_> = std::iter::from_fn(|| without_waiting(permits.open_or_close())).collect();
    let mut rolls: Vec<_> = std::iter::from_fn(|| without_waiting(permits.job(false))).collect();
    assert_eq!((opens.len(), rolls.len()), (16, 12));
    assert!(without_waiting(permits.group_commit(1)).is_none());
    assert!(without_waiting(permits.group_commit(0)).is_some(), "a plain fsync needs no descriptor");
    rolls.truncate(8);
    assert!(without_waiting(permits.group_commit(16)).is_some(), "opens do not delay a group commit");
}

#[test]
fn each_operation_can_run_under_any_limit() {
    let permits = FdPermits::new(0);
    assert!(without_waiting(permits.open_or_close()).is_some());
    assert!(without_waiting(permits.job(false)).is_some());
    assert!(without_waiting(permits.group_commit(16)).is_some());
}

#[test]
fn long_jobs_leave_descriptors_for_short_ones_and_a_group_commit() {
    let permits = FdPermits::new(128);
    let long: Vec<_> = std::iter::from_fn(|| without_waiting(permits.job(true))).collect();
    let others = (without_waiting(permits.job(false)), without_waiting(permits.group_commit(16)));
    assert!(long.len() == 4 && others.0.is_some() && others.1.is_some());
}
