//! What a broker knows about its object store, and its reads from there. `remote_log_manager` opens the
//! store, fills the catalog, and copies and deletes segments.

mod aborts;
mod catalog;
mod pace;
mod reads;

pub(crate) use catalog::{Catalog, Decoded, METADATA_TOPIC};
pub(crate) use pace::Pace;

use model::config::StoreSettings;
use model::{Instant, PartitionKey};
use remote::RemoteStore;
use runtime::Runtime;
use shard::remote_reads::{MovedFetch, RemoteStats, ReplicaView};
use std::collections::{BTreeMap, BTreeSet};
use sync::Locked;
use tiering::{LocalLog, Tiers};
use tokio::sync::{Notify, SetOnce};

/// The state that the reads share with the manager.
pub struct RemoteTier<R: Runtime> {
    rt: R,
    pub(crate) settings: StoreSettings,
    /// Set once the store is reachable, and known to belong to this cluster.
    pub(crate) store: SetOnce<RemoteStore<R>>,
    pub(crate) catalog: Locked<Catalog>,
    /// Notified when the catalog has loaded a partition of its topic.
    pub(crate) loaded: Notify,
    /// The partitions whose readers wait for that. Size limit: this broker's replicas.
    pub(crate) awaited: Locked<BTreeSet<PartitionKey>>,
    /// Notified when a reader has added one.
    pub(crate) is_awaited: Notify,
    /// Where the `read_committed` readers continue. Size limit: this broker's tiered replicas.
    pub(crate) abort_searches: Locked<BTreeMap<PartitionKey, Vec<aborts::Search>>>,
    /// Size limit: the partitions that this broker follows.
    pub(crate) moved: Locked<BTreeMap<PartitionKey, MovedFetch>>,
    pub(crate) fetch_pace: Pace,
    pub(crate) stats: RemoteStats,
    /// The earliest time for a partition's next message about a failed read. Size limit: the partitions that
    /// have had one lately.
    next_warnings: Locked<BTreeMap<PartitionKey, Instant>>,
}

impl<R: Runtime> RemoteTier<R> {
    pub fn new(rt: R, settings: StoreSettings) -> RemoteTier<R> {
        RemoteTier {
            rt,
            settings,
            store: SetOnce::new(),
            catalog: Locked::new(Catalog::default()),
            loaded: Notify::new(),
            awaited: Locked::new(BTreeSet::new()),
            is_awaited: Notify::new(),
            abort_searches: Locked::new(BTreeMap::new()),
            moved: Locked::new(BTreeMap::new()),
            fetch_pace: Pace::default(),
            stats: RemoteStats::default(),
            next_warnings: Locked::new(BTreeMap::new()),
        }
    }

    /// Looks at both tiers of a replica, as far as the catalog knows them.
    pub(crate) fn with_tiers<T>(&self, log: &ReplicaView, look: impl FnOnce(Tiers<'_>) -> T) -> T {
        let ReplicaView { ref partition, start, local_start, end, ref epochs } = *log;
        let local = LocalLog { start, local_start, end, epochs };
        self.catalog.with(|catalog| look(Tiers { remote: catalog.logs.of(partition.key), local }))
    }
}
