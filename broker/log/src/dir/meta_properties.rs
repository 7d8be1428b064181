//! The `meta.properties` file, version 1, which identifies the cluster and node that own a data directory.

use crate::checkpoint::{CheckpointError, malformed, read_text, replace};
use bytes::Bytes;
use model::config::properties;
use model::{BrokerId, ClusterId, DirectoryId};
use runtime::{Disk, DiskError};
use std::collections::BTreeMap;
use std::path::Path;

/// The file's name in the data directory.
const FILE: &str = "meta.properties";
/// The key of the lowest data format that may open the directory. Kafka and 0.3.0 ignore it.
const FORMAT_MIN_KEY: &str = "tidemark.data.format.min";
/// The latest data format that this release reads.
const FORMAT: (u32, u32) = (2, 10);
/// The lowest data format that may open what this release writes. A release that raises it must store the
/// new value in an existing directory before it writes anything else there.
const FORMAT_MIN: (u32, u32) = (2, 8);

/// The identity of a formatted data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetaProperties {
    /// `cluster.id`
    pub cluster: ClusterId,
    /// `node.id`
    pub node: BrokerId,
    /// `directory.id`; absent from directories that Kafka formatted before 3.7.
    pub directory: Option<DirectoryId>,
}

impl MetaProperties {
    /// Reads the file; `None` when the directory has not been formatted.
    pub async fn read<D: Disk>(disk: &D) -> Result<Option<MetaProperties>, CheckpointError> {
        let path = Path::new(FILE);
        let Some(text) = read_text(disk, path).await? else { return Ok(None) };
        decode(&text).map(Some).map_err(|why| malformed(path, why))
    }
}

/// Replaces the file, durably.
pub(crate) async fn write<D: Disk>(disk: &D, meta: &MetaProperties) -> Result<(), DiskError> {
    replace(disk, Path::new(""), FILE, Bytes::from(encode(meta))).await
}

fn encode(meta: &MetaProperties) -> String {
    let mut entries = vec![
        ("version", "1".to_string()),
        ("cluster.id", meta.cluster.to_string()),
        ("node.id", meta.node.to_string()),
        (FORMAT_MIN_KEY, format!("{}.{}", FORMAT_MIN.0, FORMAT_MIN.1)),
    ];
    if let Some(directory) = meta.directory {
        entries.push(("directory.id", directory.to_string()));
    }
    entries.iter().map(|(key, value)| format!("{key}={}\n", properties::escape(value))).collect()
}

fn decode(text: &str) -> Result<MetaProperties, String> {
    let mut entries: BTreeMap<_, _> = properties::parse_lenient(text).into_iter().collect();
    let mut take = |key: &str| entries.remove(key);
    match take("version").as_deref() {
        Some("1") => {}
        Some("0") | None => {
            return Err(
                "the directory is from a ZooKeeper cluster; migrate it to KRaft with Kafka 3.9 first".into(),
            );
        }
        Some(other) => return Err(format!("version {other:?} is not supported, only 1 is")),
    }
    take(FORMAT_MIN_KEY).as_deref().map_or(Ok(()), check_format)?;
    let cluster = take("cluster.id").ok_or("cluster.id is missing")?;
    let node = take("node.id").ok_or("node.id is missing")?;
    let node = node.parse().map_err(|_| format!("node.id {node:?} is not a number"))?;
    let directory = match take("directory.id") {
        Some(id) => Some(DirectoryId(id.parse().map_err(|error| format!("directory.id: {error}"))?)),
        None => None,
    };
    Ok(MetaProperties { cluster: ClusterId(cluster.into()), node: BrokerId(node), directory })
}

/// Fails unless this release may open a directory that needs the data format `needed`.
fn check_format(needed: &str) -> Result<(), String> {
    let (major, minor) = needed.split_once('.').unwrap_or((needed, "0"));
    match major.parse().ok().zip(minor.parse().ok()) {
        Some(format) if format <= FORMAT => Ok(()),
        Some(_) => Err(format!(
            "the directory needs data format {needed}, and this release reads only up to {}.{}: run a later release",
            FORMAT.0, FORMAT.1
        )),
        None => Err(format!("{FORMAT_MIN_KEY} {needed:?} is not a data format")),
    }
}

#[cfg(test)]
#[path = "meta_properties_test.rs"]
mod tests;
