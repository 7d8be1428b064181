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

use crate::batch_scanner::{Flaw, Step, Walk};
use crate::checkpoint::past_retrying;
use crate::names::{self, segment_file};
use crate::recovery::Checked;
use crate::segment::{Indexes, remove_files};
use crate::staged_files::Round;
use crate::temp_segment::{Unfinished, unfinished};
use crate::{LogConfig, OpenError};
use bytes::Bytes;
use model::Offset;
use runtime::{Disk, DiskError, File, OpenMode};
use std::path::Path;

/// A segment that recovery keeps.
pub(crate) struct Kept {
    pub(crate) base: Offset,
    pub(crate) size: u64,
    /// Its indexes, all in memory.
    pub(crate) indexes: Indexes,
    /// Whether it still uses the original file and not a copy.
    pub(crate) found: bool,
}

/// Copies the valid batches above the recovery point to a new segment file. If the copy replaces the whole
/// old file, it is staged in `staged`. If it takes over only a suffix, it is made durable at once. The
/// batches are validated again during the copy, because a second read may return different bytes.
pub(crate) async fn copy_suffix<D: Disk>(
    disk: &D,
    dir: &Path,
    config: &LogConfig,
    checked: &Checked,
    suffix_base: Offset,
    round: &mut Round<'_, D>,
) -> Result<Kept, OpenError> {
    // Without trusted batches, the new file replaces the segment under the same name.
    let base = if checked.trusted == 0 { checked.base } else { suffix_base };
    let source_path = segment_file(dir, checked.base, names::LOG);
    let source = disk.open(&source_path, OpenMode::Read).await?;
    let mut target = Unfinished::create(disk, dir, base).await?;

    let mut walk = Walk::new(source, checked.trusted, checked.valid);
    loop {
        let position = walk.position();
        let damaged = |flaw| OpenError::Damaged { path: source_path.clone(), position, flaw };
        let at = match walk.next().await? {
            Step::Batch(at) => at,
            Step::End => break,
            Step::Flaw(flaw) => return Err(damaged(flaw)),
        };
        let batch = walk.checked(&at).await?.map_err(|error| damaged(Flaw::Batch(error)))?;
        target.push(&at.header, &batch, config).await?;
    }
    target.flush().await?;
    let size = target.size();
    assert_eq!(size, checked.valid - checked.trusted, "a copy of another length");
    if checked.trusted > 0 {
        remove_indexes(disk, dir, checked.base).await?;
    }
    round.add(target.file, target.path, segment_file(dir, base, names::LOG)).await?;
    if checked.trusted > 0 {
        round.finish().await?;
    }
    Ok(Kept { base, size, indexes: target.indexes, found: false })
}

async fn remove_indexes<D: Disk>(disk: &D, dir: &Path, base: Offset) -> Result<(), DiskError> {
    remove_files(disk, dir, base, &[names::OFFSET_INDEX, names::TIME_INDEX]).await?;
    disk.sync_dir(dir).await
}

/// Durably truncates a segment after its trusted batches, so that neither invalid bytes nor a moved suffix
/// can reappear.
pub(crate) async fn trim<D: Disk>(disk: &D, dir: &Path, checked: &Checked) -> Result<(), DiskError> {
    let file = disk.open(&segment_file(dir, checked.base, names::LOG), OpenMode::Write).await?;
    file.set_len(checked.trusted).await?;
    file.sync().await.map_err(past_retrying)
}

/// Replaces the file of an empty segment with a new one. Until the directory is fsynced, a crash may safely
/// leave either file.
pub(crate) async fn replace_by_empty<D: Disk>(
    disk: &D,
    dir: &Path,
    base: Offset,
) -> Result<D::File, DiskError> {
    let unfinished = unfinished(dir, base, names::LOG);
    let file = disk.open(&unfinished, OpenMode::Truncate).await?;
    file.sync().await.map_err(past_retrying)?;
    disk.rename(&unfinished, &segment_file(dir, base, names::LOG)).await?;
    Ok(file)
}

/// Stages a replacement for an index file.
pub(crate) async fn replace_index<D: Disk>(
    disk: &D,
    dir: &Path,
    base: Offset,
    content: Bytes,
    suffix: &str,
    round: &mut Round<'_, D>,
) -> Result<(), DiskError> {
    let unfinished = unfinished(dir, base, suffix);
    let file = disk.open(&unfinished, OpenMode::Truncate).await?;
    if !content.is_empty() {
        file.write_at(0, vec![content]).await?;
    }
    round.add(file, unfinished, segment_file(dir, base, suffix)).await
}
