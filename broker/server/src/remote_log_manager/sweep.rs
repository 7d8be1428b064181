//! Deletes the objects of deleted segments. A put that arrives late leaves one.
//!
//! Objects of which the metadata topic has no record are left to `rebuild`. That topic may have lost records,
//! or the cluster may run from an older copy of its data directories.
//!
//! The leader lists a partition's objects every 120 intervals. Before it deletes an unknown one, it appends a
//! record to the metadata topic and reads it back, which shows it every earlier copy. It then reads that
//! partition of the topic again, and deletes the object if a record has finished its segment's deletion. It
//! deletes none while the log has a gap, which it reports as a failure.

use super::{JobError, Manager};
use model::{Offset, PartitionKey, Uuid};
use runtime::Runtime;
use runtime::store::ObjectKey;
use std::collections::{BTreeMap, BTreeSet};
use tiering::{SegmentState, TopicPartition, segment_start_of};
use tracing::{error, info};

/// The unknown segments of a partition that one search names in the log, each by one of its objects.
const NAMED_MAX: usize = 100;

/// The objects of a partition that belong to none of its finished copies.
#[derive(Default)]
pub(super) struct Strays {
    /// Those of each segment that no record has started, by its start offset and ID.
    pub(super) unknown: BTreeMap<(Offset, Uuid), Vec<ObjectKey>>,
    /// The same for the copies that a record has started, and none has finished.
    pub(super) unfinished: BTreeMap<(Offset, Uuid), Vec<ObjectKey>>,
    /// Their segments are deleted.
    pub(super) deleted: Vec<ObjectKey>,
}

impl<R: Runtime> Manager<R> {
    /// The segments that the catalog has, in any state.
    pub(super) async fn segment_ids(&self, key: PartitionKey) -> BTreeSet<Uuid> {
        let all = self.tier.catalog.with(|it| Vec::from_iter(it.logs.of(key).iter().map(|it| it.id)));
        self.rt.compute(|| BTreeSet::from_iter(all)).await
    }

    /// Sweeps a partition that is no longer tiered.
    pub(super) async fn sweep(&self, partition: &TopicPartition) -> Result<(), JobError> {
        if self.config(partition.key).is_none() {
            self.owned_store()?.discard_uploads(partition).await?;
        }
        self.delete_strays(self.strays(partition).await?).await
    }

    /// Deletes those of deleted segments, and reports the others.
    pub(super) async fn delete_strays(
        &self,
        Strays { unknown, deleted, .. }: Strays,
    ) -> Result<(), JobError> {
        for object in unknown.values().filter_map(|objects| objects.first()).take(NAMED_MAX) {
            error!(%object, segments = unknown.len(), "keeping objects that belong to no log of this cluster; after a restore they may have the only copy of later records");
        }
        let mut result = Ok(());
        for object in deleted {
            match self.delete_stray(object).await {
                Err(error) if error.is_refusal() => result = Err(error),
                other => other?,
            }
        }
        result
    }

    async fn delete_stray(&self, object: ObjectKey) -> Result<(), JobError> {
        self.owned_store()?.delete_unreferenced(&object).await?;
        info!(%object, "deleted an object that no remote segment refers to");
        Ok(())
    }

    pub(super) async fn strays(&self, partition: &TopicPartition) -> Result<Strays, JobError> {
        let (key, mut known) = (partition.key, self.segment_ids(partition.key).await);
        let started = self.tier.catalog.with(|catalog| {
            let started = catalog.logs.of(key).iter().filter(|it| it.state == SegmentState::CopyStarted);
            BTreeSet::from_iter(started.map(|it| it.id))
        });
        started.iter().for_each(|id| _ = known.remove(id));
        let mut found = self.store()?.unreferenced(partition, &known).await?;
        let unfinished = by_segment(found.extract_if(.., |(id, _)| started.contains(id)));
        if found.is_empty() {
            return Ok(Strays { unfinished, ..Strays::default() });
        }
        // An object is written only after its segment's record is committed.
        self.barrier(partition).await?;
        let known = self.segment_ids(key).await;
        found.retain(|(id, _)| !known.contains(id));
        let ids = found.iter().map(|(id, _)| *id).collect();
        let (never_started, deleted) = self.never_started_and_deleted(key, ids).await?;
        let unknown = by_segment(found.extract_if(.., |(id, _)| never_started.contains(id)));
        let deleted = found.into_iter().filter_map(|(id, object)| deleted.contains(&id).then_some(object));
        Ok(Strays { unknown, unfinished, deleted: deleted.collect() })
    }
}

fn by_segment(objects: impl Iterator<Item = (Uuid, ObjectKey)>) -> BTreeMap<(Offset, Uuid), Vec<ObjectKey>> {
    let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (id, object) in objects {
        if let Some(start) = segment_start_of(object.as_str()) {
            all.entry((start, id)).or_default().push(object);
        }
    }
    all
}
