//! Finds the files of a data directory that neither the metadata nor a documented rule accounts for.

use std::collections::BTreeSet;

const METADATA_LOG: &str = "__cluster_metadata-0";
/// The directory at which Kafka refuses to start.
const KAFKA_GUARD: &str = "tidemark_needs_a_clean_shutdown";
/// The longest delay of a deleted topic's directory that a run waits for, which is the default.
const DELETION_DELAY_MAX_MS: u64 = 60_000;
const ROOT_FILES: [&str; 13] = [
    ".lock",
    ".tidemark-boot",
    ".tidemark-clock",
    ".tidemark-incomplete",
    ".tidemark-registrations",
    ".tidemark-scrub",
    "adding-replicas-checkpoint",
    "bootstrap.checkpoint",
    "cleaner-offset-checkpoint",
    "log-start-offset-checkpoint",
    "meta.properties",
    "recovery-point-offset-checkpoint",
    "replication-offset-checkpoint",
];
const JOURNAL_EXTENSIONS: [&str; 4] = ["journal", "journal-buffered", "journal-corrupt", "journal-manifest"];
const LOG_FILES: [&str; 7] = [
    "leader-epoch-checkpoint",
    "partition.metadata",
    "quorum-state",
    "remote-prefix",
    "segment-list.deleted",
    "tidemark-history",
    "validated-offset-checkpoint",
];

/// The paths that a running, idle node should remove. A directory's path ends with `/`. `replicas` has the
/// directory names of the partitions that the metadata assigns to the node.
pub fn find(paths: &BTreeSet<String>, replicas: &BTreeSet<String>) -> BTreeSet<String> {
    let is_accounted = |path: &str| match path.split_once('/') {
        None => is_root_file(path),
        // The operator removes these.
        Some((dir, _)) if dir.ends_with("-stray") => true,
        Some((dir, _)) if deletion_delay_ms(dir) > Some(DELETION_DELAY_MAX_MS) => true,
        Some((KAFKA_GUARD, name)) => name.is_empty(),
        Some((dir, name)) => (dir == METADATA_LOG || replicas.contains(dir)) && is_log_file(paths, dir, name),
    };
    paths.iter().filter(|path| !is_accounted(path)).cloned().collect()
}

/// The `file.delete.delay.ms` in the name of a deleted topic's directory.
fn deletion_delay_ms(dir: &str) -> Option<u64> {
    let (_, digits) = dir.strip_suffix("-delete")?.rsplit_once('.')?;
    u64::from_str_radix(digits.get(..24)?, 16).ok()
}

/// A crash can leave the temporary file of a fixed name, and the next write of that name replaces it.
fn is_one_of(names: &[&str], name: &str) -> bool {
    names.contains(&name.strip_suffix(".tmp").unwrap_or(name))
}

fn is_root_file(name: &str) -> bool {
    is_one_of(&ROOT_FILES, name)
        || name.starts_with(".tidemark-reserve-")
        || name.split_once('.').is_some_and(|(_, extension)| JOURNAL_EXTENSIONS.contains(&extension))
}

fn is_log_file(paths: &BTreeSet<String>, dir: &str, name: &str) -> bool {
    match name.split_once('.') {
        // The transaction index of a merged or deleted segment stays until the next roll.
        Some((_, "log" | "snapshot" | "journal-token" | "txnindex")) => true,
        Some((base, "index" | "timeindex")) => paths.contains(&format!("{dir}/{base}.log")),
        Some((_, "checkpoint")) => dir == METADATA_LOG,
        // The operator removes the first kind. The second records how much of an index is fsynced.
        _ if name.ends_with(".corrupt") || name.ends_with(".indexed.deleted") => true,
        _ => name.is_empty() || is_one_of(&LOG_FILES, name),
    }
}

#[cfg(test)]
#[path = "leftovers_test.rs"]
mod tests;
