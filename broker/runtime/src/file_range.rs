//! Bytes of a file that a stream can send without reading them into memory.

use std::any::Any;
use std::sync::Arc;

/// The result of [`File::cached_range`](crate::File::cached_range), for
/// [`Stream::send_range`](crate::Stream::send_range) of the same runtime. It keeps the file open.
#[derive(Clone, Debug)]
pub struct FileRange {
    source: Arc<dyn Any + Send + Sync>,
    offset: u64,
    remaining: usize,
}

impl FileRange {
    /// Creates a range of `len` bytes from `offset` of a `source` that only the runtime understands.
    pub fn new(source: Arc<dyn Any + Send + Sync>, offset: u64, len: usize) -> FileRange {
        FileRange { source, offset, remaining: len }
    }

    /// The source. Panics if the range is from another runtime.
    pub fn source<T: Any>(&self) -> &T {
        self.source.downcast_ref().expect("a range is sent by the runtime that created it")
    }

    /// The position of the first remaining byte in the source.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// The number of remaining bytes.
    pub fn remaining(&self) -> usize {
        self.remaining
    }

    /// Removes the first `bytes`, after they have been sent.
    pub fn advance(&mut self, bytes: usize) {
        self.remaining -= bytes;
        self.offset += bytes as u64;
    }
}
