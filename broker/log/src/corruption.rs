//! Damage to what was written, told from a write that a kill has cut short, and remembered.
//!
//! What a process has written outlives it while the kernel runs on, and one write to a log follows the other. So a kill leaves one of them
//! unfinished at the most, and of that one the beginning: the log's last file ends within a batch, and nothing lies behind. Whatever else is wrong
//! has changed on the disk, and may have been acknowledged. After a power cut nobody can tell: there everything from the first flaw on is cut off.
//!
//! The start after the next may not know of the kill any more, and would cut. So a file in the log's directory says that it is damaged, until the
//! log can be opened after all, or somebody removes the file who wants to have it cut.

use crate::OpenError;
use crate::batch_scanner::Flaw;
use crate::checkpoint::replace;
use bytes::Bytes;
use records::batch::{BatchError, BatchHeader, CRC_COVERS_FROM, HEADER_LEN, crc32c_append};
use runtime::{Disk, DiskError, File, OpenMode};
use std::path::Path;

/// The file that says what is wrong with a log.
pub(crate) const FILE: &str = "damaged";

/// Bytes in which the end of a batch is looked for at a time: where its length is wrong, all that follows may have to be read.
const LOOK_LEN: usize = 1 << 20;

/// Notes what is wrong with the log in `dir`, durably.
pub(crate) async fn note<D: Disk>(disk: &D, dir: &Path, what: &OpenError) -> Result<(), DiskError> {
    replace(disk, dir, FILE, Bytes::from(format!("{what}\n"))).await
}

/// Forgets it, durably.
pub(crate) async fn forget<D: Disk>(disk: &D, dir: &Path) -> Result<(), DiskError> {
    disk.remove_file(&dir.join(FILE)).await?;
    disk.sync_dir(dir).await
}

/// Whether a kill explains the flaw at `position` in a log's last file: from there on it has the beginning of one batch, and nothing else.
pub(crate) async fn is_cut_short<D: Disk>(
    disk: &D,
    path: &Path,
    position: u64,
    flaw: Flaw,
) -> Result<bool, DiskError> {
    if !matches!(flaw, Flaw::Batch(BatchError::Truncated { .. })) {
        return Ok(false);
    }
    let file = disk.open(path, OpenMode::Read).await?;
    let first = file.read_at(position, HEADER_LEN).await?;
    // The beginning of a header, and nothing else.
    let Ok(header) = BatchHeader::parse(&first) else { return Ok(true) };
    let mut crc = crc32c_append(0, &first[CRC_COVERS_FROM..]);
    let mut at = position + HEADER_LEN as u64;
    loop {
        // With what may be the next batch's header.
        let bytes = file.read_at(at, LOOK_LEN + HEADER_LEN).await?;
        let is_last = bytes.len() < LOOK_LEN + HEADER_LEN;
        let len = if is_last { bytes.len() } else { LOOK_LEN };
        if ends_within(&bytes, len, &mut crc, header.crc) {
            return Ok(false);
        }
        if is_last {
            return Ok(true);
        }
        at += len as u64;
    }
}

/// Whether a batch of the checksum `whole` ends at one of the next `len` bytes though its header says that it is longer. The checksum does not
/// cover the length, and so tells where the batch ends: there the file does, too, or another batch begins. `crc` is that of the batch so far.
fn ends_within(bytes: &[u8], len: usize, crc: &mut u32, whole: u32) -> bool {
    let mut covered = 0;
    for end in (0..=len).filter(|end| *end == len || may_begin(&bytes[*end..])) {
        *crc = crc32c_append(*crc, &bytes[covered..end]);
        covered = end;
        if *crc == whole && may_begin(&bytes[end..]) {
            return true;
        }
    }
    false
}

/// Whether a batch may begin so, of which not all need be there.
fn may_begin(bytes: &[u8]) -> bool {
    matches!(BatchHeader::parse(bytes), Ok(_) | Err(BatchError::Truncated { .. }))
}

#[cfg(test)]
#[path = "corruption_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "corruption_test.rs"]
mod tests;
