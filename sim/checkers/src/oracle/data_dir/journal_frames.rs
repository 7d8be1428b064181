//! Finds the bytes of the journal whose corruption loses records, and must be detected by the next start.

use super::{Files, LOG_STARTS, checkpoint, logs};
use crate::oracle::journal::{Journal, salt};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

/// The batches that no segment has, and the tables of their frames, which a copy must replace.
/// It leaves out the last frame of each
/// file, whose corruption may look like a torn write.
///
/// No later entry of a log reveals the loss of its last one, so the broker needs other evidence there. The
/// ranges of the last entries are repeated, so that a uniform choice takes one of them in most cases.
pub fn needed(files: &Files) -> Vec<(PathBuf, Range<u64>)> {
    let journal = Journal::read(files);
    let paths: BTreeMap<u64, &String> = files.keys().filter_map(|path| Some((salt(path)?, path))).collect();
    let (mut found, mut last) = (Vec::new(), Vec::new());
    for log in logs(files, &checkpoint(files, LOG_STARTS)) {
        let mut entries = journal
            .entries_of(files, log.dir)
            .filter(|it| it.to > log.end && !it.batches.is_empty())
            .peekable();
        while let Some(entry) = entries.next() {
            if !journal.is_followed(entry) {
                continue;
            }
            let [table, batches] =
                [entry.table.clone(), entry.position..entry.position + entry.batches.len()]
                    .map(|range| (PathBuf::from(paths[&entry.salt]), range.start as u64..range.end as u64));
            if entries.peek().is_none() {
                last.extend([batches.clone(), table.clone(), batches.clone()]);
            }
            found.extend([table, batches]);
        }
    }
    let repeats = 2 * found.len();
    found.extend(last.into_iter().cycle().take(repeats));
    found
}
