//! Tests the memory that requests use before a login.

use super::*;
use proptest::prelude::*;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use tokio::io::ReadBuf;

/// A client that has stopped sending.
struct Silent;

impl AsyncRead for Silent {
    fn poll_read(self: Pin<&mut Self>, _: &mut Context<'_>, _: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Poll::Pending
    }
}

fn poll<F: Future>(future: Pin<&mut F>) -> Poll<F::Output> {
    future.poll(&mut Context::from_waker(Waker::noop()))
}

proptest! {
    /// CVE-2022-34917.
    #[test]
    fn claimed_length_uses_memory_only_for_the_bytes_that_arrive(sent in 0..200_000usize) {
        let (budget, bytes) = (Budget::new(u64::MAX), vec![0; sent]);
        let mut stream = AsyncReadExt::chain(&bytes[..], Silent);
        let mut read = Box::pin(read_body(&mut stream, i32::MAX as usize, &budget));
        prop_assert!(poll(read.as_mut()).is_pending());
        prop_assert!(budget.used() as usize <= (2 * sent).saturating_sub(OWN_BYTES_MAX));
        prop_assert!(budget.used() as usize + OWN_BYTES_MAX >= sent);
        drop(read);
        prop_assert_eq!(budget.used(), 0);
    }

    #[test]
    fn body_is_read_exactly(length in 0..40_000usize) {
        let (budget, bytes) = (Budget::new(u64::MAX), vec![7; length + 9]);
        let mut stream = &bytes[..];
        let Poll::Ready(Ok((body, _))) = poll(pin!(read_body(&mut stream, length, &budget))) else { panic!() };
        prop_assert_eq!((body.len(), stream.len()), (length, 9));
    }
}

#[test]
fn exhausted_budget_rejects_only_long_requests() {
    let (budget, bytes) = (Budget::new(0), vec![0; OWN_BYTES_MAX + 1]);
    let is_read = |length| {
        let mut stream = &bytes[..];
        matches!(poll(pin!(read_body(&mut stream, length, &budget))), Poll::Ready(Ok(_)))
    };
    assert_eq!((is_read(OWN_BYTES_MAX), is_read(OWN_BYTES_MAX + 1)), (true, false));
}
