//! Tests for the isolation between request memory pools.

use super::*;
use std::future::Future;
use std::task::{Context, Poll, Waker};

const MIB: usize = 1024 * 1024;

/// Returns the reservation if it is granted without waiting.
fn now(taken: impl Future<Output = Reservation>) -> Option<Reservation> {
    match std::pin::pin!(taken).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(permit) => Some(permit),
        Poll::Pending => None,
    }
}

#[test]
fn pending_metadata_change_does_not_block_other_request_kinds() {
    let memory = RequestMemory::new(REQUEST_BYTES_MAX);
    let change = now(memory.take(RequestKind::MetadataChange, 1000 * MIB));
    assert!(change.is_some(), "a request larger than its pool is processed alone");
    assert!(now(memory.take(RequestKind::MetadataChange, 1)).is_none());
    for kind in [RequestKind::Quorum, RequestKind::Data] {
        assert!(now(memory.take(kind, MIB)).is_some(), "{kind:?}");
    }
    drop(change);
    assert!(now(memory.take(RequestKind::MetadataChange, 1)).is_some());
}

#[test]
fn slow_requests_free_their_memory_for_others_until_their_own_pool_is_full() {
    let memory = RequestMemory::new(8 * MIB as u64);
    let mut held = Vec::new();
    for fits in [true, true, false] {
        let mut reservation =
            now(memory.take(RequestKind::Data, 6 * MIB)).expect("the earlier ones have moved");
        assert_eq!(memory.move_to_slow(&mut reservation), fits);
        held.push(reservation);
    }
    assert!(now(memory.take(RequestKind::Data, MIB)).is_none(), "the last one has not moved");
}
