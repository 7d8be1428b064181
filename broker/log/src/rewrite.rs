//! The surgery of recovery: segment files replaced by new, synced ones.
//!
//! ```text
//! before   base.log  [ trusted | suffix | garbage ]
//! after    base.log  [ trusted ]   suffix-base.log  [ suffix ]        something is trusted
//!          base.log  [ suffix ]                                       nothing is
//! ```
//!
//! A new file is written as `.cleaned`, synced, and renamed. Until the rename is durable the old file has all of
//! the bytes; after it, the old file's copy of them is recognised by the next segment's name and cut off. Before
//! it, the old segment loses its indexes, durably: a segment that has both indexes has nothing to be cut off.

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
    /// Whether its file is the one that was found.
    pub(crate) found: bool,
}

/// Copies the valid batches above the recovery point to a file of their own and makes it a segment: with the round
/// if it takes the old file's place, at once and durably if it takes over a part of it. The copy is checked once
/// more while it is made: what was read before need not be what is read now.
pub(crate) async fn copy_suffix<D: Disk>(
    disk: &D,
    dir: &Path,
    config: &LogConfig,
    checked: &Checked,
    suffix_base: Offset,
    round: &mut Round<'_, D>,
) -> Result<Kept, OpenError> {
    // Nothing before it: the new file takes the segment's place, and its name.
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

/// Cuts a segment behind its trusted batches, durably: neither garbage nor a moved suffix comes back.
pub(crate) async fn trim<D: Disk>(disk: &D, dir: &Path, checked: &Checked) -> Result<(), DiskError> {
    let file = disk.open(&segment_file(dir, checked.base, names::LOG), OpenMode::Write).await?;
    file.set_len(checked.trusted).await?;
    file.sync().await.map_err(past_retrying)
}

/// Replaces the file of a segment without batches by a new one. Which of them the segment has after a crash makes no difference
/// until the directory is synced.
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

/// Replaces an index file, with the round.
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
