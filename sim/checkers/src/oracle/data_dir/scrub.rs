//! Checks every derived file of a data directory against the segments.

use super::{
    Files, LOG_STARTS, Log, METADATA, RECOVERY_POINTS, Segment, SegmentBatch, checkpoint, is_compacted, logs,
    start_over_marker,
};
use crate::checkers::InconsistentFile;
use crate::oracle::producers::{self, EXPIRATION_MS, ProducerBatch};
use crate::oracle::transactions::Transactions;
use crate::oracle::{journal, metadata};
use std::collections::BTreeMap;

/// Finds the files that are inconsistent with the segments after a clean shutdown.
/// Producers may have expired by the wall clock time `now_ms`.
pub fn scrub(files: &Files, now_ms: i64) -> Vec<InconsistentFile> {
    let mut found = Vec::new();
    let starts = checkpoint(files, LOG_STARTS);
    let logs = logs(files, &starts);
    for log in &logs {
        scrub_log(files, log, &mut found);
        let transactions = scrub_transactions(files, log, &mut found);
        scrub_producers(files, log, &transactions, now_ms, &mut found);
    }
    for (path, bytes) in files {
        if start_over_marker(path).is_some() {
            found.push(inconsistent(path, "a log replacement was left unfinished"));
        }
        if journal::salt(path).is_some() && files.contains_key(".kafka_cleanshutdown") {
            found.push(inconsistent(path, "a journal file is left after a clean shutdown"));
        }
        if path.ends_with(".checkpoint")
            && let Err(why) = metadata::snapshot(bytes)
        {
            found.push(inconsistent(path, why));
        }
    }
    for log in logs.iter().filter(|log| log.dir.starts_with(METADATA) && log.start > 0) {
        let ends = files.keys().filter_map(|path| snapshot_end(path, log.dir));
        let first = ends.min();
        if first != Some(log.start) {
            let why = format!("the log starts at {}, but the first snapshot ends at {first:?}", log.start);
            found.push(inconsistent(log.dir, why));
        }
    }
    let ends: BTreeMap<&str, i64> = logs.iter().map(|log| (log.dir, log.end)).collect();
    for name in [RECOVERY_POINTS, LOG_STARTS, "replication-offset-checkpoint"] {
        for (dir, offset) in checkpoint(files, name) {
            match ends.get(dir.as_str()) {
                Some(end) if (0..=*end).contains(&offset) => {}
                Some(end) => found.push(inconsistent(
                    name,
                    format!("the checkpoint of {dir} is {offset}, but its log ends at {end}"),
                )),
                None => found.push(inconsistent(name, format!("{dir} has a checkpoint but no log"))),
            }
        }
    }
    found
}

/// The end offset of the snapshot at `path`; `None` if it is not a snapshot in `dir`.
fn snapshot_end(path: &str, dir: &str) -> Option<i64> {
    let name = path.strip_prefix(dir)?.strip_prefix('/')?;
    metadata::snapshot_id(name).map(|(end, _)| end.0)
}

fn inconsistent(path: impl Into<String>, why: impl Into<String>) -> InconsistentFile {
    InconsistentFile { path: path.into(), why: why.into() }
}

fn scrub_log(files: &Files, log: &Log<'_>, found: &mut Vec<InconsistentFile>) {
    for segment in &log.segments {
        if segment.rest > 0 {
            let why =
                format!("{} trailing bytes are not part of the log, which ends at {}", segment.rest, log.end);
            found.push(inconsistent(format!("{}.log", segment.stem), why));
        }
        let path = format!("{}.index", segment.stem);
        if let Some(why) = files.get(&path).and_then(|bytes| check_offset_index(segment, bytes)) {
            found.push(inconsistent(path, why));
        }
        let path = format!("{}.timeindex", segment.stem);
        if let Some(why) = files.get(&path).and_then(|bytes| check_time_index(segment, bytes)) {
            found.push(inconsistent(path, why));
        }
    }
    let path = format!("{}/leader-epoch-checkpoint", log.dir);
    let has_prefix = files.contains_key(&format!("{}/remote-prefix", log.dir));
    if let Some(why) = files.get(&path).and_then(|bytes| check_epoch_checkpoint(log, bytes, has_prefix)) {
        found.push(inconsistent(path, why));
    }
}

/// Checks the transaction index of each segment. A missing file has no entries.
/// The first offset on disk, or the end of the gap that a repair has left below the log start offset.
fn first_stored(log: &Log<'_>) -> i64 {
    let base = log.segments.first().map_or(log.end, |segment| segment.base);
    let batches = log.segments.iter().flat_map(|it| &it.batches).take_while(|it| it.base <= log.start);
    batches
        .fold((base, base), |(first, end), it| (if it.base > end { it.base } else { first }, it.last + 1))
        .0
}

fn scrub_transactions(files: &Files, log: &Log<'_>, found: &mut Vec<InconsistentFile>) -> Transactions {
    let first = first_stored(log);
    let contents = log.segments.iter().filter_map(|segment| files.get(&format!("{}.log", segment.stem)));
    let transactions = Transactions::read(first, contents);
    for segment in &log.segments {
        let (path, last) = (format!("{}.txnindex", segment.stem), segment.batches.last());
        let (end, bytes) =
            (last.map_or(0, |batch| batch.last + 1), files.get(&path).cloned().unwrap_or_default());
        found.extend(transactions.check_index(segment.base, end, &bytes).map(|why| inconsistent(path, why)));
    }
    transactions
}

fn scrub_producers(
    files: &Files,
    log: &Log<'_>,
    transactions: &Transactions,
    now_ms: i64,
    found: &mut Vec<InconsistentFile>,
) {
    let inside = format!("{}/", log.dir);
    for (path, bytes) in files.range(inside.clone()..).take_while(|(path, _)| path.starts_with(&inside)) {
        let name = path.strip_prefix(&inside);
        let Some(at) = name.and_then(|name| name.strip_suffix(".snapshot")?.parse::<i64>().ok()) else {
            continue;
        };
        let first = first_stored(log);
        let batches = log.segments.iter().flat_map(|segment| &segment.batches);
        let entry =
            |batch: &SegmentBatch| Some((batch.producer?, batch.max_timestamp <= now_ms - EXPIRATION_MS));
        let below: Vec<ProducerBatch> = batches.filter(|batch| batch.last < at).filter_map(entry).collect();
        if at > log.end {
            found.push(inconsistent(path, format!("the snapshot is beyond the log end offset {}", log.end)));
        } else if is_compacted(log.dir) {
            // Earlier snapshots may refer to batches that compaction removed. Each producer's last batch is
            // always kept.
            if let Some(why) = (at == log.end).then(|| producers::check_last_batches(bytes, &below)).flatten()
            {
                found.push(inconsistent(path, why));
            }
        } else if let Some(why) = producers::check_snapshot(bytes, first, &below)
            .or_else(|| transactions.check_snapshot(at, &producers::open_transactions(bytes)))
        {
            found.push(inconsistent(path, why));
        }
    }
}

/// Checks an offset index. Each entry is a relative offset and a position (both u32), and the batch at that
/// position must contain the offset.
fn check_offset_index(segment: &Segment<'_>, bytes: &[u8]) -> Option<String> {
    if !bytes.len().is_multiple_of(8) {
        return Some(format!("length {} is not a multiple of the 8-byte entry size", bytes.len()));
    }
    let mut before = None;
    for entry in bytes.chunks_exact(8) {
        let offset = segment.base + i64::from(u32::from_be_bytes(entry[..4].try_into().expect("4 bytes")));
        let position = u64::from(u32::from_be_bytes(entry[4..].try_into().expect("4 bytes")));
        if before.is_some_and(|(o, p)| offset <= o || position <= p) {
            return Some(format!("the entry for offset {offset} at position {position} is out of order"));
        }
        before = Some((offset, position));
        let at = segment.batches.binary_search_by_key(&position, |b| b.position);
        if at.is_ok_and(|n| segment.batches[n].last < offset) {
            return Some(format!("{EARLY_INDEX_ENTRY}: offset {offset} is after the one at {position}"));
        }
        if !at.is_ok_and(|n| (segment.batches[n].base..=segment.batches[n].last).contains(&offset)) {
            return Some(format!("offset {offset} is not in a batch that begins at {position}"));
        }
    }
    None
}

/// How the finding begins for an offset index entry that only makes a lookup scan more batches.
pub const EARLY_INDEX_ENTRY: &str = "an entry points to an earlier batch";

/// Checks a time index. Each entry is a timestamp (i64) and a relative offset (u32). The batch at that offset
/// must have that maximum timestamp, and no earlier batch may have a later one.
fn check_time_index(segment: &Segment<'_>, bytes: &[u8]) -> Option<String> {
    if !bytes.len().is_multiple_of(12) {
        return Some(format!("length {} is not a multiple of the 12-byte entry size", bytes.len()));
    }
    let mut before = None;
    for entry in bytes.chunks_exact(12) {
        let timestamp = i64::from_be_bytes(entry[..8].try_into().expect("8 bytes"));
        let offset = segment.base + i64::from(u32::from_be_bytes(entry[8..].try_into().expect("4 bytes")));
        if before.is_some_and(|(t, o)| timestamp <= t || offset < o) {
            return Some(format!("the entry for timestamp {timestamp} at offset {offset} is out of order"));
        }
        before = Some((timestamp, offset));
        let Some(at) = segment.batches.iter().position(|b| (b.base..=b.last).contains(&offset)) else {
            return Some(format!("offset {offset} is not in this segment"));
        };
        let max_so_far = segment.batches[..=at].iter().map(|b| b.max_timestamp).max().unwrap_or(-1);
        if segment.batches[at].max_timestamp != timestamp || max_so_far != timestamp {
            return Some(format!(
                "offset {offset} is indexed with timestamp {timestamp}, but its batch has {} and the \
                 maximum so far is {max_so_far}",
                segment.batches[at].max_timestamp
            ));
        }
    }
    None
}

/// Checks a leader epoch checkpoint. It has one line (epoch, start offset) for each epoch change in the
/// batches, and at most one more for an epoch without batches. The epochs of a remote prefix precede those.
fn check_epoch_checkpoint(log: &Log<'_>, bytes: &[u8], has_prefix: bool) -> Option<String> {
    let mut checkpointed = epoch_entries(bytes);
    if has_prefix && let Some(first) = checkpointed.iter().rposition(|(_, start)| *start <= log.start) {
        checkpointed.drain(..first);
        checkpointed[0].1 = log.start;
    }
    let mut derived: Vec<(i32, i64)> = Vec::new();
    for batch in log.segments.iter().flat_map(|s| &s.batches).filter(|b| b.last >= log.start) {
        if derived.last().is_none_or(|(epoch, _)| *epoch != batch.epoch) {
            derived.push((batch.epoch, batch.base.max(log.start)));
        }
    }
    let written: Vec<(i32, i64)> =
        checkpointed.iter().copied().filter(|(_, start)| *start < log.end).collect();
    let unwritten: Vec<(i32, i64)> =
        checkpointed.iter().copied().filter(|(_, start)| *start >= log.end).collect();
    let wrong = match is_compacted(log.dir) {
        // Compaction may have removed the first batches of an epoch, or all of them.
        true => derived.iter().any(|(epoch, from)| {
            checkpointed.iter().rfind(|(_, start)| start <= from).is_none_or(|(known, _)| known != epoch)
        }),
        false => written != derived,
    };
    if wrong || unwritten.iter().any(|(_, start)| *start > log.end) || unwritten.len() > 1 {
        return Some(format!(
            "the checkpoint has epochs {checkpointed:?}, but the batches have {derived:?} and the log \
             ends at {}",
            log.end
        ));
    }
    None
}

fn epoch_entries(bytes: &[u8]) -> Vec<(i32, i64)> {
    let text = String::from_utf8_lossy(bytes);
    let lines = text.trim_end().lines().skip(2).filter_map(|line| line.split_once(' '));
    lines.filter_map(|(epoch, start)| Some((epoch.parse().ok()?, start.parse().ok()?))).collect()
}

/// Checks the leader epoch checkpoint of an open log against its batches below `below`. Recovery rebuilds a
/// missing file.
pub(super) fn check_epochs_below(files: &Files, log: &Log<'_>, below: i64) -> Option<String> {
    let path = format!("{}/leader-epoch-checkpoint", log.dir);
    let entries = epoch_entries(files.get(&path)?);
    let batches = log.segments.iter().flat_map(|segment| &segment.batches);
    batches.filter(|batch| batch.base >= log.start && batch.last < below).find_map(|batch| {
        let (epoch, _) = entries.iter().rfind(|(_, start)| *start <= batch.base)?;
        (*epoch != batch.epoch)
            .then(|| format!("{path} has {entries:?}, but offset {} has epoch {}", batch.base, batch.epoch))
    })
}

/// Checks the indexes of each segment whose batches reach the next segment. Recovery rebuilds a missing file.
pub(super) fn check_sealed_indexes(files: &Files, log: &Log<'_>) -> Option<String> {
    log.segments.iter().zip(log.segments.iter().skip(1)).find_map(|(segment, next)| {
        segment.batches.last().filter(|batch| batch.last + 1 == next.base)?;
        let offsets = files.get(&format!("{}.index", segment.stem))?;
        let times = files.get(&format!("{}.timeindex", segment.stem))?;
        let highest = segment.batches.iter().map(|batch| batch.max_timestamp).max().filter(|it| *it >= 0);
        let last =
            times.rchunks_exact(12).next().and_then(|it| it.first_chunk()).map(|it| i64::from_be_bytes(*it));
        let why = check_offset_index(segment, offsets).or_else(|| check_time_index(segment, times)).or_else(
            || (last != highest).then(|| format!("the last timestamp is {last:?} instead of {highest:?}")),
        )?;
        Some(format!("the fsynced indexes of {}.log: {why}", segment.stem))
    })
}
