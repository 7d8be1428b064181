//! The `.kafka_cleanshutdown` file, which records that the previous process shut down cleanly with all data
//! fsynced.
//!
//! The file is valid for one start only. It is durably removed before anything else in the data directory
//! changes. Otherwise a crash while logs are being opened would leave a half-opened directory marked as
//! clean.
//!
//! A clean shutdown removes the journal first. So a file beside a journal is *stale*: a copy has mixed two
//! states of the directory, or a program that ignores the journal has run since a crash. So is a file
//! with an earlier epoch than the directory's last registration.

use super::registrations;
use crate::JournalReplay;
use crate::checkpoint::{CheckpointError, read_optional, replace};
use bytes::Bytes;
use model::BrokerEpoch;
use runtime::{Disk, DiskError, DiskErrorKind};
use std::path::Path;

/// The file's name in the data directory.
const FILE: &str = ".kafka_cleanshutdown";

/// A clean shutdown of the previous process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CleanShutdown {
    /// The broker epoch of that process (KIP-966). `None` if the file has none (Kafka before 4.0).
    pub broker_epoch: Option<BrokerEpoch>,
}

/// Reads the file if it exists.
pub(crate) async fn read<D: Disk>(disk: &D) -> Result<Option<CleanShutdown>, CheckpointError> {
    let found = read_optional(disk, Path::new(FILE)).await?;
    Ok(found.map(|content| CleanShutdown { broker_epoch: decode(&content) }))
}

/// Whether there is a `file` that does not count, because the directory has changed since it was written.
pub(crate) async fn is_stale<D: Disk>(disk: &D, file: Option<CleanShutdown>) -> Result<bool, DiskError> {
    let Some(CleanShutdown { broker_epoch }) = file else { return Ok(false) };
    let registered = registrations::read(disk).await?.epoch;
    Ok(broker_epoch.is_some_and(|epoch| epoch.0 >= 0 && Some(epoch) < registered)
        || JournalReplay::without_entries(&disk.list(Path::new("")).await?).has_files())
}

/// Durably removes the file if it exists.
pub(crate) async fn remove<D: Disk>(disk: &D) -> Result<(), DiskError> {
    match disk.remove_file(Path::new(FILE)).await {
        Err(error) if error.kind != DiskErrorKind::NotFound => return Err(error),
        _ => {}
    }
    // Also if the file was missing: an earlier process may have removed it and been killed before this fsync.
    disk.sync_dir(Path::new("")).await
}

/// Writes the file, durably. Every log must have been closed.
pub(crate) async fn write<D: Disk>(disk: &D, epoch: BrokerEpoch) -> Result<(), DiskError> {
    // A power loss must not restore the journal beside the file.
    disk.sync_dir(Path::new("")).await?;
    let content = format!("{{\"version\":0,\"brokerEpoch\":{}}}", epoch.0);
    replace(disk, Path::new(""), FILE, Bytes::from(content)).await
}

/// Parses the number after `"brokerEpoch":` in a flat JSON object. Any other content means an unknown epoch,
/// as in Kafka. Only the file's presence matters for recovery.
fn decode(content: &[u8]) -> Option<BrokerEpoch> {
    let text = std::str::from_utf8(content).ok()?;
    let object = text.trim().strip_prefix('{')?.strip_suffix('}')?;
    let (_, after) = object.split_once("\"brokerEpoch\"")?;
    let value = after.trim_start().strip_prefix(':')?;
    let value = value.split_once(',').map_or(value, |(value, _)| value);
    value.trim().parse().ok().map(BrokerEpoch)
}

#[cfg(test)]
#[path = "clean_shutdown_test.rs"]
mod tests;
