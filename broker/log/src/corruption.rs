//! Distinguishes corruption from a write that a kill interrupted, and records corruption on disk.
//!
//! Written data survives a killed process while the kernel runs, and the writes to a log are sequential. So a
//! kill leaves at most one incomplete write, and only a prefix of it: the last segment ends within a batch.
//! Any other defect is corruption of data that may have been acknowledged. After a power loss the two cannot
//! be distinguished, so recovery truncates the log at the first invalid batch.
//!
//! A later start may no longer know how the process ended, and would truncate. So a marker file in the log's
//! directory records the corruption. It remains until the log opens successfully, or an operator removes it
//! to allow the truncation.

use crate::batch_scanner::InvalidBatch;
use crate::checkpoint::replace;
use crate::{OpenError, Recovery};
use bytes::Bytes;
use model::Offset;
use model::limits::limits;
use records::batch::{BatchError, BatchHeader, CRC_COVERS_FROM, HEADER_LEN, crc32c_append};
use runtime::{Disk, DiskError, File, OpenMode};
use std::path::Path;

/// The name of the marker file, which contains a description of the corruption.
pub(crate) const FILE: &str = "damaged";

/// Durably writes the corruption marker for the log in `dir`.
pub(crate) async fn write_marker<D: Disk>(disk: &D, dir: &Path, error: &OpenError) -> Result<(), DiskError> {
    replace(disk, dir, FILE, Bytes::from(format!("{error}\n"))).await
}

/// Durably removes the corruption marker.
pub(crate) async fn remove_marker<D: Disk>(disk: &D, dir: &Path) -> Result<(), DiskError> {
    disk.remove_file(&dir.join(FILE)).await?;
    disk.sync_dir(dir).await
}

/// The offset that no batch after a gap may skip: the log end of a clean shutdown. A start that finds the
/// marker must find the same corruption as the one that wrote it, which may have followed a clean shutdown.
pub(crate) fn clean_end(recovery: &Recovery, has_marker: bool) -> Option<Offset> {
    (recovery.clean || has_marker).then_some(recovery.recovery_point)
}

/// Whether a kill explains the invalid batch at `position` in the last segment: the rest of the file must be
/// a prefix of one batch.
pub(crate) async fn is_partial_write<D: Disk>(
    disk: &D,
    path: &Path,
    position: u64,
    flaw: InvalidBatch,
) -> Result<bool, DiskError> {
    if !matches!(flaw, InvalidBatch::Batch(BatchError::Truncated { .. })) {
        return Ok(false);
    }
    let file = disk.open(path, OpenMode::Read).await?;
    let first = file.read_at(position, HEADER_LEN).await?;
    // Only a prefix of a header remains.
    let Ok(header) = BatchHeader::parse(&first) else { return Ok(true) };
    let mut crc = crc32c_append(0, &first[CRC_COVERS_FROM..]);
    let mut at = position + HEADER_LEN as u64;
    loop {
        // Include the bytes that may be the next batch's header.
        let bytes = file.read_at(at, limits().batch_end_search_bytes + HEADER_LEN).await?;
        let is_last = bytes.len() < limits().batch_end_search_bytes + HEADER_LEN;
        let len = if is_last { bytes.len() } else { limits().batch_end_search_bytes };
        if ends_within(&bytes, len, &mut crc, header.crc) {
            return Ok(false);
        }
        if is_last {
            return Ok(true);
        }
        at += len as u64;
    }
}

/// Whether a batch with checksum `expected_crc` ends within the next `len` bytes, although its header
/// declares a greater length. The checksum does not cover the length field, so it identifies the real end,
/// where the file ends or another batch starts. `crc` is the running checksum of the batch.
fn ends_within(bytes: &[u8], len: usize, crc: &mut u32, expected_crc: u32) -> bool {
    let mut covered = 0;
    for end in (0..=len).filter(|end| *end == len || may_begin(&bytes[*end..])) {
        *crc = crc32c_append(*crc, &bytes[covered..end]);
        covered = end;
        if *crc == expected_crc && may_begin(&bytes[end..]) {
            return true;
        }
    }
    false
}

/// Whether `bytes` can be the start of a batch, which may be incomplete.
fn may_begin(bytes: &[u8]) -> bool {
    matches!(BatchHeader::parse(bytes), Ok(_) | Err(BatchError::Truncated { .. }))
}

#[cfg(test)]
#[path = "corruption_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "corruption_test.rs"]
mod tests;
