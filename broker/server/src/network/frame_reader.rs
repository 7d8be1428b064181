//! Reads request frames: a 4-byte length, then that many bytes, into one buffer per frame.
//!
//! The length prefix alone allocates at most [`UNPOOLED_BYTES`]. When those have arrived, a longer frame
//! leases its whole length from a pool, and the connection is not read while it waits. A frame never waits
//! while it holds a lease, so frames cannot deadlock. A connection that has sent such a frame promptly gets
//! the next lease right after the prefix, if the memory is free: that saves a copy.
//!
//! Large frames reuse each other's buffers. Their batches stay in the tail cache until newer ones replace
//! them. Any thread may read a frame, and the C library's allocator keeps freed memory in per-thread arenas.
//! Without reuse, 64 MB of live buffers took 90 to 136 MB with two threads, and up to 400 MB with eight.

use crate::support::client_pools::{Class, ORDINARY_BYTES_MAX, UNPOOLED_BYTES};
use crate::support::frame_pool::{FrameMemory, rounded};
use bytes::{BufMut, Bytes, BytesMut};
use model::Instant;
use model::time::Duration;
use protocol::{Frame, FrameLengthError};
use std::io;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::task::Poll;
use sync::Lease;
use tokio::io::{AsyncRead, AsyncReadExt, ReadBuf};

/// Bytes that are read together with a length prefix, at most.
const READ_AHEAD_BYTES: usize = 16 * 1024;

/// How much later a frame queues for each MiB beyond [`ORDINARY_BYTES_MAX`]: short frames overtake huge ones.
const DELAY_PER_MIB: Duration = Duration::from_secs(1);

/// Reads a connection's frames.
pub struct FrameReader<S> {
    stream: S,
    /// Bytes that were read together with the previous frame; always fewer than the read requested.
    ahead: BytesMut,
    frame_max: usize,
    memory: FrameMemory,
    /// The frame that is arriving. A vector, because it grows by exact amounts.
    frame: Vec<u8>,
}

/// Why there is no next frame.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    /// The client closed the connection between two frames.
    #[error("closed by the client")]
    Closed,
    /// The client closed the connection, or the network failed, in the middle of a frame.
    #[error("broken: {0}")]
    Broken(io::Error),
    /// The length is negative, shorter than any header, or above `socket.request.max.bytes`: framing is lost.
    #[error("{0}")]
    Length(FrameLengthError),
}

impl<S: AsyncRead + Unpin> FrameReader<S> {
    /// Reads frames of at most `frame_max` bytes from `stream`.
    pub fn new(stream: S, frame_max: usize, memory: FrameMemory) -> FrameReader<S> {
        FrameReader { stream, ahead: BytesMut::new(), frame_max, memory, frame: Vec::new() }
    }

    /// Adds the bytes that were read from the stream before this reader got it.
    pub fn prepend(&mut self, ahead: &[u8]) {
        self.ahead = ahead.into();
    }

    /// The length of the next frame, once its prefix has arrived.
    pub async fn length(&mut self) -> Result<usize, FrameError> {
        if self.ahead.is_empty() {
            // An idle connection holds no buffer.
            self.ahead = BytesMut::new();
        }
        while self.ahead.len() < 4 {
            match self.read_ahead().await {
                Ok(0) if self.ahead.is_empty() => return Err(FrameError::Closed),
                Ok(0) => return Err(FrameError::Broken(io::ErrorKind::UnexpectedEof.into())),
                Ok(_) => {}
                Err(error) => return Err(FrameError::Broken(error)),
            }
        }
        let prefix = self.ahead[..4].try_into().expect("four bytes");
        Frame::length(prefix, self.frame_max).map_err(FrameError::Length)
    }

    /// Reads the available bytes, up to [`READ_AHEAD_BYTES`].
    async fn read_ahead(&mut self) -> io::Result<usize> {
        std::future::poll_fn(|cx| {
            let mut scratch = [MaybeUninit::<u8>::uninit(); READ_AHEAD_BYTES];
            let mut received = ReadBuf::uninit(&mut scratch);
            std::task::ready!(Pin::new(&mut self.stream).poll_read(cx, &mut received))?;
            self.ahead.extend_from_slice(received.filled());
            Poll::Ready(Ok(received.filled().len()))
        })
        .await
    }

    /// The stream, and the bytes that were read after the last frame. Used for HTTP.
    pub fn into_parts(self) -> (S, Vec<u8>) {
        (self.stream, self.ahead.into())
    }

    /// The body of the frame whose length `length()` gave, if it came with the frame before.
    pub fn whole(&mut self, length: usize) -> Option<Bytes> {
        let prefixed = length + 4;
        (self.ahead.len() >= prefixed).then(|| self.ahead.split_to(prefixed).freeze().slice(4..))
    }

    /// Starts a frame whose length `length()` gave and that is not `whole`. Returns its lease if it gets one
    /// in advance.
    pub fn begin(&mut self, length: usize, class: Class) -> Option<Lease> {
        let in_advance = class == Class::Proven && length > UNPOOLED_BYTES && length <= ORDINARY_BYTES_MAX;
        let lease = in_advance.then(|| self.memory.ordinary.try_take(rounded(length))).flatten();
        // The frame gets a buffer of its own, so that it does not keep its successors allocated.
        let bytes = if lease.is_some() { rounded(length) } else { length.min(UNPOOLED_BYTES) };
        self.frame = self.memory.buffer(bytes);
        self.frame.put_slice(&self.ahead[4..]);
        self.ahead = BytesMut::new();
        lease
    }

    /// Whether the frame has used up what it may hold without a lease.
    pub fn needs_lease(&self) -> bool {
        self.frame.len() >= UNPOOLED_BYTES
    }

    /// Waits for the frame's lease.
    pub async fn lease(&mut self, length: usize, class: Class, now: Instant) -> Lease {
        let mut ticket = class.ticket(now);
        ticket.delay += DELAY_PER_MIB * (length.saturating_sub(ORDINARY_BYTES_MAX) >> 20) as u32;
        let lease = self.memory.pool(length).take(rounded(length), ticket).await;
        let mut frame = self.memory.buffer(rounded(length.min(ORDINARY_BYTES_MAX)));
        frame.put_slice(&self.frame);
        self.frame = frame;
        lease
    }

    /// Reads more of the frame, and returns the number of bytes. The caller has the lease, if the frame
    /// `needs_lease`. Safe to drop and call again.
    pub async fn read(&mut self, length: usize) -> Result<usize, FrameError> {
        let have = self.frame.len();
        if have == self.frame.capacity() {
            self.frame.reserve_exact(have.min(length - have));
        }
        match self.stream.read_buf(&mut (&mut self.frame).limit(length - have)).await {
            Ok(0) => Err(FrameError::Broken(io::ErrorKind::UnexpectedEof.into())),
            Ok(bytes) => Ok(bytes),
            Err(error) => Err(FrameError::Broken(error)),
        }
    }

    /// The frame's body, once all of it has arrived.
    pub fn finish(&mut self, length: usize) -> Option<Bytes> {
        (self.frame.len() == length).then(|| self.memory.share(std::mem::take(&mut self.frame)))
    }
}

#[cfg(test)]
#[path = "frame_reader_test.rs"]
mod tests;
