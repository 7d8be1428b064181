//! Tests the limit on the CPU time of logins.

use super::*;
use std::task::{Context, Waker};

#[test]
fn logins_compute_one_at_a_time_and_release_the_permit_while_they_wait() {
    let limits = LoginLimits::new(2);
    let queue = AddressQueue::default();
    let cx = &mut Context::from_waker(Waker::noop());
    let mut slow = pin!(limits.compute(&queue, std::future::pending::<()>()));
    let mut quick = pin!(limits.compute(&queue, std::future::ready(7)));
    assert!(slow.as_mut().poll(cx).is_pending());
    for _ in 0..3 {
        assert!(quick.as_mut().poll(cx).is_pending(), "the first login has the only permit");
    }
    // The first login now waits for its client.
    assert!(slow.as_mut().poll(cx).is_pending());
    assert!(quick.as_mut().poll(cx).is_pending(), "a login yields before it computes");
    assert_eq!(quick.as_mut().poll(cx), Poll::Ready(7));
}

#[test]
fn many_logins_from_one_address_delay_another_address_like_one() {
    let (limits, busy, other) = (LoginLimits::new(2), AddressQueue::default(), AddressQueue::default());
    let cx = &mut Context::from_waker(Waker::noop());
    let queues = std::iter::repeat_n(&busy, 100).chain([&other]);
    let mut logins: Vec<_> = queues.map(|queue| Some(Box::pin(limits.compute(queue, async {})))).collect();
    while logins[100].is_some() {
        for login in &mut logins {
            login.take_if(|login| login.as_mut().poll(cx).is_ready());
        }
    }
    assert!(logins.iter().flatten().count() >= 98);
}
