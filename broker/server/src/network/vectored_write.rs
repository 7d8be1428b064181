//! The unwritten part of a response: a list of buffers and file ranges, written in as few system calls as the
//! socket allows.

use bytes::{Buf, Bytes};
use runtime::Stream;
use shard::file_records::FileRecords;
use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::pin::Pin;
use tokio::io::{AsyncWrite, AsyncWriteExt};

/// Buffers handed to one system call; Linux takes 1,024 at most.
const SLICES_MAX: usize = 64;

/// The unwritten buffers of a response. Each is dropped as soon as it is written.
pub struct Unwritten {
    /// An empty part stands for the next of `files`.
    parts: VecDeque<Bytes>,
    files: VecDeque<FileRecords>,
    bytes: usize,
    /// Whether the writer has been flushed after the last byte. TLS buffers what it has encrypted.
    is_flushed: bool,
}

impl Unwritten {
    /// Starts with the whole response. If there are `files`, each has an empty part as its place.
    pub fn new(mut parts: Vec<Bytes>, files: Vec<FileRecords>) -> Unwritten {
        parts.retain(|part| !part.is_empty() || !files.is_empty());
        assert_eq!(parts.iter().filter(|part| part.is_empty()).count(), files.len());
        let bytes = parts.iter().map(Bytes::len).chain(files.iter().map(|file| file.range.remaining())).sum();
        Unwritten { parts: parts.into(), files: files.into(), bytes, is_flushed: false }
    }

    /// Bytes left to write.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether the socket has taken the whole response.
    pub fn is_sent(&self) -> bool {
        self.is_flushed
    }

    /// Copies the rest into buffers of its own. A part may be a slice of a much larger buffer, such as a
    /// produce request in the tail cache or a read from a segment, and would keep all of that allocated.
    pub fn detach(&mut self) {
        let runs = self.parts.make_contiguous().chunk_by(|first, next| !first.is_empty() && !next.is_empty());
        self.parts = runs.map(|run| Bytes::from(run.concat())).collect();
    }

    /// Writes once, and returns the number of bytes written. Safe to drop and call again.
    pub async fn write<S: Stream>(&mut self, writer: &mut S::Writer) -> io::Result<usize> {
        if self.bytes == 0 {
            writer.flush().await?;
            self.is_flushed = true;
            return Ok(0);
        }
        let Some(file) = self.files.front_mut().filter(|_| self.parts[0].is_empty()) else {
            return self.write_buffers(writer).await;
        };
        // Boxed, to keep every connection's task small.
        let written = Box::pin(S::send_range(writer, &file.range)).await?;
        // A follower's response has further bytes after its records, and the follower drops it without them.
        if written == 0 || file.may_have_changed() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        self.bytes -= written;
        file.range.advance(written);
        if file.range.remaining() == 0 {
            self.files.pop_front();
            self.parts.pop_front();
        }
        Ok(written)
    }

    /// As [`Unwritten::write`], for the buffers before the next file range.
    async fn write_buffers<W: AsyncWrite + Unpin>(&mut self, writer: &mut W) -> io::Result<usize> {
        let written = std::future::poll_fn(|cx| {
            // Not held across the await: that would add a kilobyte to every connection's task.
            let mut slices = [IoSlice::new(&[]); SLICES_MAX];
            let buffers = self.parts.iter().take_while(|part| !part.is_empty());
            let count =
                slices.iter_mut().zip(buffers).map(|(slice, part)| *slice = IoSlice::new(part)).count();
            Pin::new(&mut *writer).poll_write_vectored(cx, &slices[..count])
        })
        .await?;
        if written == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        self.bytes -= written;
        let mut left = written;
        while let Some(first) = self.parts.front_mut().filter(|_| left > 0) {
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
