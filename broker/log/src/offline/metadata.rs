//! The metadata log: its snapshots, the rule that it has no gaps, and the replicas that it lists.

use super::check::{Checker, Plan, Rewrite};
use super::data_dir::DataDir;
use super::files::FileKind;
use super::finding::{Finding, Severity};
use super::walk::{Batch, Item, Walk};
use crate::PartitionName;
use crate::names::{self, FileName, segment_file};
use model::{BrokerId, Offset, PartitionIndex, TopicId, Uuid};
use records::control::ControlRecord;
use records::metadata::MetadataRecord;
use records::snapshot::Reader;
use runtime::{Disk, DiskError, DiskErrorKind};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The topic of the metadata log.
pub const METADATA_TOPIC: &str = "__cluster_metadata";

/// Verifies a snapshot of the metadata, and returns its first defect.
pub(super) async fn check_snapshot<D: Disk>(disk: &D, path: &Path) -> Result<Option<Finding>, DiskError> {
    let (mut walk, mut reader) = (Walk::open(disk, path).await?, Reader::new());
    while let Some(item) = walk.next().await? {
        let (bytes, why) = match item {
            Item::Corrupt(range) => (range.bytes, Some(range.cause)),
            Item::Batch(Batch { position, bytes, flaw, .. }) => {
                let why = flaw.or_else(|| reader.read(&bytes).err().map(|error| error.to_string()));
                (position..position + bytes.len() as u64, why)
            }
        };
        if let Some(why) = why {
            return Ok(Some(Finding::corrupt(path, why).at(bytes)));
        }
    }
    Ok(reader.finish().err().map(|error| Finding::corrupt(path, error.to_string())))
}

/// The end offset of the snapshot with this file name.
fn snapshot_end(name: &str) -> Option<Offset> {
    Some(names::snapshot_id(name.strip_suffix(".checkpoint")?)?.end)
}

impl<D: Disk> Checker<'_, D> {
    /// Verifies the snapshots, and changes the plan so that the log continues the latest intact one without
    /// a gap. Later records may depend on any earlier one, so none is kept after a gap.
    pub(super) async fn check_metadata(&mut self) -> Result<(), DiskError> {
        let (dir, mut covered, mut lacks_voters) = (self.check.dir.clone(), Offset::ZERO, false);
        for entry in &self.listing {
            let Some(end) = snapshot_end(&entry.name) else { continue };
            match check_snapshot(&self.data.disk, &dir.join(&entry.name)).await? {
                None => covered = end,
                Some(finding) => {
                    lacks_voters |= end == Offset::ZERO;
                    self.check.plan.set_aside.push(finding.path.clone());
                    self.check.findings.push(finding);
                }
            }
        }
        if self.check.start > covered || (lacks_voters && covered == Offset::ZERO) {
            let message = "no intact snapshot has the metadata before the start of the log";
            self.check.findings.push(Finding::corrupt(&dir, message).losing(covered, Some(self.check.start)));
            self.check.refusal =
                Some(format!("{message}; restore the node from a backup, or replace its disk"));
        }
        let plan = &mut self.check.plan;
        let gap = plan.lost.iter().find(|lost| lost.end > covered).map(|lost| lost.start);
        if plan.lost.iter().any(|lost| lost.start < covered) {
            // A follower must not fetch the empty batches, so it gets the snapshot instead.
            plan.log_start = Some(covered.min(gap.unwrap_or(covered)));
        }
        if let Some(gap) = gap {
            cut(plan, &dir, &self.bases, gap);
            self.check.truncated_at = Some(gap.max(covered));
            if gap.max(covered) == Offset::ZERO {
                let message = "no metadata would remain; restore the node from a backup, or replace its disk";
                self.check.refusal = Some(message.to_owned());
            }
            self.check.end = gap;
        }
        Ok(())
    }
}

/// Changes `plan` so that the log ends at `end`.
fn cut(plan: &mut Plan, dir: &Path, bases: &[Offset], end: Offset) {
    plan.rewrites.retain(|rewrite| rewrite.base < end || (rewrite.base == end && rewrite.exists));
    for Rewrite { end: kept_to, .. } in &mut plan.rewrites {
        *kept_to = end.min(*kept_to);
    }
    let later = bases.iter().rev().filter(|base| **base > end);
    plan.set_aside.extend(later.map(|base| segment_file(dir, *base, names::LOG)));
}

/// The nodes that have a replica of each partition, as far as the local metadata log can be read.
#[derive(Clone, Debug, Default)]
pub struct Replicas {
    node: Option<BrokerId>,
    topics: BTreeMap<String, Uuid>,
    partitions: BTreeMap<(Uuid, i32), Vec<i32>>,
    voters: BTreeSet<i32>,
    /// The log directories in the node's last registration.
    directories: Vec<Uuid>,
}

impl Replicas {
    /// The other nodes with a replica of a partition. `None` if that is unknown.
    pub fn others(&self, name: &PartitionName) -> Option<Vec<i32>> {
        let all: Vec<i32> = match name.topic == METADATA_TOPIC {
            true => self.voters.iter().copied().collect(),
            false => self.partitions.get(&(self.topic_id(name)?.0, name.index.0))?.clone(),
        };
        let me = self.node.filter(|_| !all.is_empty())?;
        Some(all.into_iter().filter(|id| *id != me.0).collect())
    }

    /// Whether this node is known to be a voter of the metadata quorum.
    pub fn is_voter(&self) -> bool {
        self.node.is_some_and(|me| self.voters.contains(&me.0))
    }

    /// The IDs of the log directories with which this node has last registered as a broker.
    pub fn registered_directories(&self) -> impl Iterator<Item = Uuid> + '_ {
        self.directories.iter().copied()
    }

    /// A note for each of this node's replicas that is not among the `found` logs. It is no proof of a loss,
    /// because the broker may not have created the log yet.
    pub fn absent_logs(&self, found: &BTreeSet<PartitionName>) -> Vec<Finding> {
        let own = self.topics.iter().flat_map(|(topic, id)| {
            let partitions = self.partitions.range((*id, 0)..=(*id, i32::MAX));
            let own = partitions.filter(|(_, all)| self.node.is_some_and(|me| all.contains(&me.0)));
            own.map(|((_, index), _)| PartitionName::new(topic.as_str(), PartitionIndex(*index)))
        });
        let message =
            "this node has a replica but no segment of it; its files are lost unless it is new or discarded";
        own.filter(|name| !found.contains(name))
            .map(|name| Finding::new(Severity::Note, name.dir(), message))
            .collect()
    }

    pub(super) fn topic_id(&self, name: &PartitionName) -> Option<TopicId> {
        self.topics.get(&name.topic).copied().map(TopicId)
    }

    fn apply(&mut self, Batch { header, bytes, .. }: &Batch) {
        for record in records::batch::records(bytes).map_while(Result::ok) {
            if header.is_control() {
                match ControlRecord::decode(&record) {
                    Ok(ControlRecord::LeaderChange(it)) => {
                        self.voters = it.voters.iter().map(|v| v.voter_id).collect()
                    }
                    Ok(ControlRecord::Voters(it)) => {
                        self.voters = it.voters.iter().map(|v| v.voter_id).collect()
                    }
                    _ => {}
                }
                continue;
            }
            match record.value.map(MetadataRecord::decode) {
                Some(Ok(MetadataRecord::Topic(it))) => drop(self.topics.insert(it.name, it.topic_id)),
                Some(Ok(MetadataRecord::RegisterBroker(it))) if self.node == Some(BrokerId(it.broker_id)) => {
                    self.directories = it.log_dirs;
                }
                Some(Ok(MetadataRecord::RemoveTopic(it))) => self.topics.retain(|_, id| *id != it.topic_id),
                Some(Ok(MetadataRecord::Partition(it))) => {
                    self.partitions.insert((it.topic_id, it.partition_id), it.replicas);
                }
                Some(Ok(MetadataRecord::PartitionChange(it))) => {
                    self.partitions.extend(it.replicas.map(|all| ((it.topic_id, it.partition_id), all)));
                }
                _ => {}
            }
        }
    }
}

impl<D: Disk> DataDir<D> {
    /// Reads the latest intact snapshot of the metadata, and the intact batches of the metadata log.
    pub async fn replicas(&self) -> Result<Replicas, DiskError> {
        read_replicas(&self.disk, self.node).await
    }
}

pub(super) async fn read_replicas<D: Disk>(disk: &D, node: Option<BrokerId>) -> Result<Replicas, DiskError> {
    let mut replicas = Replicas { node, ..Replicas::default() };
    let dir = PartitionName::new(METADATA_TOPIC, PartitionIndex(0)).dir();
    let listing = match disk.list(&dir).await {
        Err(error) if error.kind == DiskErrorKind::NotFound => return Ok(replicas),
        listing => listing?,
    };
    let names = || listing.iter().map(|entry| entry.name.as_str());
    let mut snapshot = None;
    for name in names().rev().filter(|name| snapshot_end(name).is_some()) {
        if check_snapshot(disk, &dir.join(name)).await?.is_none() {
            snapshot = Some(name);
            break;
        }
    }
    let covered = snapshot.and_then(snapshot_end).unwrap_or(Offset::ZERO);
    let segments = names().filter(|name| matches!(FileName::parse(name), FileName::Log(_)));
    for path in snapshot.into_iter().chain(segments).map(|name| dir.join(name)) {
        let is_snapshot = FileKind::of(&path) == Some(FileKind::MetadataSnapshot);
        let mut walk = Walk::open(disk, &path).await?;
        while let Some(item) = walk.next().await? {
            // A snapshot has no static voters, so earlier control batches count too.
            if let Item::Batch(batch) = item
                && (is_snapshot || batch.header.is_control() || batch.header.base_offset >= covered)
            {
                replicas.apply(&batch);
            }
        }
    }
    Ok(replicas)
}

#[cfg(test)]
#[path = "metadata_test.rs"]
mod tests;
