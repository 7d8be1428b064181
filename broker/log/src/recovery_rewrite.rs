//! Replaces segment files with new, fsynced ones during recovery.
//!
//! ```text
//! before   base.log  [ trusted | suffix | garbage ]
//! after    base.log  [ trusted ]   suffix-base.log  [ suffix ]        if some batches are trusted
//!          base.log  [ suffix ]                                       if none are
//! ```
//!
//! A new file is written as `.cleaned`, fsynced and renamed. Until the rename is durable, the old file has
//! all of the bytes. Afterwards, the next segment's base offset identifies the old copy, which is truncated.
//! The old segment's indexes are durably removed before the rename, so a segment that has both indexes needs
//! no truncation.

use crate::batch_scanner::{BatchScanner, InvalidBatch, ScanStep};
use crate::checkpoint::non_retriable;
use crate::names::{self, segment_file};
use crate::recovery::ValidatedSegment;
use crate::segment::{Indexes, remove_files};
use crate::staged_files::StagedFiles;
use crate::temp_segment::{TempSegment, temp_path};
use crate::{LogConfig, OpenError};
use bytes::Bytes;
use model::Offset;
use runtime::{Disk, DiskError, File, OpenMode};
use std::path::Path;

/// A segment that recovery keeps.
pub(crate) struct RecoveredSegment {
    pub(crate) base: Offset,
    pub(crate) size: u64,
    /// Its indexes, all in memory.
    pub(crate) indexes: Indexes,
    /// Whether it still uses the original file and not a copy.
    pub(crate) is_original_file: bool,
}

/// Copies the valid batches above the recovery point to a new segment file. If the copy replaces the whole
/// old file, it is staged in `staged`. If it takes over only a suffix, it is made durable at once. The
/// batches are validated again during the copy, because a second read may return different bytes.
pub(crate) async fn copy_suffix<D: Disk>(
    disk: &D,
    dir: &Path,
    config: &LogConfig,
    validated: &ValidatedSegment,
    suffix_base: Offset,
    staged: &mut StagedFiles<'_, D>,
) -> Result<RecoveredSegment, OpenError> {
    // Without trusted batches, the new file replaces the segment under the same name.
    let base = if validated.trusted == 0 { validated.base } else { suffix_base };
    let source_path = segment_file(dir, validated.base, names::LOG);
    let source = disk.open(&source_path, OpenMode::Read).await?;
    let mut target = TempSegment::create(disk, dir, base).await?;

    let mut scanner = BatchScanner::new(source, validated.trusted, validated.valid);
    loop {
        let position = scanner.position();
        let corrupt = |flaw| OpenError::Damaged { path: source_path.clone(), position, flaw };
        let at = match scanner.next().await? {
            ScanStep::Batch(at) => at,
            ScanStep::End => break,
            ScanStep::InvalidBatch(flaw) => return Err(corrupt(flaw)),
        };
        let batch = scanner.read_verified(&at).await?.map_err(|error| corrupt(InvalidBatch::Batch(error)))?;
        target.push(&at.header, &batch, config).await?;
    }
    target.flush().await?;
    let size = target.size();
    assert_eq!(size, validated.valid - validated.trusted, "the copy has a different length");
    if validated.trusted > 0 {
        remove_indexes(disk, dir, validated.base).await?;
    }
    staged.add(target.file, target.path, segment_file(dir, base, names::LOG)).await?;
    if validated.trusted > 0 {
        staged.finish().await?;
    }
    Ok(RecoveredSegment { base, size, indexes: target.indexes, is_original_file: false })
}

async fn remove_indexes<D: Disk>(disk: &D, dir: &Path, base: Offset) -> Result<(), DiskError> {
    remove_files(disk, dir, base, &[names::OFFSET_INDEX, names::TIME_INDEX]).await?;
    disk.sync_dir(dir).await
}

/// Durably truncates a segment after its trusted batches, so that neither invalid bytes nor a moved suffix
/// can reappear.
pub(crate) async fn truncate_to_trusted<D: Disk>(
    disk: &D,
    dir: &Path,
    validated: &ValidatedSegment,
) -> Result<(), DiskError> {
    let file = disk.open(&segment_file(dir, validated.base, names::LOG), OpenMode::Write).await?;
    file.set_len(validated.trusted).await?;
    file.sync().await.map_err(non_retriable)
}

/// Replaces the file of an empty segment with a new one. Until the directory is fsynced, a crash may safely
/// leave either file.
pub(crate) async fn replace_by_empty<D: Disk>(
    disk: &D,
    dir: &Path,
    base: Offset,
) -> Result<D::File, DiskError> {
    let temp = temp_path(dir, base, names::LOG);
    let file = disk.open(&temp, OpenMode::Truncate).await?;
    file.sync().await.map_err(non_retriable)?;
    disk.rename(&temp, &segment_file(dir, base, names::LOG)).await?;
    Ok(file)
}

/// Stages a replacement for an index file.
pub(crate) async fn replace_index<D: Disk>(
    disk: &D,
    dir: &Path,
    base: Offset,
    content: Bytes,
    suffix: &str,
    staged: &mut StagedFiles<'_, D>,
) -> Result<(), DiskError> {
    let temp = temp_path(dir, base, suffix);
    let file = disk.open(&temp, OpenMode::Truncate).await?;
    if !content.is_empty() {
        file.write_at(0, vec![content]).await?;
    }
    staged.add(file, temp, segment_file(dir, base, suffix)).await
}
