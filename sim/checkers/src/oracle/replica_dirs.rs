//! Compares the partition directories on a broker's disks with its copy of the metadata.

use crate::checkers::log_dirs::replica_dirs::{NO_FUTURE, ONE_DIRECTORY, RECORDED};
use crate::checkers::{Metadata, Rule};
use ::controller::ClusterImage;
use model::{BrokerId, ClusterId, DirectoryId, Offset};
use std::collections::BTreeSet;

/// The suffix of the directory to which a move copies a replica.
pub const FUTURE: &str = "-future";

/// The root directory of one disk.
pub struct Root {
    /// The contents of `meta.properties`.
    pub properties: String,
    /// The names of its directories.
    pub dirs: BTreeSet<String>,
}

impl Root {
    fn id(&self) -> Option<DirectoryId> {
        let id = self.properties.lines().find_map(|line| line.strip_prefix("directory.id="))?;
        id.trim().parse().ok().map(DirectoryId)
    }
}

/// The name of the replica that a directory with a suffix such as `-future` or `-delete` belongs to.
pub fn replica_of<'a>(dir: &'a str, suffix: &str) -> Option<&'a str> {
    Some(dir.strip_suffix(suffix)?.rsplit_once('.')?.0)
}

/// The first violated rule, with a description.
pub fn check(broker: BrokerId, roots: &[Root], metadata: &Metadata) -> Result<(), (Rule, String)> {
    if let Some(dir) = roots.iter().flat_map(|root| &root.dirs).find(|dir| dir.ends_with(FUTURE)) {
        return Err((NO_FUTURE, format!("broker {broker} still has {dir}")));
    }
    let image = image(metadata).ok_or_else(|| (RECORDED, format!("broker {broker} has no metadata")))?;
    for topic in image.topics() {
        for (index, partition) in topic.partitions.iter().filter(|(_, it)| it.is_replica(broker)) {
            let name = format!("{}-{index}", topic.name);
            let disks = Vec::from_iter((0..roots.len()).filter(|disk| roots[*disk].dirs.contains(&name)));
            let [disk] = disks[..] else {
                return Err((
                    ONE_DIRECTORY,
                    format!("{name}: broker {broker} has it on the disks {disks:?}"),
                ));
            };
            // Outside the ISR, the metadata may mark the replica as incomplete instead.
            let (recorded, actual) = (partition.directory(broker), roots[disk].id());
            if partition.isr.contains(&broker) && recorded != actual {
                let what = format!(
                    "{name}: broker {broker} has it on disk {disk} ({actual:?}), but the metadata has {recorded:?}"
                );
                return Err((RECORDED, what));
            }
        }
    }
    Ok(())
}

/// Replays the latest snapshot and the log after it.
pub(super) fn image(metadata: &Metadata) -> Option<ClusterImage> {
    let mut image = ClusterImage::new(ClusterId("simulated".into()));
    let snapshot = metadata.snapshots.last();
    for record in snapshot.iter().flat_map(|it| &it.records) {
        image.replay(image.end(), record).ok()?;
    }
    let from = snapshot.map_or(Offset::ZERO, |it| it.end);
    for (offset, record) in metadata.between(from, metadata.batches.last().map_or(from, |it| it.end))? {
        image.replay(offset.max(image.end()), record).ok()?;
    }
    Some(image)
}
