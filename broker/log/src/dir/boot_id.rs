//! `.tidemark-boot`: in which run of the kernel a broker was started last, and what it was about to register as.
//!
//! What a process has written survives the process, in the page cache, for as long as the kernel runs: a process that was
//! killed leaves every replica as it was. A start that finds the file of its own kernel's run may say so (KIP-966 asks it of
//! brokers that were stopped in order only), and its replicas stay eligible. After a power cut, or on another machine, the
//! file says nothing. So it needs no sync.
//!
//! It is written before the process registers, whose epoch is not known then. Should it be killed, the next one asks the
//! controllers under which epoch that incarnation is registered, if it is.
//!
//! It also tells the next start what may be wrong with the logs: after a kill next to nothing (`damage`). But a process that follows a power
//! cut may be killed before it has opened them all, and what the cut has torn is still there. So it says whether that is over.
//!
//! A sync that fails may take what was written out of the cache: then the file goes. A file system that is taken from under a
//! process and mounted again while the kernel runs may have lost as much, and the file can't tell: see docs/internals/storage.md.

use crate::checkpoint::{CheckpointError, read_whole};
use bytes::Bytes;
use model::{BrokerEpoch, Uuid};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::path::Path;

/// The file's name in the data directory.
const FILE: &str = ".tidemark-boot";

/// What the file says of the process that wrote it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Boot {
    /// The kernel's run, in the kernel's own words.
    pub(crate) boot: String,
    /// What it was about to register as.
    pub(crate) incarnation: Uuid,
    /// The broker's epoch under which the replicas had been left as it found them; none if they may have lacked records.
    pub(crate) found: Option<BrokerEpoch>,
    /// Whether every log here has been opened since the kernel started, or was closed before: what is in them has not been torn.
    pub(crate) recovered: bool,
}

/// What the file says; `None` when there is none, or nothing to be made of it.
pub(crate) async fn read<D: Disk>(disk: &D) -> Result<Option<Boot>, CheckpointError> {
    Ok(read_whole(disk, Path::new(FILE)).await?.and_then(|content| decode(&content)))
}

/// Replaces the file. After an error the old one is there.
pub(crate) async fn write<D: Disk>(disk: &D, boot: &Boot) -> Result<(), DiskError> {
    let Boot { boot, incarnation, found, recovered } = boot;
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
        // What there is of it takes space that others need.
        let _ = disk.remove_file(Path::new(&temporary)).await;
    }
    written
}

/// Removes it, if it is there.
pub(crate) async fn remove<D: Disk>(disk: &D) -> Result<(), DiskError> {
    match disk.remove_file(Path::new(FILE)).await {
        Err(error) if error.kind != DiskErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn decode(content: &[u8]) -> Option<Boot> {
    let text = std::str::from_utf8(content).ok()?;
    let mut lines = text.strip_prefix("version=1\n")?.lines();
    let mut value = |name: &str| lines.next()?.strip_prefix(name)?.strip_prefix('=').map(str::to_owned);
    let boot = value("boot").filter(|boot| !boot.is_empty())?;
    let incarnation = value("incarnation")?.parse().ok()?;
    let found: i64 = value("broker.epoch")?.parse().ok()?;
    let recovered = value("recovered").is_some_and(|recovered| recovered == "true");
    Some(Boot { boot, incarnation, found: (found >= 0).then_some(BrokerEpoch(found)), recovered })
}

#[cfg(test)]
#[path = "boot_id_test.rs"]
mod tests;
