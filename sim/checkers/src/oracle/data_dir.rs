//! The simulator's independent parser for a data directory, written from Kafka's file formats without the
//! broker's code. It computes what a broker should recover.

pub mod journal_frames;
pub mod power_loss;
pub mod reports;
mod scrub;

pub use scrub::{EARLY_INDEX_ENTRY, scrub};

use super::cleanup::{LogSummary, SegmentSummary};
use super::journal::Journal;
use super::metadata::DIR as METADATA;
use super::producers::ProducerEntry;
use super::replica_dirs::FUTURE;
use super::{metadata, producers};
use crate::checkers::{Batch, Metadata, Replayed};
use crate::history::COMPACTED;
use bytes::Bytes;
use model::{LeaderEpoch, LogEnd, Offset, PartitionIndex, PartitionKey, TopicId};
use records::batch::{BatchHeader, CRC_COVERS_FROM, HEADER_LEN, check_crc};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

/// The checkpoint file of log start offsets.
pub const LOG_STARTS: &str = "log-start-offset-checkpoint";
/// The prefix of the directories of the offsets topic.
const OFFSETS: &str = "__consumer_offsets-";
/// The checkpoint file of recovery points.
const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";

/// Whether the partition in `dir` is compacted. Such a log may have gaps between batches, but not between
/// segments.
pub(crate) fn is_compacted(dir: &str) -> bool {
    [OFFSETS, "__transaction_state-", "_schemas-", COMPACTED].iter().any(|prefix| dir.starts_with(prefix))
}

/// A directory tree: path relative to its root, with `/`, and contents.
pub type Files = BTreeMap<String, Bytes>;

/// One segment as replayed.
struct Segment<'a> {
    base: i64,
    /// Path without the extension.
    stem: &'a str,
    batches: Vec<SegmentBatch>,
    /// The bytes of each.
    contents: Vec<Bytes>,
    /// Bytes after the last valid batch.
    rest: usize,
}

/// A batch and its position in the segment.
#[derive(Clone, Copy)]
struct SegmentBatch {
    position: u64,
    len: u64,
    base: i64,
    last: i64,
    epoch: i32,
    crc: u32,
    max_timestamp: i64,
    producer: Option<ProducerEntry>,
}

impl SegmentBatch {
    fn new(header: &BatchHeader, position: usize) -> SegmentBatch {
        SegmentBatch {
            position: position as u64,
            len: header.total_len() as u64,
            base: header.base_offset.0,
            last: header.last_offset().0,
            epoch: header.leader_epoch.0,
            crc: header.crc,
            max_timestamp: header.max_timestamp.0,
            producer: producers::signature(header),
        }
    }
}

/// One partition as replayed.
struct Log<'a> {
    dir: &'a str,
    segments: Vec<Segment<'a>>,
    start: i64,
    end: i64,
}

/// The state that a broker should recover from a data directory.
#[derive(Debug, Default)]
pub struct Replay {
    /// The log of each partition.
    pub logs: BTreeMap<PartitionKey, Replayed>,
    /// The cluster metadata.
    pub metadata: Metadata,
}

/// Computes the state that a broker should recover from these files.
///
/// A directory with records but without `partition.metadata` belongs to the topic of its name in `topics`,
/// as in Kafka. A disk that ignores fsync can lose that file.
pub fn replay(files: &Files, topics: &BTreeMap<String, TopicId>) -> Replay {
    let starts = checkpoint(files, LOG_STARTS);
    let mut replay = Replay::default();
    let journal = Journal::read(files);
    for mut log in logs(files, &starts) {
        continue_from_journal(&mut log, files, &journal);
        if log.dir.starts_with(METADATA) {
            replay.metadata = metadata::read(files, log.dir, Offset(log.start), batches(&log));
        }
        if let Some(key) = key(files, log.dir).or_else(|| key_by_name(files, &log, topics)) {
            let batches = batches(&log).into_iter().map(|(batch, ..)| batch).collect();
            let (start, end) = (Offset(log.start), LogEnd(Offset(log.end)));
            let all = log.segments.iter().flat_map(|segment| segment.batches.iter().zip(&segment.contents));
            let contents =
                all.filter(|(it, _)| it.base >= log.start).map(|(_, bytes)| bytes.clone()).collect();
            let end_after_repair = end_after_repair(&log, files, &journal);
            replay.logs.insert(key, Replayed { start, end, end_after_repair, batches, contents });
        }
    }
    replay
}

/// The checkpointed log start offsets. That of a tiered log may be below its first segment.
pub fn checkpointed_starts(files: &Files) -> impl Iterator<Item = (PartitionKey, Offset)> {
    checkpoint(files, LOG_STARTS)
        .into_iter()
        .filter_map(|(dir, start)| Some((key(files, &dir)?, Offset(start))))
}

/// The end of a log whose valid prefix ends within its listed segments. A start does not read those.
fn end_after_repair(log: &Log<'_>, files: &Files, journal: &Journal) -> Option<LogEnd> {
    let listed = listed_end(files, log.dir).filter(|listed| *listed > log.end)?;
    let parts = files.iter().filter_map(|(path, bytes)| {
        let (dir, stem, base) = segment(path, "")?;
        (dir == log.dir && base >= listed).then_some((base, stem, bytes))
    });
    let mut rest = replay_log(log.dir, parts.collect(), Some(listed));
    continue_from_journal(&mut rest, files, journal);
    Some(LogEnd(Offset(rest.end)))
}

/// Appends the batches that only the journal has, as one more segment.
fn continue_from_journal(log: &mut Log<'_>, files: &Files, journal: &Journal) {
    let mut segment =
        Segment { base: log.end, stem: log.dir, batches: Vec::new(), contents: Vec::new(), rest: 0 };
    for entry in journal.entries_of(files, log.dir) {
        let mut rest = &entry.batches[..];
        while let Some((header, len)) = batch_at(rest).filter(|_| entry.from <= log.end) {
            if header.base_offset.0 >= log.end {
                segment.batches.push(SegmentBatch::new(&header, 0));
                segment.contents.push(entry.batches.slice_ref(&rest[..len]));
                log.end = header.next_offset().0;
            }
            rest = &rest[len..];
        }
    }
    log.segments.push(segment);
}

/// The segments of every log in these files. `cleaned` gives the offset up to which a log is compacted, for
/// which the checkpoint file is only a lower bound.
pub fn summaries(files: &Files, cleaned: impl Fn(PartitionKey) -> Offset) -> Vec<LogSummary> {
    let segment = |segment: &Segment<'_>| SegmentSummary {
        base: segment.base,
        end: segment.batches.last().map_or(segment.base, |batch| batch.last + 1),
        bytes: segment.batches.iter().map(|batch| batch.len).sum(),
        latest_ms: segment.batches.iter().map(|batch| batch.max_timestamp).max(),
    };
    let log = |log: &Log<'_>| LogSummary {
        dir: log.dir.to_string(),
        start: log.start,
        cleaned: key(files, log.dir).map_or(0, |key| cleaned(key).0),
        segments: log.segments.iter().map(segment).collect(),
    };
    logs(files, &checkpoint(files, LOG_STARTS)).iter().map(log).collect()
}

/// The byte ranges in which the next startup must detect corruption: the checksummed part of each batch after
/// the recovery point and the listed segments. Excludes the metadata log, which a broker cannot run without.
pub fn unproven(files: &Files) -> Vec<(PathBuf, Range<u64>)> {
    let points = checkpoint(files, RECOVERY_POINTS);
    let mut found = Vec::new();
    for log in logs(files, &checkpoint(files, LOG_STARTS)) {
        if log.dir.starts_with(METADATA) {
            continue;
        }
        let point = points.get(log.dir).copied().max(listed_end(files, log.dir)).unwrap_or(0);
        for segment in &log.segments {
            for placed in segment.batches.iter().filter(|placed| placed.base >= point) {
                let covered = placed.position + CRC_COVERS_FROM as u64..placed.position + placed.len;
                found.push((PathBuf::from(format!("{}.log", segment.stem)), covered));
            }
        }
    }
    found
}

/// The highest end offset in a log's segment list, or in the list that a swap has prepared.
fn listed_end(files: &Files, dir: &str) -> Option<i64> {
    let read = |name: &str| str::from_utf8(files.get(&format!("{dir}/{name}"))?).ok();
    let lists = ["segment-list.deleted", "segment-list.next.deleted"].into_iter().filter_map(read);
    let end = |line: &str| line.strip_prefix("segment ")?.split(' ').nth(1)?.parse().ok();
    lists.flat_map(str::lines).filter_map(end).max()
}

/// Whether `text`, the contents of a `partition.metadata` file, names this topic.
fn is_of(text: &[u8], topic: TopicId) -> bool {
    std::str::from_utf8(text).is_ok_and(|text| topic_id(text) == Some(topic))
}

fn topic_id(text: &str) -> Option<TopicId> {
    let id = text.lines().find_map(|line| line.strip_prefix("topic_id: "))?;
    id.trim().parse().ok().map(TopicId)
}

/// A log's batches, from its start, each with its segment's path and its position there.
fn batches(log: &Log<'_>) -> Vec<(Batch, String, u64)> {
    let of = |segment: &Segment<'_>| {
        let path = format!("{}.log", segment.stem);
        let batch = move |placed: &SegmentBatch| {
            let (base, end) = (Offset(placed.base), Offset(placed.last + 1));
            let batch = Batch { base, end, epoch: LeaderEpoch(placed.epoch), crc: placed.crc };
            (batch, path.clone(), placed.position)
        };
        let kept = segment.batches.iter().filter(|placed| placed.base >= log.start);
        kept.map(batch).collect::<Vec<_>>()
    };
    log.segments.iter().flat_map(of).collect()
}

/// The partition's id: topic id from its metadata file, number from its directory's name.
fn key(files: &Files, dir: &str) -> Option<PartitionKey> {
    let text = std::str::from_utf8(files.get(&format!("{dir}/partition.metadata"))?).ok()?;
    let (_, index) = dir.rsplit_once('-')?;
    Some(PartitionKey { topic: topic_id(text)?, index: PartitionIndex(index.parse().ok()?) })
}

fn key_by_name(files: &Files, log: &Log<'_>, topics: &BTreeMap<String, TopicId>) -> Option<PartitionKey> {
    if log.end == 0 || files.contains_key(&format!("{}/partition.metadata", log.dir)) {
        return None;
    }
    let (name, index) = log.dir.rsplit_once('-')?;
    Some(PartitionKey { topic: *topics.get(name)?, index: PartitionIndex(index.parse().ok()?) })
}

/// A checkpoint file's offsets by directory name. Malformed lines are skipped.
fn checkpoint(files: &Files, name: &str) -> BTreeMap<String, i64> {
    let text = files.get(name).and_then(|bytes| std::str::from_utf8(bytes).ok()).unwrap_or("");
    text.lines()
        .skip(2)
        .filter_map(|line| {
            let mut words = line.split(' ');
            let (topic, partition, offset) = (words.next()?, words.next()?, words.next()?);
            Some((format!("{topic}-{partition}"), offset.parse().ok()?))
        })
        .collect()
}

fn logs<'a>(files: &'a Files, starts: &BTreeMap<String, i64>) -> Vec<Log<'a>> {
    let mut dirs: BTreeMap<&str, Vec<(i64, &str, &Bytes)>> = BTreeMap::new();
    let mut restarted_at: BTreeMap<&str, i64> = BTreeMap::new();
    for (path, bytes) in files {
        if let Some((dir, at)) = start_over_marker(path) {
            restarted_at.insert(dir, at);
            // An interrupted reset may have removed all segments.
            dirs.entry(dir).or_default();
        }
        let Some((dir, stem, base)) = segment(path, "") else { continue };
        if !["-delete", "-stray", FUTURE].iter().any(|suffix| dir.ends_with(suffix)) {
            dirs.entry(dir).or_default().push((base, stem, bytes));
        }
    }
    for (dir, parts) in &mut dirs {
        apply_swaps(files, dir, parts);
    }
    let replay = |(dir, parts)| match restarted_at.get(dir) {
        Some(&at) => Log { dir, segments: Vec::new(), start: at, end: at },
        None => replay_log(dir, parts, starts.get(dir).copied()),
    };
    dirs.into_iter().map(replay).collect()
}

/// Parses the path of a segment file with the extra `suffix` into its directory, stem and base offset.
fn segment<'a>(path: &'a str, suffix: &str) -> Option<(&'a str, &'a str, i64)> {
    let stem = path.strip_suffix(suffix)?.strip_suffix(".log")?;
    let (dir, name) = stem.rsplit_once('/')?;
    Some((dir, stem, name.parse().ok()?))
}

/// Completes a compaction that a crash interrupted, by replacing the source segments with the compacted ones.
/// These count once the first of them, which is renamed last, has the `.swap` suffix.
fn apply_swaps<'a>(files: &'a Files, dir: &str, parts: &mut Vec<(i64, &'a str, &'a Bytes)>) {
    let inside = format!("{dir}/");
    let inside = || files.range(inside.clone()..).take_while(|(path, _)| path.starts_with(&inside));
    let unfinished = inside().filter_map(|(path, _)| path.strip_suffix(".cleaned"));
    let unfinished =
        unfinished.filter_map(|path| path.rsplit_once('/')?.1.split_once('.')?.0.parse::<i64>().ok());
    let unfinished = unfinished.min().unwrap_or(i64::MAX);
    for (path, bytes) in inside() {
        let Some((_, stem, base)) = segment(path, ".swap").filter(|(.., base)| *base < unfinished) else {
            continue;
        };
        let (mut end, mut rest) = (base, &bytes[..]);
        while let Some((header, len)) = batch_at(rest) {
            (end, rest) = (header.next_offset().0, &rest[len..]);
        }
        parts.retain(|(old, ..)| !(base..end).contains(old));
        parts.push((base, stem, bytes));
    }
}

/// Parses the path of a `.start-over` marker into its directory and offset. The marker replaces the log with
/// an empty one at that offset.
fn start_over_marker(path: &str) -> Option<(&str, i64)> {
    let (dir, name) = path.strip_suffix(".start-over")?.rsplit_once('/')?;
    Some((dir, name.parse().ok()?))
}

/// Replays batches up to the first invalid one, which ends the log.
fn replay_log<'a>(dir: &'a str, mut parts: Vec<(i64, &'a str, &Bytes)>, checkpoint: Option<i64>) -> Log<'a> {
    parts.sort_unstable_by_key(|(base, ..)| *base);
    let first = parts.first().map_or(0, |(base, ..)| *base);
    let mut end = first;
    let mut whole = true;
    // A repair cannot fetch the batches below the log start offset.
    let follows =
        |base: i64, end: i64| base == end || base > end && (is_compacted(dir) || Some(base) <= checkpoint);
    let mut segments = Vec::new();
    for (n, (base, stem, bytes)) in parts.iter().copied().enumerate() {
        whole &= base == end;
        let next = parts.get(n + 1);
        let mut segment =
            Segment { base, stem, batches: Vec::new(), contents: Vec::new(), rest: bytes.len() };
        while whole && segment.rest > 0 {
            let position = bytes.len() - segment.rest;
            if next.is_some_and(|(base, _, next)| *base == end && is_stale(&bytes[position..], next)) {
                break;
            }
            match batch_at(&bytes[position..]) {
                Some((header, len)) if follows(header.base_offset.0, end) => {
                    segment.batches.push(SegmentBatch::new(&header, position));
                    segment.contents.push(bytes.slice(position..position + len));
                    segment.rest -= len;
                    end = header.next_offset().0;
                }
                _ => whole = false,
            }
        }
        segments.push(segment);
    }
    // If all stored records were deleted, the log is empty at its start offset.
    let start = checkpoint.unwrap_or(first).max(first);
    Log { dir, segments, start, end: end.max(start) }
}

/// Whether the `rest` of a segment is stale because the `next` segment starts at that offset. This has two
/// causes. An interrupted recovery copied the bytes to the next segment, and a power loss may have left only
/// their length. Or the log was truncated there and continued in a new file, and a power loss undid the
/// truncation.
fn is_stale(rest: &[u8], next: &[u8]) -> bool {
    let was_moved =
        || rest.iter().zip(next).take(HEADER_LEN).all(|(left, moved)| left == moved || *left == 0);
    let epoch = |bytes| BatchHeader::parse(bytes).map(|header| header.leader_epoch).ok();
    // The batch that replaces a truncated one has another epoch. It is lower if the new leader's batch is the
    // older one.
    let was_truncated = || epoch(next).is_some() && epoch(next) != epoch(rest);
    next.is_empty() || was_moved() || was_truncated()
}

fn batch_at(bytes: &[u8]) -> Option<(BatchHeader, usize)> {
    let header = BatchHeader::parse(bytes).ok()?;
    let len = header.total_len();
    check_crc(bytes.get(..len)?).ok()?;
    Some((header, len))
}

#[cfg(test)]
#[path = "data_dir_test.rs"]
mod tests;
