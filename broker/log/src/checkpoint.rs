//! Small text files that are replaced atomically, and Kafka's checkpoint format, version 0.
//!
//! ```text
//! 0            version
//! 2            number of entries
//! topic 0 17   one entry per line
//! topic 1 4
//! ```
//!
//! A replacement writes and fsyncs a new file, renames it over the old one, and fsyncs the directory. A crash
//! leaves either the old or the new content.
//!
//! A changed digit in a log start offset or a leader epoch could delete records, so those files have a
//! checksum. Kafka's format has no field for one, and a separate file would be stale after Kafka or an
//! earlier release has run. So the last line ends with a space and the bits of the CRC-32C, as spaces and
//! tabs. Those programs ignore and drop them.

use crate::PartitionName;
use bytes::Bytes;
use model::{Offset, PartitionIndex};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::BTreeMap;
use std::fmt;
use std::fmt::Write;
use std::path::{Path, PathBuf};

/// The only version of the format.
const VERSION: &str = "0";
/// Maximum size of a file that is read into memory at once. A larger file is treated as malformed.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// A small file could not be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CheckpointError {
    /// The disk returned an error.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The content is invalid.
    #[error("{path}: {why}")]
    Malformed {
        /// The file's path.
        path: PathBuf,
        /// A description of the problem.
        why: String,
    },
}

/// Replaces the content of `dir/name`, durably and atomically. After a shortage of space or descriptors,
/// nothing has changed and the caller may retry. After any other error the file has either the old or the new
/// content.
pub async fn replace<D: Disk>(disk: &D, dir: &Path, name: &str, content: Bytes) -> Result<(), DiskError> {
    let temporary = dir.join(format!("{name}{}", crate::names::TEMPORARY));
    let written = async {
        let file = create(disk, &temporary).await?;
        if !content.is_empty() {
            file.write_at(0, vec![content]).await?;
        }
        Ok::<_, DiskError>(file)
    };
    let file = match written.await {
        Ok(file) => file,
        Err(error) => {
            if error.is_shortage() {
                // Free the space of the partial file.
                let _ = disk.remove_file(&temporary).await;
            }
            return Err(error);
        }
    };
    file.sync().await.map_err(non_retriable)?;
    if let Err(error) = disk.rename(&temporary, &dir.join(name)).await {
        // A rename can need space too. It has then changed nothing.
        let _ = disk.remove_file(&temporary).await;
        return Err(error);
    }
    disk.sync_dir(dir).await.map_err(non_retriable)
}

/// Creates a file, and first removes any leftover with that name. An fsync of the leftover may have failed,
/// which makes every later fsync of it unreliable.
async fn create<D: Disk>(disk: &D, path: &Path) -> Result<D::File, DiskError> {
    match disk.open(path, OpenMode::CreateNew).await {
        Err(error) if error.kind == DiskErrorKind::AlreadyExists => {
            disk.remove_file(path).await?;
            disk.open(path, OpenMode::CreateNew).await
        }
        opened => opened,
    }
}

/// As [`replace`], for an optional file. If the disk is full, durably removes the old file instead, which
/// needs no space. Returns whether the new content was stored.
pub(crate) async fn replace_or_remove<D: Disk>(
    disk: &D,
    dir: &Path,
    name: &str,
    content: Bytes,
) -> Result<bool, DiskError> {
    match replace(disk, dir, name, content).await {
        Ok(()) => return Ok(true),
        Err(error) if error.is_shortage() => {}
        Err(error) => return Err(error),
    }
    match disk.remove_file(&dir.join(name)).await {
        Err(error) if error.kind != DiskErrorKind::NotFound => return Err(non_retriable(error)),
        _ => disk.sync_dir(dir).await.map_err(non_retriable)?,
    }
    Ok(false)
}

/// Converts a full-disk error to an I/O error. Use it for an fsync or a half-done operation, which must not
/// be retried.
pub(crate) fn non_retriable(error: DiskError) -> DiskError {
    if error.is_shortage() { DiskError { kind: DiskErrorKind::Io, ..error } } else { error }
}

/// Reads a whole small file. Returns `None` if it does not exist.
pub async fn read_whole<D: Disk>(disk: &D, path: &Path) -> Result<Option<Bytes>, CheckpointError> {
    let file = match disk.open(path, OpenMode::Read).await {
        Ok(file) => file,
        Err(error) if error.kind == DiskErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    let len = file.len().await?;
    if len > FILE_BYTES_MAX {
        return Err(malformed(path, format!("the file is too large: {len} bytes")));
    }
    Ok(Some(file.read_at(0, len as usize).await?))
}

/// As [`read_whole`], for a file that the broker can do without. Returns `None` also if it is too large or
/// unreadable.
pub(crate) async fn read_optional<D: Disk>(disk: &D, path: &Path) -> Result<Option<Bytes>, DiskError> {
    match read_whole(disk, path).await {
        Err(CheckpointError::Disk(error)) if error.kind != DiskErrorKind::Unreadable => Err(error),
        read => Ok(read.unwrap_or(None)),
    }
}

/// Reads a whole small file as UTF-8. Returns `None` if it does not exist.
pub async fn read_text<D: Disk>(disk: &D, path: &Path) -> Result<Option<String>, CheckpointError> {
    let Some(bytes) = read_whole(disk, path).await? else { return Ok(None) };
    match String::from_utf8(bytes.to_vec()) {
        Ok(text) => Ok(Some(text)),
        Err(_) => Err(malformed(path, "not UTF-8".into())),
    }
}

pub(crate) fn malformed(path: &Path, why: String) -> CheckpointError {
    CheckpointError::Malformed { path: path.to_owned(), why }
}

/// Writes the lines of a checkpoint file.
pub(crate) fn encode_lines<T: fmt::Display>(entries: impl ExactSizeIterator<Item = T>) -> Bytes {
    let mut text = format!("{VERSION}\n{}\n", entries.len());
    for entry in entries {
        writeln!(text, "{entry}").expect("writing to a string");
    }
    Bytes::from(text)
}

/// As [`encode_lines`], with a checksum if there is an entry. Kafka allows no blank after the count.
pub(crate) fn encode_checked_lines<T: fmt::Display>(entries: impl ExactSizeIterator<Item = T>) -> Bytes {
    if entries.len() == 0 {
        return encode_lines(entries);
    }
    let bytes = encode_lines(entries);
    let content = str::from_utf8(&bytes).expect("encoded as text").trim_end();
    Bytes::from([content, &checksum_text(content)].concat())
}

/// Parses the lines of a checkpoint file, or describes the problem. As in Kafka, an empty file has no
/// entries.
pub(crate) fn decode_lines<T>(text: &str, entry: impl Fn(&[&str]) -> Option<T>) -> Result<Vec<T>, String> {
    let content = text.trim_end_matches([' ', '\t', '\n']);
    let end = &text[content.len()..];
    // A corrupt checksum may be shorter. Stray blanks from an editor are not one.
    if end.len() > 16 && end != checksum_text(content) {
        return Err("checksum mismatch".into());
    }
    let mut lines = text.lines();
    let Some(version) = lines.next() else { return Ok(Vec::new()) };
    if version != VERSION {
        return Err(format!("unknown version {version:?}"));
    }
    let Some(count) = lines.next() else { return Ok(Vec::new()) };
    let mut entries = Vec::new();
    for line in lines {
        let fields: Vec<&str> = line.split_whitespace().collect();
        entries.push(entry(&fields).ok_or_else(|| format!("malformed line {line:?}"))?);
    }
    if count.parse() != Ok(entries.len()) {
        return Err(format!("found {} entries, but the header declares {count:?}", entries.len()));
    }
    Ok(entries)
}

/// `recovery-point-offset-checkpoint` and `log-start-offset-checkpoint`: an offset for each partition.
pub type OffsetCheckpoint = BTreeMap<PartitionName, Offset>;

/// Reads an offset checkpoint. A missing file yields an empty map.
pub(crate) async fn read_offsets<D: Disk>(
    disk: &D,
    path: &Path,
) -> Result<OffsetCheckpoint, CheckpointError> {
    let text = read_text(disk, path).await?.unwrap_or_default();
    let entries = decode_lines(&text, |fields| match fields {
        [topic, index, offset] => {
            let index = PartitionIndex(index.parse().ok()?);
            Some((PartitionName::new(*topic, index), Offset(offset.parse().ok()?)))
        }
        _ => None,
    });
    Ok(entries.map_err(|why| malformed(path, why))?.into_iter().collect())
}

/// Replaces an offset checkpoint.
pub(crate) async fn write_offsets<D: Disk>(
    disk: &D,
    name: &str,
    offsets: &OffsetCheckpoint,
) -> Result<(), DiskError> {
    replace(disk, Path::new(""), name, encode_lines(offset_lines(offsets))).await
}

/// As [`write_offsets`], with a checksum.
pub(crate) async fn write_checked_offsets<D: Disk>(
    disk: &D,
    name: &str,
    offsets: &OffsetCheckpoint,
) -> Result<(), DiskError> {
    replace(disk, Path::new(""), name, encode_checked_lines(offset_lines(offsets))).await
}

/// Each move between log directories writes the lines of all logs, so they need no allocation.
fn offset_lines(offsets: &OffsetCheckpoint) -> impl ExactSizeIterator<Item = impl fmt::Display> {
    offsets.iter().map(|(name, offset)| {
        fmt::from_fn(move |f| {
            f.write_str(&name.topic)?;
            f.write_char(' ')?;
            fmt::Display::fmt(&name.index.0, f)?;
            f.write_char(' ')?;
            fmt::Display::fmt(&offset.0, f)
        })
    })
}

/// The end of the last line of a file with this content.
fn checksum_text(content: &str) -> String {
    let crc = records::batch::crc32c_append(0, content.as_bytes());
    let bits: String = (0..32).rev().map(|bit| if crc >> bit & 1 == 1 { '\t' } else { ' ' }).collect();
    format!(" {bits}\n")
}

#[cfg(test)]
#[path = "checkpoint_test.rs"]
mod tests;
