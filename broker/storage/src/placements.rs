//! The log directory of each of this broker's replicas.
//!
//! `Shards::shard_of` reads this table for every partition of a request.

use model::PartitionKey;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use sync::{Locked, Snapshot};

/// Each replica's directory, by its position in `log.dirs`. A replica that may be in an offline directory
/// has no entry. Size limit: the broker's replicas.
pub type PlacementTable = BTreeMap<PartitionKey, usize>;

/// The shared table. A broker with one directory has none. Cheap to clone.
#[derive(Clone, Default)]
pub struct Placements(Option<Arc<Shared>>);

struct Shared {
    table: Snapshot<PlacementTable>,
    /// Orders the updates of the metadata publisher and of the moves.
    writer: Locked<()>,
}

/// The placements at one time.
#[derive(Clone, Default)]
pub struct Placed(Option<Arc<PlacementTable>>);

/// Tells one state of the placements from another, and keeps no table in memory.
#[derive(Default)]
pub struct PlacementVersion(Weak<PlacementTable>);

impl PartialEq for PlacementVersion {
    fn eq(&self, other: &PlacementVersion) -> bool {
        self.0.ptr_eq(&other.0)
    }
}

impl Placed {
    pub fn dir_of(&self, key: PartitionKey) -> Option<usize> {
        self.0.as_ref().map_or(Some(0), |table| table.get(&key).copied())
    }

    /// The replicas in each of `dirs` directories. All are 0 with one directory.
    pub fn counts(&self, dirs: usize) -> Vec<usize> {
        let mut counts = vec![0; dirs];
        self.0.iter().flat_map(|table| table.values()).for_each(|dir| counts[*dir] += 1);
        counts
    }

    /// The replicas with an entry.
    pub fn keys(&self) -> impl Iterator<Item = PartitionKey> {
        self.0.iter().flat_map(|table| table.keys().copied())
    }
}

impl Placements {
    /// The empty table of a broker with `dirs` directories.
    pub fn new(dirs: usize) -> Placements {
        let shared = || Arc::new(Shared { table: Snapshot::default(), writer: Locked::new(()) });
        Placements((dirs > 1).then(shared))
    }

    pub fn load(&self) -> Placed {
        Placed(self.0.as_ref().map(|shared| shared.table.load()))
    }

    pub fn dir_of(&self, key: PartitionKey) -> Option<usize> {
        self.load().dir_of(key)
    }

    pub fn version(&self) -> PlacementVersion {
        PlacementVersion(self.load().0.as_ref().map(Arc::downgrade).unwrap_or_default())
    }

    /// Publishes a changed copy of the table.
    pub fn update(&self, change: impl FnOnce(&mut PlacementTable)) {
        let Some(shared) = &self.0 else { return };
        shared.writer.with(|()| {
            let mut table = PlacementTable::clone(&shared.table.load());
            change(&mut table);
            shared.table.publish(table);
        });
    }
}
