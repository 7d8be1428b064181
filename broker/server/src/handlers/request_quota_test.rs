//! Tests for measuring thread time, and for the exempt requests.

use super::*;
use model::Instant;
use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::task::{Poll, Waker};

/// Measures a future that takes three polls of 5 ns each, with waits of 100 ns between them.
fn measure(is_enabled: bool) -> Duration {
    let (clock, polls, mut taken) = (Cell::new(0), Cell::new(0), Duration::ZERO);
    let work = poll_fn(|_| {
        clock.set(clock.get() + 5);
        polls.set(polls.get() + 1);
        if polls.get() == 3 { Poll::Ready("done") } else { Poll::Pending }
    });
    {
        let mut measuring = pin!(measured(work, is_enabled.then_some(&mut taken), || Instant(clock.get())));
        let mut cx = std::task::Context::from_waker(Waker::noop());
        while measuring.as_mut().poll(&mut cx) != Poll::Ready("done") {
            clock.set(clock.get() + 100);
        }
    }
    assert_eq!((polls.get(), clock.get()), (3, 215));
    taken
}

#[test]
fn polling_time_counts_and_waiting_time_does_not() {
    assert_eq!(measure(true), Duration::from_nanos(15));
    assert_eq!(measure(false), Duration::ZERO);
}

#[test]
fn transaction_requests_of_brokers_are_exempt_and_those_of_producers_are_not() {
    assert!(is_exempt(ApiKey::WriteTxnMarkers, 1));
    assert!(is_exempt(ApiKey::AddPartitionsToTxn, 4));
    assert!(!is_exempt(ApiKey::AddPartitionsToTxn, 3));
    assert!(!is_exempt(ApiKey::EndTxn, 5));
}
