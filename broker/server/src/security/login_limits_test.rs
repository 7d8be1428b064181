//! Tests the limit on the CPU time of logins.

use super::*;
use std::task::{Context, Waker};

#[test]
fn logins_compute_one_at_a_time_and_release_the_permit_while_they_wait() {
    let limits = LoginLimits::new(2);
    let cx = &mut Context::from_waker(Waker::noop());
    let mut slow = pin!(limits.compute(std::future::pending::<()>()));
    let mut quick = pin!(limits.compute(std::future::ready(7)));
    assert!(slow.as_mut().poll(cx).is_pending());
    for _ in 0..3 {
        assert!(quick.as_mut().poll(cx).is_pending(), "the first login has the only permit");
    }
    // The first login now waits for its client.
    assert!(slow.as_mut().poll(cx).is_pending());
    assert!(quick.as_mut().poll(cx).is_pending(), "a login yields before it computes");
    assert_eq!(quick.as_mut().poll(cx), Poll::Ready(7));
}
