//! Tests that a timer can be used again, and that it keeps no cancelled sleep.

use super::*;
use crate::{ToClientRuntime, mock_runtime};
use futures_util::FutureExt;
use model::time::Duration;
use std::sync::Arc;

#[test]
fn each_sleep_ends_at_its_own_deadline() {
    mock_runtime::run(&[], Vec::new(), async |runtime| {
        let runtime = runtime.to_client_runtime();
        let (mut timer, after) = (runtime.timer(), |seconds| Instant(0) + Duration::from_secs(seconds));
        assert!(timer.sleep_until(Some(after(9))).now_or_never().is_none());
        for deadline in [after(1), after(2)] {
            timer.sleep_until(Some(deadline)).await;
            assert_eq!(runtime.now(), deadline);
        }
        assert!(timer.sleep_until(None).now_or_never().is_none());
    });
}

#[test]
fn cancelled_sleep_is_dropped_at_once() {
    let sleeps = Arc::new(());
    let weak = Arc::downgrade(&sleeps);
    let mut timer = Timer::new(move |_| {
        let sleep = weak.upgrade();
        std::future::pending::<()>().map(move |()| drop(sleep))
    });
    let mut sleeping = Box::pin(timer.sleep_until(Some(Instant(1))));
    assert!(sleeping.as_mut().now_or_never().is_none());
    assert_eq!(Arc::strong_count(&sleeps), 2);
    drop(sleeping);
    assert_eq!(Arc::strong_count(&sleeps), 1);
}
