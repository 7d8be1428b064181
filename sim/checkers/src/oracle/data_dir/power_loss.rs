//! Reads the logs that a power loss would leave just after a broker has removed, renamed or truncated a file.
//!
//! It reads only the logs that the file belongs to, and the journal only if their segments end too early.

use super::{Files, LOG_STARTS, Log, METADATA, checkpoint, continue_from_journal, key, logs};
use crate::checkers::quorum::committed;
use crate::oracle::journal::{Journal, salt};
use crate::oracle::metadata;
use model::{Offset, PartitionKey};
use records::batch::{BatchHeader, records, split};
use sim_runtime::disk::Removal;
use std::collections::BTreeMap;

const TOKEN: &str = ".journal-token";
const SNAPSHOT: &str = ".checkpoint";
const TOPIC_ID: &str = "partition.metadata";

/// The kind of a file that recovery needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileKind {
    /// A segment, or a file that tells recovery which segments count.
    Segment,
    /// A journal file.
    Journal,
    /// A log's token for the journal.
    Token,
    /// A metadata snapshot.
    Snapshot,
}

impl FileKind {
    /// `None` if no record depends on the file.
    pub fn of(removal: &Removal<'_>) -> Option<FileKind> {
        // Only the rename of its `.log` file commits a compacted segment.
        if removal.renamed_to.is_some_and(|to| to.to_string_lossy().ends_with("index.swap")) {
            return None;
        }
        let mut paths = [removal.path].into_iter().chain(removal.renamed_to);
        paths.find_map(|path| FileKind::of_name(path.file_name()?.to_str()?))
    }

    fn of_name(name: &str) -> Option<FileKind> {
        match name.rsplit_once('.')? {
            (_, "log" | "cleaned" | "start-over") | ("partition", "metadata") => Some(FileKind::Segment),
            (stem, "swap") if stem.ends_with(".log") => Some(FileKind::Segment),
            (_, "journal") => Some(FileKind::Journal),
            (_, "journal-token") => Some(FileKind::Token),
            (_, "checkpoint") => Some(FileKind::Snapshot),
            _ => None,
        }
    }
}

/// One log after the power loss.
#[derive(Clone, Debug)]
pub struct SurvivingLog {
    pub partition: PartitionKey,
    pub start: Offset,
    /// `None` if the log continues beyond every record that depends on the file.
    pub end: Option<Offset>,
    /// The end of the latest valid snapshot, or 0.
    pub snapshot_end: Offset,
    /// If the operation completes a compaction: the missing records that are the last of their keys.
    pub lost_keys: Option<Vec<Offset>>,
}

/// The logs that depend on the file.
pub fn read(removal: &Removal<'_>) -> Vec<SurvivingLog> {
    let mut reader = Reader { removal, journal: None };
    let path = removal.path.to_string_lossy();
    let logs = dependents(removal, &path).into_iter().filter_map(|(dir, below)| reader.log(dir, below));
    logs.collect()
}

/// The directories of the logs that depend on a file, each with an offset from which no record does.
fn dependents<'a>(removal: &Removal<'a>, path: &'a str) -> Vec<(&'a str, i64)> {
    if let Some((dir, name)) = path.rsplit_once('/') {
        let base =
            |name: &str| name.split_once('.').filter(|_| !name.ends_with(TOKEN))?.0.parse::<i64>().ok();
        let active = removal.live_names(dir).filter(|name| name.ends_with(".log")).last().and_then(base);
        let later = active.filter(|active| base(name).is_some_and(|base| base < *active));
        return vec![(dir, later.unwrap_or(i64::MAX))];
    }
    let removed = Journal::read(&Files::from([(path.to_owned(), removal.contents())]));
    let dependent = |dir| {
        let tokens = Files::from_iter(removal.surviving_files(dir, |name| name.ends_with(TOKEN)));
        let below = match removal.verb {
            "truncated" => i64::MAX,
            _ => removed.entries_of(&tokens, dir).map(|entry| entry.to).max()?,
        };
        Some((dir, below))
    };
    removal.live_names("").filter_map(dependent).collect()
}

struct Reader<'a> {
    removal: &'a Removal<'a>,
    journal: Option<Journal>,
}

impl Reader<'_> {
    /// `None` if the directory is not a partition's, as after its rename for deletion.
    fn log(&mut self, dir: &str, needed_below: i64) -> Option<SurvivingLog> {
        let removal = self.removal;
        // The directory of the metadata log has no file with a topic ID.
        let partition = if dir.starts_with(METADATA) {
            committed::METADATA
        } else {
            key(&Files::from_iter(removal.live_files(dir, |name| name == TOPIC_ID)), dir)?
        };
        let mut files =
            Files::from_iter(removal.surviving_files(dir, |name| FileKind::of_name(name).is_some()));
        files.extend(removal.surviving_files("", |name| name == LOG_STARTS));
        let is_swap = removal.renamed_to.is_some_and(|to| to.to_string_lossy().ends_with(".log.swap"));
        if is_swap {
            // The worst case has the renames of the indexes too. Without them, recovery rolls the swap back.
            files.retain(|path, _| !path.ends_with("index.cleaned"));
        }
        let mut log = logs(&files, &checkpoint(&files, LOG_STARTS)).pop().unwrap_or(Log {
            dir,
            segments: Vec::new(),
            start: 0,
            end: 0,
        });
        let commits_swap = is_swap && !files.keys().any(|path| path.ends_with(".cleaned"));
        let lost_keys = commits_swap.then(|| self.lost_keys(&files, &log));
        let mut end = Some(log.end);
        if files.keys().any(|path| path.ends_with(TOKEN)) {
            end = (log.end < needed_below).then(|| {
                continue_from_journal(&mut log, &files, self.journal());
                log.end
            });
        }
        let snapshot_end =
            dir.starts_with(METADATA).then(|| snapshot_end(&files)).flatten().unwrap_or_default();
        Some(SurvivingLog {
            partition,
            start: Offset(log.start),
            end: end.map(Offset),
            snapshot_end,
            lost_keys,
        })
    }

    fn journal(&mut self) -> &Journal {
        self.journal.get_or_insert_with(|| {
            let wanted = |name: &str| salt(name).is_some();
            let files = Files::from_iter(self.removal.surviving_files("", wanted));
            Journal::read(&files)
        })
    }

    /// Compares the log with the segments that the cleaner has read and not yet removed. The cleaner
    /// may remove a key's last record only if that is a tombstone or in an aborted transaction.
    fn lost_keys(&self, files: &Files, log: &Log<'_>) -> Vec<Offset> {
        let mut last = BTreeMap::new();
        for (_, bytes) in self.removal.live_files(log.dir, |name| name.ends_with(".log")) {
            for batch in split(bytes).map_while(Result::ok) {
                let is_plain = BatchHeader::parse(&batch).is_ok_and(|header| !header.is_transactional());
                for record in records(&batch).map_while(Result::ok) {
                    let stays = is_plain && record.key.is_some() && record.value.is_some();
                    last.insert(record.key, stays.then_some(record.offset));
                }
            }
        }
        let find_record = |offset: &Offset| {
            let holder = log.segments.iter().rfind(|segment| segment.base <= offset.0)?;
            let batch = holder.batches.iter().find(|batch| batch.last >= offset.0)?;
            // An unfinished compaction leaves both files, and the checksum tells which one the log has.
            let copies = [".log.swap", ".log"].map(|suffix| files.get(&format!("{}{suffix}", holder.stem)));
            let range = batch.position as usize..(batch.position + batch.len) as usize;
            let bytes = copies.into_iter().flatten().filter(|bytes| bytes.len() >= range.end);
            let mut bytes = bytes.map(|bytes| bytes.slice(range.clone()));
            let bytes = bytes.find(|bytes| BatchHeader::parse(bytes).is_ok_and(|it| it.crc == batch.crc))?;
            records(&bytes).map_while(Result::ok).find(|record| record.offset == *offset)
        };
        let in_log = last.into_values().flatten().filter(|offset| (log.start..log.end).contains(&offset.0));
        in_log.filter(|offset| find_record(offset).is_none()).collect()
    }
}

fn snapshot_end(files: &Files) -> Option<Offset> {
    let (path, _) =
        files.iter().rfind(|(path, bytes)| path.ends_with(SNAPSHOT) && metadata::snapshot(bytes).is_ok())?;
    Some(metadata::snapshot_id(path.rsplit_once('/')?.1)?.0)
}
