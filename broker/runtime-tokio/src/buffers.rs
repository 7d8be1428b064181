//! A small pool of buffers for large reads.
//!
//! Allocating a megabyte costs more than reading into it: the allocator maps it, the kernel zeroes each page,
//! and the caches are cold. With the pool, a consumer that reads through a segment reuses the same few
//! buffers.

use bytes::Bytes;
use std::sync::{Arc, Mutex};

/// Minimum size of a pooled buffer, in bytes. The allocator serves smaller sizes cheaply.
pub(crate) const POOLED_BYTES_MIN: usize = 64 << 10;
/// Maximum size of a pooled buffer, in bytes. Larger reads are rare.
const POOLED_BYTES_MAX: usize = 4 << 20;
/// Maximum number of idle buffers.
const IDLE_MAX: usize = 4;

/// A buffer pool. All clones share the same buffers.
#[derive(Clone, Debug, Default)]
pub(crate) struct BufferPool {
    /// The idle buffers. Invariant: at most `IDLE_MAX`, all fully initialized.
    free: Arc<Mutex<Vec<Vec<u8>>>>,
}

/// A buffer that returns to the pool when it is dropped.
pub(crate) struct PooledBuffer {
    bytes: Vec<u8>,
    /// Length of the part of `bytes` that is in use.
    used: usize,
    pool: BufferPool,
}

impl BufferPool {
    /// Takes a buffer of `len` bytes with unspecified content.
    pub(crate) fn take(&self, len: usize) -> PooledBuffer {
        let mut bytes = Vec::new();
        if (POOLED_BYTES_MIN..=POOLED_BYTES_MAX).contains(&len) {
            let mut free = self.free.lock().expect("the lock is not poisoned");
            bytes = free.pop().unwrap_or_default();
        }
        if bytes.len() < len {
            // The buffer is too short. Allocate instead of growing it, so that the kernel does the zeroing.
            bytes = vec![0; len];
        }
        PooledBuffer { bytes, used: len, pool: self.clone() }
    }
}

impl PooledBuffer {
    /// The whole buffer.
    pub(crate) fn as_mut(&mut self) -> &mut [u8] {
        &mut self.bytes[..self.used]
    }

    /// Converts the first `used` bytes to `Bytes`. The buffer returns to the pool when the last reference is
    /// dropped.
    pub(crate) fn freeze(mut self, used: usize) -> Bytes {
        assert!(used <= self.used, "{used} bytes of a buffer of {}", self.used);
        self.used = used;
        Bytes::from_owner(self)
    }
}

impl AsRef<[u8]> for PooledBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes[..self.used]
    }
}

impl Drop for PooledBuffer {
    fn drop(&mut self) {
        if !(POOLED_BYTES_MIN..=POOLED_BYTES_MAX).contains(&self.bytes.len()) {
            return;
        }
        let mut free = self.pool.free.lock().expect("the lock is not poisoned");
        if free.len() < IDLE_MAX {
            free.push(std::mem::take(&mut self.bytes));
        }
    }
}

#[cfg(test)]
#[path = "buffers_test.rs"]
mod tests;
