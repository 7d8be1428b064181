//! The unwritten part of a response: a list of buffers, written in as few system calls as the socket allows.

use bytes::{Buf, Bytes};
use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::pin::Pin;
use tokio::io::AsyncWrite;

/// Buffers handed to one system call; Linux takes 1,024 at most.
const SLICES_MAX: usize = 64;

/// The unwritten buffers of a response. Each is dropped as soon as it is written.
pub struct Unwritten {
    parts: VecDeque<Bytes>,
    bytes: usize,
}

impl Unwritten {
    /// Starts with the whole response.
    pub fn new(mut parts: Vec<Bytes>) -> Unwritten {
        parts.retain(|part| !part.is_empty());
        Unwritten { bytes: parts.iter().map(Bytes::len).sum(), parts: parts.into() }
    }

    /// Bytes left to write.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Copies the rest into a buffer of its own. A part may be a slice of a much larger buffer, such as a
    /// produce request in the tail cache or a read from a segment, and would keep all of that allocated.
    pub fn detach(&mut self) {
        let rest = Bytes::from(self.parts.make_contiguous().concat());
        self.parts = VecDeque::from([rest]);
    }

    /// Writes once, and returns the number of bytes written. Safe to drop and call again.
    pub async fn write<W: AsyncWrite + Unpin>(&mut self, writer: &mut W) -> io::Result<usize> {
        let written = std::future::poll_fn(|cx| {
            // Not held across the await: that would add a kilobyte to every connection's task.
            let mut slices = [IoSlice::new(&[]); SLICES_MAX];
            for (slice, part) in slices.iter_mut().zip(&self.parts) {
                *slice = IoSlice::new(part);
            }
            Pin::new(&mut *writer).poll_write_vectored(cx, &slices[..self.parts.len().min(SLICES_MAX)])
        })
        .await?;
        if written == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        self.bytes -= written;
        let mut left = written;
        while let Some(first) = self.parts.front_mut() {
            if left < first.len() {
                first.advance(left);
                break;
            }
            left -= first.len();
            self.parts.pop_front();
        }
        Ok(written)
    }
}

#[cfg(test)]
#[path = "vectored_write_test.rs"]
mod tests;
