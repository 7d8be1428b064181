//! Memory for requests while they are decoded and take effect, over all connections. Requests of one kind get
//! it in the order of their arrival. A request that needs long to decompress its batches moves to a pool of
//! its own, so that it does not delay the others. Memory whose release depends on a client is in
//! `client_pools`.
//!
//! It is counted in KiB, because a semaphore counts in 32 bits.

use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// What requests may hold together when `queued.max.request.bytes` sets no limit.
pub const REQUEST_BYTES_MAX: u64 = 128 * 1024 * 1024;

/// The kind of a request. Each kind has its own pool, so it never waits for another kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// Requests that keep the metadata quorum running: Raft requests and broker heartbeats.
    Quorum,
    /// Requests that may wait for the quorum to commit.
    MetadataChange,
    /// All other requests.
    Data,
}

/// Memory for request frames and their decoded form, from the arrival of the last byte until the request has
/// been applied.
pub struct RequestMemory {
    quorum: Pool,
    changes: Pool,
    data: Pool,
    slow: Pool,
}

/// The memory of one request, released on drop.
#[derive(Default)]
pub struct Reservation {
    permit: Option<OwnedSemaphorePermit>,
    bytes: usize,
    is_slow: bool,
}

impl RequestMemory {
    /// Creates the pools for a limit of `bytes`.
    pub fn new(bytes: u64) -> RequestMemory {
        let kib = u32::try_from(bytes / 1024).unwrap_or(u32::MAX);
        let few = kib / 8;
        let slow = Pool::new(kib.saturating_mul(2));
        RequestMemory {
            slow,
            quorum: Pool::new(few),
            changes: Pool::new(few),
            data: Pool::new(kib - 2 * few),
        }
    }

    /// Waits until a request of `bytes` may be processed. A request that is larger than its pool is processed
    /// alone.
    pub async fn take(&self, kind: RequestKind, bytes: usize) -> Reservation {
        let pool = match kind {
            RequestKind::Quorum => &self.quorum,
            RequestKind::MetadataChange => &self.changes,
            RequestKind::Data => &self.data,
        };
        let permit = pool.kib.clone().acquire_many_owned(pool.share(bytes)).await;
        Reservation { permit: Some(permit.expect("the semaphore is never closed")), bytes, is_slow: false }
    }

    /// Moves a reservation to the pool for slow requests. Returns false, without waiting, if that pool is
    /// full.
    pub fn move_to_slow(&self, reservation: &mut Reservation) -> bool {
        if !reservation.is_slow
            && let Ok(permit) =
                self.slow.kib.clone().try_acquire_many_owned(self.slow.share(reservation.bytes))
        {
            drop(reservation.permit.replace(permit));
            reservation.is_slow = true;
        }
        reservation.is_slow
    }
}

struct Pool {
    kib: Arc<Semaphore>,
    max: u32,
}

impl Pool {
    fn new(kib: u32) -> Pool {
        let max = kib.clamp(1, u32::MAX >> 3);
        Pool { kib: Arc::new(Semaphore::new(max as usize)), max }
    }

    fn share(&self, bytes: usize) -> u32 {
        u32::try_from(bytes.div_ceil(1024)).unwrap_or(u32::MAX).min(self.max)
    }
}

#[cfg(test)]
#[path = "request_memory_test.rs"]
mod tests;
