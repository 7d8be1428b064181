//! Finds the bytes of the journal whose corruption loses records, and must be detected by the next start.

use super::{Files, LOG_STARTS, checkpoint, logs};
use crate::oracle::journal::{Journal, salt};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

/// The batches that no segment has, and the tables of their frames. It leaves out the last frame of each
/// file, whose corruption may look like a torn write.
pub fn needed(files: &Files) -> Vec<(PathBuf, Range<u64>)> {
    let journal = Journal::read(files);
    let paths: BTreeMap<u64, &String> = files.keys().filter_map(|path| Some((salt(path)?, path))).collect();
    let mut found = Vec::new();
    for log in logs(files, &checkpoint(files, LOG_STARTS)) {
        for entry in journal.entries_of(files, log.dir) {
            if entry.to > log.end && !entry.batches.is_empty() && journal.is_followed(entry) {
                for range in [entry.table.clone(), entry.position..entry.position + entry.batches.len()] {
                    found.push((PathBuf::from(paths[&entry.salt]), range.start as u64..range.end as u64));
                }
            }
        }
    }
    found
}
