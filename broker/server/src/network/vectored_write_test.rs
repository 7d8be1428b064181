//! Partial writes, and the buffers that a response keeps allocated.

use super::*;
use std::task::{Context, Poll, Waker};

#[test]
fn a_detached_response_releases_its_source_buffer_and_writes_the_same_bytes() {
    let source = Bytes::from((0..=255).collect::<Vec<u8>>());
    let mut rest = Unwritten::new((0..100).map(|at| source.slice(at..at + 1)).collect(), Vec::new());
    let mut socket = Vec::new();
    for expected in [SLICES_MAX, 100 - SLICES_MAX] {
        let written =
            std::pin::pin!(rest.write_buffers(&mut socket)).poll(&mut Context::from_waker(Waker::noop()));
        assert!(matches!(written, Poll::Ready(Ok(bytes)) if bytes == expected));
        rest.detach();
        assert!(source.is_unique());
    }
    assert_eq!((&socket[..], rest.bytes()), (&source[..100], 0));
}
