//! Bounds the memory and the threads that decompressing batches takes on behalf of requests.
//!
//! A batch's decompressed size is unknown until it is read. Work therefore starts in the smallest size class,
//! and starts again in the next class if it exceeds that one's limits. Each class has its own slots, so
//! ordinary batches never wait behind huge ones.

use records::batch::DECOMPRESSED_BYTES_MAX;
use records::compression::DecodeLimits;
use tokio::sync::{Semaphore, SemaphorePermit};

/// A range of decompressed sizes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SizeClass {
    /// Up to 4 MiB. Validation takes no slot: it does not yield, so at most one such decoder per thread
    /// exists.
    Small,
    /// Up to 32 MiB.
    Medium,
    /// Up to the largest batch that a leader accepts.
    Large,
}

impl SizeClass {
    /// In the order in which they are tried.
    pub const ALL: [SizeClass; 3] = [SizeClass::Small, SizeClass::Medium, SizeClass::Large];

    /// The limits for one decoder of this class.
    pub fn limits(self) -> DecodeLimits {
        DecodeLimits::up_to(self.bytes_max())
    }

    /// The most decompressed bytes of a batch in this class.
    pub fn bytes_max(self) -> usize {
        match self {
            SizeClass::Small => 4 << 20,
            SizeClass::Medium => 32 << 20,
            SizeClass::Large => DECOMPRESSED_BYTES_MAX,
        }
    }

    fn slots(self) -> usize {
        match self {
            SizeClass::Small | SizeClass::Medium => 4,
            SizeClass::Large => 1,
        }
    }
}

/// The slots of all size classes. A slot covers one decoder and, for a rewrite, one encoder and its output.
pub struct DecompressionPool([Semaphore; 3]);

impl Default for DecompressionPool {
    fn default() -> DecompressionPool {
        DecompressionPool(SizeClass::ALL.map(|class| Semaphore::new(class.slots())))
    }
}

impl DecompressionPool {
    /// Waits for a slot, in arrival order. The caller must not hold another one.
    pub async fn slot(&self, class: SizeClass) -> SemaphorePermit<'_> {
        self.0[class as usize].acquire().await.expect("the pool is never closed")
    }
}
