//! The `.tidemark-boot` file: the kernel boot ID at the broker's last start, and the incarnation that it was
//! about to register.
//!
//! Written data survives a killed process in the page cache for as long as the kernel runs. So if a broker
//! finds the current boot ID in this file, recovery tolerates almost no defect (see `corruption`). After a
//! power loss, or on another machine, the boot ID differs and the file is ignored. So it needs no fsync.
//!
//! The file does not show that the replicas are complete, because an older copy of the directory has it too.
//!
//! A process that starts after a power loss may be killed before it has recovered all logs, and torn writes
//! then remain. So the file records whether all logs have been recovered.
//!
//! A failed fsync may drop written data from the page cache, so the broker then removes the file. A failed
//! file system cannot do that, so the runtime's boot ID also changes when the file system is mounted again.

use crate::checkpoint::{CheckpointError, read_optional};
use bytes::Bytes;
use model::{BrokerEpoch, Uuid};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::path::Path;

/// The file's name in the data directory.
const FILE: &str = ".tidemark-boot";

/// The content of the file, which describes the process that wrote it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BootFile {
    /// The kernel's boot ID.
    pub(crate) boot_id: String,
    /// The incarnation ID that the process was about to register.
    pub(crate) incarnation: Uuid,
    /// The broker epoch under which the replicas were left intact before this process started. `None` if they
    /// may have lost records.
    pub(crate) previous_epoch: Option<BrokerEpoch>,
    /// Whether every log was opened since the kernel booted or closed cleanly before, so that none has torn
    /// writes.
    pub(crate) recovered: bool,
}

/// Reads the file. Returns `None` if it is missing, malformed or unreadable.
pub(crate) async fn read<D: Disk>(disk: &D) -> Result<Option<BootFile>, CheckpointError> {
    Ok(read_optional(disk, Path::new(FILE)).await?.and_then(|content| decode(&content)))
}

/// Replaces the file. On an error the old file remains.
pub(crate) async fn write<D: Disk>(disk: &D, boot: &BootFile) -> Result<(), DiskError> {
    let BootFile { boot_id: boot, incarnation, previous_epoch: found, recovered } = boot;
    let found = found.unwrap_or(BrokerEpoch(-1));
    let content = format!(
        "version=1\nboot={boot}\nincarnation={incarnation}\nbroker.epoch={found}\nrecovered={recovered}\n"
    );
    let temporary = format!("{FILE}{}", crate::names::TEMPORARY);
    let written = async {
        let file = disk.open(Path::new(&temporary), OpenMode::Truncate).await?;
        file.write_at(0, vec![Bytes::from(content)]).await?;
        disk.rename(Path::new(&temporary), Path::new(FILE)).await
    };
    let written = written.await;
    if written.is_err() {
        // Free the space of the partial file.
        let _ = disk.remove_file(Path::new(&temporary)).await;
    }
    written
}

/// Removes the file if it exists.
pub(crate) async fn remove<D: Disk>(disk: &D) -> Result<(), DiskError> {
    match disk.remove_file(Path::new(FILE)).await {
        Err(error) if error.kind != DiskErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn decode(content: &[u8]) -> Option<BootFile> {
    let text = std::str::from_utf8(content).ok()?;
    let mut lines = text.strip_prefix("version=1\n")?.lines();
    let mut value = |name: &str| lines.next()?.strip_prefix(name)?.strip_prefix('=').map(str::to_owned);
    let boot = value("boot").filter(|boot| !boot.is_empty())?;
    let incarnation = value("incarnation")?.parse().ok()?;
    let found: i64 = value("broker.epoch")?.parse().ok()?;
    let recovered = value("recovered").is_some_and(|recovered| recovered == "true");
    Some(BootFile {
        boot_id: boot,
        incarnation,
        previous_epoch: (found >= 0).then_some(BrokerEpoch(found)),
        recovered,
    })
}

#[cfg(test)]
#[path = "boot_id_test.rs"]
mod tests;
