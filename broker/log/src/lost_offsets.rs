//! The file that marks a tiered log which a repair or a salvage has left without some of its records. The
//! object store may have them, so the broker compares the two before the log leads.
//!
//! It lists the offsets at which a salvage has written empty batches, as `FROM BELOW` on each line.

use crate::checkpoint::{read_optional, replace};
use model::Offset;
use runtime::{Disk, DiskError, DiskErrorKind};
use std::ops::Range;
use std::path::Path;

const FILE: &str = "lost-offsets";

/// The offsets in order, or `None` if the log is not marked.
pub async fn read<D: Disk>(disk: &D, dir: &Path) -> Result<Option<Vec<Range<Offset>>>, DiskError> {
    let range = |line: &str| {
        let (from, below) = line.split_once(' ')?;
        Some(Offset(from.parse().ok()?)..Offset(below.parse().ok()?))
    };
    let bytes = read_optional(disk, &dir.join(FILE)).await?;
    Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).lines().filter_map(range).collect()))
}

/// Durably marks the log, and adds these offsets to any that it lists.
pub async fn add<D: Disk>(disk: &D, dir: &Path, lost: &[Range<Offset>]) -> Result<(), DiskError> {
    let mut all = [&read(disk, dir).await?.unwrap_or_default(), lost].concat();
    all.sort_by_key(|it| it.start);
    all.dedup_by(|later, earlier| {
        let is_joined = later.start <= earlier.end;
        earlier.end = if is_joined { earlier.end.max(later.end) } else { earlier.end };
        is_joined
    });
    let lines = Vec::from_iter(all.iter().map(|it| format!("{} {}\n", it.start, it.end)));
    replace(disk, dir, FILE, lines.concat().into()).await
}

/// Removes the mark. If it returns after a crash, the broker only repeats the comparison.
pub async fn remove<D: Disk>(disk: &D, dir: &Path) -> Result<(), DiskError> {
    match disk.remove_file(&dir.join(FILE)).await {
        Err(error) if error.kind == DiskErrorKind::NotFound => Ok(()),
        result => result,
    }
}
