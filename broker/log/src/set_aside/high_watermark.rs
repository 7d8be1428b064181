//! Keeps a removed replica's high watermark between the removal of its checkpoint entry and the rename of its
//! directory. A crash or a full disk can interrupt those steps.

use crate::checkpoint::non_retriable;
use model::Offset;
use runtime::{Disk, DiskError, OpenMode};
use std::path::Path;

/// The offset follows in the file's name. The file is empty, so it needs no free block.
const PREFIX: &str = "removed-high-watermark-";

/// Durably records the high watermark in the log's directory. Returns the highest one recorded there.
pub async fn save_high_watermark<D: Disk>(disk: &D, dir: &Path, offset: Offset) -> Result<Offset, DiskError> {
    let entries = disk.list(dir).await?;
    let saved = entries.iter().filter_map(|entry| entry.name.strip_prefix(PREFIX)?.parse().ok());
    let saved = saved.max().map_or(Offset::ZERO, Offset);
    if offset > saved {
        disk.open(&dir.join(format!("{PREFIX}{}", offset.0)), OpenMode::Truncate).await?;
    }
    // Also if the file exists: the process that created it may have been killed before this fsync.
    if offset > Offset::ZERO {
        disk.sync_dir(dir).await.map_err(non_retriable)?;
    }
    Ok(offset.max(saved))
}
