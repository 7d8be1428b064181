//! The memory of a fetch response. It is leased before records are read from disk, and the fetch holds no
//! records while it waits for the lease. Also the memory of a fetch session.

use super::slots::{CountedRead, FetchSlot, query_shards};
use crate::context::Context;
use crate::support::client_pools::{ReadHistory, UNPOOLED_BYTES};
use protocol::ErrorCode;
use shard::messages::fetch::{PartitionRead, Records};
use shard::watchers::Watcher;
use sync::{Lease, Pool};
use tokio::sync::OwnedSemaphorePermit;

/// Estimated bytes of one partition in a fetch session, beside its topic's name.
pub(super) const SESSION_PARTITION_BYTES: usize = 256;

/// What a response may carry.
pub(super) struct Allowance {
    /// Bytes of records at most, unless the first batch is longer.
    pub bytes_max: usize,
    /// Their memory. None for up to [`UNPOOLED_BYTES`].
    pub lease: Option<Lease>,
}

impl Allowance {
    /// Extends the lease to `bytes` without waiting, and returns whether that succeeded. The length of a
    /// first batch on disk is known only after it has been read.
    pub(super) fn stretch(&mut self, pool: &Pool, bytes: usize) -> bool {
        match &mut self.lease {
            _ if bytes <= UNPOOLED_BYTES => true,
            Some(lease) => bytes <= lease.bytes() || lease.try_grow(bytes),
            None => {
                self.lease = pool.try_take(bytes);
                self.lease.is_some()
            }
        }
    }
}

/// What decides the size of a response's lease.
pub(super) struct Sizing<'a> {
    pub pool: &'a Pool,
    pub history: ReadHistory,
    /// The limit of the request, the broker and the quota.
    pub bytes_max: usize,
    /// The length of the first batch, if an earlier attempt found no memory for it.
    pub first_batch: usize,
}

impl Sizing<'_> {
    /// Queries the shards for records beyond `counted`, and leases memory for them. The shards register the
    /// `watchers`, each for its slot.
    pub(super) async fn query_and_lease(
        &self,
        context: &Context,
        slots: &[FetchSlot],
        counted: &[CountedRead],
        watchers: Vec<(usize, Watcher)>,
    ) -> (Vec<Result<PartitionRead, ErrorCode>>, Allowance) {
        let bytes_max = self.bytes_max.min(self.history.response_bytes_max(&self.pool.usage()));
        let found = query_shards(context, slots, counted, watchers, bytes_max).await;
        let needed = estimate(&found, bytes_max).max(self.first_batch);
        let mut allowance = Allowance { bytes_max, lease: None };
        if allowance.stretch(self.pool, needed) {
            return (found, allowance);
        }
        drop(found);
        let lease = self.pool.take(needed, self.history.class.ticket(context.now())).await;
        let bytes_max = bytes_max.min(needed);
        (
            query_shards(context, slots, counted, Vec::new(), bytes_max).await,
            Allowance { bytes_max, lease: Some(lease) },
        )
    }
}

/// Bytes that a response takes of `found`. Each shard applies the limit separately; the response applies it
/// to all of them, except to its first batch.
fn estimate(found: &[Result<PartitionRead, ErrorCode>], bytes_max: usize) -> usize {
    let sizes = found.iter().flatten().map(|found| match found.records {
        Records::Disk { bytes_max, .. } | Records::Remote { bytes_max, .. } => bytes_max,
        ref records => records.extent().map_or(0, |(bytes, _)| bytes),
    });
    let (sum, longest) =
        sizes.fold((0, 0), |(sum, longest), bytes| (bytes.saturating_add(sum), bytes.max(longest)));
    sum.min(bytes_max.max(longest))
}

/// A session's part of the shared limits.
#[derive(Default)]
pub(super) struct Reserved {
    /// One of `max.incremental.fetch.session.cache.slots`. Followers need none.
    pub slot: Option<OwnedSemaphorePermit>,
    /// Its memory. None for up to [`UNPOOLED_BYTES`].
    lease: Option<Lease>,
}

impl Reserved {
    /// Reserves memory for a session without waiting, and returns whether that succeeded. `name_bytes` is the
    /// total length of its partitions' topic names.
    pub(super) fn fit(&mut self, pool: &Pool, partitions: usize, name_bytes: usize) -> bool {
        let bytes = partitions * SESSION_PARTITION_BYTES + name_bytes;
        match &mut self.lease {
            _ if bytes <= UNPOOLED_BYTES => self.lease = None,
            Some(lease) if bytes < lease.bytes() => lease.resize(bytes),
            Some(lease) => return lease.try_grow(bytes),
            None => {
                self.lease = pool.try_take(bytes);
                return self.lease.is_some();
            }
        }
        true
    }
}
