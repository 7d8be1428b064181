//! Memory for request frames that are still arriving, and the buffers that connections reuse for them.

use crate::support::client_pools::{ORDINARY_BYTES_MAX, UNPOOLED_BYTES};
use bytes::Bytes;
use std::sync::Arc;
use sync::{Pool, Spares};

/// Frames of at least this length reuse buffers. Buffer sizes are rounded up to multiples of
/// [`UNPOOLED_BYTES`] so that they fit other frames, which adds at most 25%.
const REUSE_FROM_BYTES: usize = 4 * UNPOOLED_BYTES;

/// Maximum unused buffers kept for reuse.
const SPARES_MAX: usize = 4;

/// Memory for the frames that are still arriving, of all connections together.
#[derive(Clone)]
pub struct FrameMemory {
    pub ordinary: Pool,
    large: Pool,
    /// Empty buffers of large frames.
    spares: Arc<Spares<Vec<u8>>>,
}

impl FrameMemory {
    /// Frames of up to [`ORDINARY_BYTES_MAX`] lease from `ordinary`, and longer ones from `large`.
    pub fn new(ordinary: Pool, large: Pool) -> FrameMemory {
        FrameMemory { ordinary, large, spares: Arc::new(Spares::new(SPARES_MAX)) }
    }

    pub fn pool(&self, length: usize) -> &Pool {
        if length <= ORDINARY_BYTES_MAX { &self.ordinary } else { &self.large }
    }

    /// Returns an empty buffer with a capacity of `bytes`.
    pub fn buffer(&self, bytes: usize) -> Vec<u8> {
        let spare = match bytes {
            REUSE_FROM_BYTES.. => self.spares.take(|spare| spare.capacity() == bytes),
            _ => None,
        };
        spare.unwrap_or_else(|| Vec::with_capacity(bytes))
    }

    /// Wraps a complete frame. If its buffer has a reusable size, it returns to the spares when the last
    /// reference is dropped.
    pub fn share(&self, frame: Vec<u8>) -> Bytes {
        let bytes = frame.capacity();
        if !(REUSE_FROM_BYTES..=ORDINARY_BYTES_MAX).contains(&bytes) || rounded(bytes) != bytes {
            return Bytes::from(frame);
        }
        Bytes::from_owner(RecycledFrame { frame, spares: self.spares.clone() })
    }
}

/// The buffer size for a frame of `bytes`.
pub(crate) fn rounded(bytes: usize) -> usize {
    if bytes < REUSE_FROM_BYTES { bytes } else { bytes.next_multiple_of(UNPOOLED_BYTES) }
}

/// A frame whose buffer returns to the spares on drop.
struct RecycledFrame {
    frame: Vec<u8>,
    spares: Arc<Spares<Vec<u8>>>,
}

impl AsRef<[u8]> for RecycledFrame {
    fn as_ref(&self) -> &[u8] {
        &self.frame
    }
}

impl Drop for RecycledFrame {
    fn drop(&mut self) {
        let mut buffer = std::mem::take(&mut self.frame);
        buffer.clear();
        self.spares.leave(buffer);
    }
}
