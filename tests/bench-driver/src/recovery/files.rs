//! Inspects and changes the files of a stopped node.

use crate::Outcome;
use rustix::fs::{Advice, fadvise};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// A frame of the journal starts at a multiple of this.
const BLOCK: usize = 4096;
/// The first bytes of a frame, without the version.
const FRAME_MAGIC: &[u8] = b"TMJ";
/// The position of a frame's first entry.
const FIRST_ENTRY: usize = 12;
const ENTRY_BYTES: usize = 32;
const BATCH_HEADER_BYTES: usize = 61;

/// The part of a journal frame that gets a changed bit.
#[derive(Clone, Copy)]
pub(super) enum FramePart {
    Entry,
    Record,
}

/// Evicts the clean pages of all files below `dir` from the page cache.
pub(crate) fn evict(dir: &Path) -> Outcome {
    for_each_file(dir, &mut |path| evict_file(path))
}

/// Evicts the clean pages of one file.
pub(crate) fn evict_file(path: &Path) -> std::io::Result<()> {
    Ok(fadvise(File::open(path)?, 0, None, Advice::DontNeed)?)
}

/// The sizes of the topics' segments.
pub(super) fn segment_sizes(dir: &Path) -> Result<BTreeMap<PathBuf, u64>, String> {
    let mut sizes = BTreeMap::new();
    for_each_file(dir, &mut |path| {
        if has_extension(path, "log") && !path.starts_with(dir.join("__cluster_metadata-0")) {
            sizes.insert(path.to_owned(), fs::metadata(path)?.len());
        }
        Ok(())
    })?;
    Ok(sizes)
}

/// Leaves the files of a killed node as a power loss would, if its segments were last fsynced at `sizes`.
pub(super) fn lose_power(dir: &Path, sizes: &BTreeMap<PathBuf, u64>) -> Outcome {
    for (path, size) in sizes {
        File::options().write(true).open(path).and_then(|file| file.set_len(*size)).map_err(at(path))?;
    }
    let boot = dir.join(".tidemark-boot");
    fs::remove_file(&boot).map_err(at(&boot))
}

/// Changes one bit in the middle frame of the oldest journal file.
pub(super) fn corrupt_journal(dir: &Path, part: FramePart) -> Outcome {
    let paths = fs::read_dir(dir).map_err(at(dir))?.flatten().map(|entry| entry.path());
    let path = paths.filter(|path| has_extension(path, "journal")).min().ok_or("the node has no journal")?;
    let mut content = fs::read(&path).map_err(at(&path))?;
    let position =
        position_in_middle_frame(&content, part).ok_or("the journal has fewer than three frames")?;
    content[position] ^= 1;
    fs::write(&path, content).map_err(at(&path))
}

fn position_in_middle_frame(journal: &[u8], part: FramePart) -> Option<usize> {
    let starts = (0..journal.len()).step_by(BLOCK).filter(|at| journal[*at..].starts_with(FRAME_MAGIC));
    let starts: Vec<usize> = starts.collect();
    let [start, _, ..] = starts[starts.len() / 2..] else { return None };
    match part {
        FramePart::Entry => Some(start + FIRST_ENTRY),
        FramePart::Record => {
            let entries = u32::from_be_bytes(*journal[start + FIRST_ENTRY - 4..].first_chunk()?) as usize;
            Some(start + FIRST_ENTRY + entries * ENTRY_BYTES + BATCH_HEADER_BYTES)
        }
    }
}

fn for_each_file(dir: &Path, visit: &mut dyn FnMut(&Path) -> io::Result<()>) -> Outcome {
    for entry in fs::read_dir(dir).map_err(at(dir))? {
        let path = entry.map_err(at(dir))?.path();
        if path.is_dir() { for_each_file(&path, visit)? } else { visit(&path).map_err(at(&path))? }
    }
    Ok(())
}

fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension().is_some_and(|found| found == extension)
}

fn at(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}

#[cfg(test)]
#[path = "files_test.rs"]
mod tests;
