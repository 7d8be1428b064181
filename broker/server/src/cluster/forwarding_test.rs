//! Tests for forwarding during a leader change, and for the envelope's contents.

use super::*;
use std::future::{pending, ready};
use std::task::{Context, Poll, Waker};
use tokio::sync::Notify;

fn done_response() -> ForwardResult {
    ForwardResult::Response { response: Bytes::from_static(b"done"), committed: None }
}

/// The result of polling `exchange` before and after a leader change.
fn poll_around_leader_change(
    changes: bool,
    send: impl AsyncFnOnce(&mut ()) -> ForwardResult,
    committed: impl AsyncFnOnce(&mut ()) -> Option<Offset>,
) -> [Poll<ForwardResult>; 2] {
    let leader_changed = Notify::new();
    let mut link = ();
    let exchange = exchange(&mut link, changes, send, committed, leader_changed.notified());
    let mut exchange = pin!(exchange);
    let mut context = Context::from_waker(Waker::noop());
    let before = exchange.as_mut().poll(&mut context);
    if before.is_ready() {
        return [before.clone(), before];
    }
    leader_changed.notify_one();
    [before, exchange.poll(&mut context)]
}

#[test]
fn response_is_kept_if_leader_changes_before_high_watermark_is_known() {
    let outcomes = poll_around_leader_change(true, async |()| done_response(), async |()| pending().await);
    assert_eq!(outcomes, [Poll::Pending, Poll::Ready(done_response())]);
}

#[test]
fn leader_change_before_response_leaves_outcome_unknown() {
    let never = async |_: &mut ()| unreachable!("there was no response");
    let outcomes = poll_around_leader_change(true, async |()| pending().await, never);
    assert_eq!(outcomes, [Poll::Pending, Poll::Ready(ForwardResult::NoResponse)]);
}

#[test]
fn high_watermark_is_queried_only_after_metadata_change() {
    let end = async |_: &mut ()| ready(Some(Offset(7))).await;
    let expected =
        ForwardResult::Response { response: Bytes::from_static(b"done"), committed: Some(Offset(7)) };
    assert_eq!(poll_around_leader_change(true, async |_| done_response(), end)[0], Poll::Ready(expected));
    assert_eq!(
        poll_around_leader_change(false, async |_| done_response(), end)[0],
        Poll::Ready(done_response())
    );
    let rejected = ForwardResult::Rejected(ErrorCode::UnsupportedVersion);
    let outcomes = poll_around_leader_change(true, async |_| rejected.clone(), end);
    assert_eq!(outcomes[0], Poll::Ready(rejected));
}

#[test]
fn envelope_carries_the_anonymous_principal_as_kafka_serializes_it() {
    let sent = envelope(Bytes::from_static(b"request"), &Principal::Anonymous, "10.0.0.7".parse().unwrap());
    let mut expected = records::codec::Writer::new();
    expected.i16(0);
    let mut expected = expected.into_bytes().to_vec();
    for compact_string in ["User", "ANONYMOUS"] {
        expected.push(compact_string.len() as u8 + 1);
        expected.extend(compact_string.bytes());
    }
    // TokenAuthenticated is false, and there are no tagged fields.
    expected.extend([0, 0]);
    assert_eq!(sent.request_principal.as_deref(), Some(&expected[..]));
    assert_eq!(sent.request_data, "request");
}

#[test]
fn envelope_carries_the_client_address_in_four_or_sixteen_bytes() {
    let address = |host: &str| {
        envelope(Bytes::new(), &Principal::Anonymous, host.parse().unwrap()).client_host_address.to_vec()
    };
    assert_eq!(address("10.0.0.7"), [10, 0, 0, 7]);
    assert_eq!(address("::ffff:10.0.0.7"), [10, 0, 0, 7]);
    assert_eq!(address("::1"), [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);
}
