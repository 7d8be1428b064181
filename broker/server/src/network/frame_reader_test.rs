//! Tests for reading frames from a stream that arrives in arbitrary chunks.

use super::*;
use proptest::prelude::*;
use std::pin::Pin;
use std::task::{Context, Poll};
use sync::Pool;
use tokio::io::ReadBuf;

/// A stream that hands over the given chunks, then ends.
struct Chunks(Vec<Vec<u8>>);

impl AsyncRead for Chunks {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.0.retain(|chunk| !chunk.is_empty());
        if let Some(chunk) = self.0.first_mut() {
            let taken = chunk.len().min(buf.remaining());
            buf.put_slice(&chunk[..taken]);
            chunk.drain(..taken);
        }
        Poll::Ready(Ok(()))
    }
}

fn block_on<F: Future>(future: F) -> F::Output {
    let mut future = std::pin::pin!(future);
    match future.as_mut().poll(&mut Context::from_waker(std::task::Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => panic!("the test stream never waits"),
    }
}

/// Reads a frame as a connection of `class` does. The lease stays in `lease`.
async fn next_as<S: AsyncRead + Unpin>(
    reader: &mut FrameReader<S>,
    class: Class,
    lease: &mut Option<Lease>,
) -> Result<Bytes, FrameError> {
    let length = reader.length().await?;
    if let Some(frame) = reader.whole(length) {
        return Ok(frame);
    }
    *lease = reader.begin(length, class);
    loop {
        if lease.is_none() && reader.needs_lease() {
            *lease = Some(reader.lease(length, class, Instant(0)).await);
        }
        reader.read(length).await?;
        if let Some(frame) = reader.finish(length) {
            return Ok(frame);
        }
    }
}

async fn next<S: AsyncRead + Unpin>(reader: &mut FrameReader<S>) -> Result<Bytes, FrameError> {
    next_as(reader, Class::New, &mut None).await
}

/// A length prefix of `length`, followed by `bytes` bytes of the frame.
fn partial_frame(length: usize, bytes: usize) -> Vec<u8> {
    let mut stream = (length as i32).to_be_bytes().to_vec();
    stream.resize(4 + bytes, 0);
    stream
}

#[test]
fn a_length_prefix_leases_memory_only_for_an_ordinary_frame_of_a_proven_connection() {
    // The largest batch that a client sends by default, and the request around it.
    const LARGE: usize = (1 << 20) + 200;
    for (length, class, in_advance) in
        [(LARGE, Class::Proven, true), (LARGE, Class::Known, false), (100_000_000, Class::Proven, false)]
    {
        let mut reader = FrameReader::new(Stalled(partial_frame(length, 0)), length, memory());
        assert_eq!(read_on(&mut reader, class).is_some(), in_advance);
        assert_eq!(reader.frame.capacity(), if in_advance { ORDINARY_BYTES_MAX } else { UNPOOLED_BYTES });
    }
}

#[test]
fn large_frame_reuses_a_released_buffer() {
    const LARGE: usize = 900_000;
    let stream = (0..3).flat_map(|_| partial_frame(LARGE, LARGE)).collect();
    let mut reader = FrameReader::new(Stalled(stream), LARGE, memory());
    let mut frame = || {
        let frame = block_on(next(&mut reader)).unwrap();
        assert!(frame.len() == LARGE && frame.iter().all(|byte| *byte == 0));
        frame
    };
    let kept = frame();
    let (address, part) = (kept.as_ptr(), kept.slice(7..70));
    drop(kept);
    assert_ne!(frame().as_ptr(), address, "a slice of the buffer is still in use");
    drop(part);
    assert_eq!(frame().as_ptr(), address);
}

#[test]
fn a_frame_allocates_no_more_than_it_leases_and_a_huge_one_grows_with_what_arrives() {
    for length in [700_000, 5_000_000] {
        for bytes in [0, 10_000, 100_000, 699_999, length - 1] {
            let mut reader = FrameReader::new(Stalled(partial_frame(length, bytes)), length, memory());
            let leased = read_on(&mut reader, Class::New).map_or(UNPOOLED_BYTES, |lease| lease.bytes());
            let capacity = reader.frame.capacity();
            assert_eq!(reader.frame.len(), bytes);
            assert!(capacity <= leased, "{capacity} bytes, {leased} leased");
            assert!(capacity <= ORDINARY_BYTES_MAX.max(2 * bytes), "{capacity} bytes, {bytes} arrived");
        }
    }
}

fn memory() -> FrameMemory {
    FrameMemory::new(Pool::new("ordinary", 2 << 20), Pool::new("large", 8 << 20))
}

/// A stream that yields these bytes and then stays open without sending more.
struct Stalled(Vec<u8>);

impl AsyncRead for Stalled {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.0.is_empty() {
            return Poll::Pending;
        }
        let taken = self.0.len().min(buf.remaining());
        buf.put_slice(&self.0[..taken]);
        self.0.drain(..taken);
        Poll::Ready(Ok(()))
    }
}

/// Reads as far as it can, and returns the frame's lease.
fn read_on(reader: &mut FrameReader<Stalled>, class: Class) -> Option<Lease> {
    let mut lease = None;
    let mut context = Context::from_waker(std::task::Waker::noop());
    assert!(std::pin::pin!(next_as(reader, class, &mut lease)).poll(&mut context).is_pending());
    lease
}

#[test]
fn partial_frames_beyond_the_pool_are_not_read_and_delay_neither_short_nor_huge_frames() {
    let memory = memory();
    let reader =
        |length, bytes| FrameReader::new(Stalled(partial_frame(length, bytes)), length, memory.clone());
    let mut readers: Vec<_> = (0..40).map(|_| reader(1 << 20, 900_000)).collect();
    let leases: Vec<_> = readers.iter_mut().filter_map(|reader| read_on(reader, Class::New)).collect();
    assert_eq!(leases.len(), 2);
    let allocated: usize = readers.iter().map(|reader| reader.frame.capacity()).sum();
    assert_eq!(allocated, (2 << 20) + 38 * UNPOOLED_BYTES);
    for length in [UNPOOLED_BYTES, 3 << 20] {
        assert_eq!(block_on(next(&mut reader(length, length))).unwrap().len(), length);
    }
}

#[test]
fn out_of_range_length_is_a_framing_error() {
    for length in [-1, 0, 7, 1001, i32::MAX, i32::MIN] {
        let mut reader = FrameReader::new(Chunks(vec![length.to_be_bytes().to_vec()]), 1000, memory());
        assert!(matches!(block_on(reader.length()), Err(FrameError::Length(l)) if l.claimed == length));
    }
}

proptest! {
    #[test]
    fn frames_round_trip_for_any_chunking(
        frames in prop::collection::vec((any::<u8>(), 8..150_000usize), 0..6),
        cuts in prop::collection::vec(1..20_000usize, 1..40),
    ) {
        let mut stream = Vec::new();
        for (fill, length) in &frames {
            stream.extend((*length as i32).to_be_bytes());
            stream.extend(std::iter::repeat_n(*fill, *length));
        }
        let mut chunks = Vec::new();
        let mut rest = &stream[..];
        for cut in cuts.iter().cycle() {
            if rest.is_empty() { break }
            let (chunk, tail) = rest.split_at((*cut).min(rest.len()));
            chunks.push(chunk.to_vec());
            rest = tail;
        }
        let mut reader = FrameReader::new(Chunks(chunks), 1 << 20, memory());
        for (fill, length) in &frames {
            let frame = block_on(next(&mut reader)).unwrap();
            prop_assert!(frame.len() == *length && frame.iter().all(|byte| byte == fill));
        }
        prop_assert!(matches!(block_on(next(&mut reader)), Err(FrameError::Closed)));
    }
}
