//! Stores a log's aborted transactions in Kafka's `.txnindex` files.
//!
//! A segment's file has one entry for each transaction that a marker in that segment aborts. The files are
//! written before each producer snapshot, and the entries after a snapshot are rebuilt when the log replays
//! its producers. So an abort needs no write other than its marker.
//!
//! A segment without aborts has no file, but a log with markers always has at least one, which may be empty.
//! If there is none, if one is malformed, or if they differ from the checksums in the segment list, opening
//! the log rebuilds them from the batches.

use crate::Log;
use crate::aborted::{AbortedTransaction, AbortedTransactions};
use crate::checkpoint::{non_retriable, replace};
use crate::names::{self, segment_file};
use bytes::{Buf, BufMut, Bytes};
use model::limits::limits;
use model::{Offset, ProducerId};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

/// Bytes of an entry: the version (int16, 0), then the four fields of [`AbortedTransaction`] (int64 each).
const ENTRY_LEN: usize = 34;

/// A range that contains every marker.
const ALL: Range<Offset> = Offset::ZERO..Offset(i64::MAX);

/// The aborted transactions of a log, and the state of their files.
#[derive(Clone, Default)]
pub(crate) struct TransactionIndex {
    pub(crate) aborted: AbortedTransactions,
    /// The content of each file, by base offset. `None` if the file is malformed.
    files: BTreeMap<Offset, Option<Summary>>,
    /// The markers of the entries that compaction has removed and that a file may still have.
    pub(crate) unsaved_removals: BTreeSet<Offset>,
    /// Whether a rebuild has found entries that no file has.
    is_rebuilt: bool,
}

/// Identifies the entries of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Summary {
    /// From the first marker to the offset after the last one.
    markers: Range<Offset>,
    len: usize,
    /// Whether compaction has removed one of them from memory.
    has_removed: bool,
}

impl Summary {
    fn of<'a>(entries: impl Iterator<Item = &'a AbortedTransaction>) -> Summary {
        entries.fold(Summary::default(), |Summary { markers, len, .. }, entry| {
            let start = if len == 0 { entry.marker } else { markers.start };
            Summary { markers: start..entry.marker.plus(1), len: len + 1, has_removed: false }
        })
    }
}

impl TransactionIndex {
    /// Reads the files of the segments at `bases`. No entry of a malformed file is used.
    pub(crate) async fn load<D: Disk>(disk: &D, dir: &Path, bases: &[Offset]) -> Result<Self, DiskError> {
        let mut index = TransactionIndex::default();
        for base in bases {
            let entries = read(disk, dir, *base).await?;
            index.files.insert(*base, entries.as_ref().map(|entries| Summary::of(entries.iter())));
            for entry in entries.unwrap_or_default() {
                index.aborted.insert(entry);
            }
        }
        Ok(index)
    }

    pub(crate) fn has_files(&self) -> bool {
        !self.files.is_empty()
    }

    pub(crate) fn has_malformed_file(&self) -> bool {
        self.files.values().any(Option::is_none)
    }

    /// Adds the entries that a second pass over the batches has found.
    pub(crate) fn add_rebuilt(&mut self, found: &AbortedTransactions) {
        for entry in found.ended_from(Offset::ZERO) {
            self.is_rebuilt |= self.aborted.insert(*entry);
        }
    }

    /// Removes the entries of these markers, because compaction has removed all batches of their
    /// transactions.
    pub(crate) fn remove_compacted(&mut self, markers: BTreeSet<Offset>) {
        if !markers.is_empty() {
            self.aborted.remove(|marker| markers.contains(&marker));
            for summary in self.files.values_mut().flatten() {
                summary.has_removed |= markers.range(summary.markers.clone()).next().is_some();
            }
            self.unsaved_removals.extend(markers);
        }
    }

    /// Removes the entries of these markers, because they may be wrong. The next save writes every file.
    pub(crate) fn discard(&mut self, markers: Range<Offset>) {
        self.remove_compacted(self.entries(&markers).map(|entry| entry.marker).collect());
        self.files.values_mut().flatten().for_each(|summary| summary.has_removed = true);
    }

    /// Brings the files up to date, durably, for segments at `bases` (ascending, not empty). With
    /// `needs_file`, at least one file remains.
    async fn save<D: Disk>(
        &mut self,
        disk: &D,
        dir: &Path,
        bases: &[Offset],
        needs_file: bool,
    ) -> Result<(), DiskError> {
        let ends = bases[1..].iter().copied().chain([ALL.end]);
        let mut wanted: BTreeMap<Offset, Range<Offset>> = (bases.iter().zip(ends))
            .map(|(base, end)| (*base, *base..end))
            .filter(|(_, segment)| self.entries(segment).next().is_some())
            .collect();
        if wanted.is_empty() && needs_file {
            let existing = bases.iter().find(|base| self.files.contains_key(base));
            let base = *existing.unwrap_or(&bases[bases.len() - 1]);
            wanted.insert(base, base..base);
        }
        // Compaction and recovery move markers to other segments. A crash must not lose an entry that moves,
        // so all files get their new entries before any file loses one. After a rebuild the first file gets
        // all entries, because the next start trusts the files as soon as one exists.
        for (position, (base, segment)) in wanted.iter().enumerate() {
            let markers = match self.files.get(base) {
                _ if self.is_rebuilt && position == 0 => ALL,
                Some(Some(Summary { markers, len: 1.., .. })) => {
                    markers.start.min(segment.start)..markers.end.max(segment.end)
                }
                _ => segment.clone(),
            };
            self.write(disk, dir, *base, &markers).await?;
        }
        for (base, segment) in &wanted {
            self.write(disk, dir, *base, segment).await?;
        }
        let stale: Vec<Offset> =
            self.files.keys().copied().filter(|base| !wanted.contains_key(base)).collect();
        for base in &stale {
            match disk.remove_file(&segment_file(dir, *base, names::TRANSACTION_INDEX)).await {
                Err(error) if error.kind != DiskErrorKind::NotFound => return Err(non_retriable(error)),
                _ => self.files.remove(base),
            };
        }
        if !stale.is_empty() {
            disk.sync_dir(dir).await.map_err(non_retriable)?;
        }
        self.unsaved_removals.clear();
        self.is_rebuilt = false;
        Ok(())
    }

    /// Makes the file at `base` hold the entries of `markers`, unless it does already.
    async fn write<D: Disk>(
        &mut self,
        disk: &D,
        dir: &Path,
        base: Offset,
        markers: &Range<Offset>,
    ) -> Result<(), DiskError> {
        let summary = Summary::of(self.entries(markers));
        if self.files.get(&base).and_then(Option::as_ref) != Some(&summary) {
            let content = encode(self.entries(markers));
            replace(disk, dir, &file_name(base), content).await?;
            self.files.insert(base, Some(summary));
        }
        Ok(())
    }

    /// Durably removes the entries of markers at or above `end`. This also works on a full disk.
    async fn truncate<D: Disk>(&mut self, disk: &D, dir: &Path, end: Offset) -> Result<(), DiskError> {
        if self.aborted.ended_from(end).next().is_some() {
            self.aborted.remove(|marker| marker >= end);
        }
        for (base, summary) in &mut self.files {
            let Some(summary) = summary.as_mut().filter(|summary| summary.markers.end > end) else {
                continue;
            };
            let entries = read(disk, dir, *base).await?;
            let mut kept = entries.clone().unwrap_or_default();
            kept.retain(|entry| entry.marker < end);
            if entries.is_none() {
                // The file has changed on disk, so only the memory has its entries.
                kept.extend(self.aborted.ended_from(summary.markers.start));
            }
            // A new file is safer, because a truncation whose fsync fails can look complete after a restart.
            match replace(disk, dir, &file_name(*base), encode(kept.iter())).await {
                Err(error) if error.is_shortage() && entries.is_some() => {
                    let path = segment_file(dir, *base, names::TRANSACTION_INDEX);
                    let file = disk.open(&path, OpenMode::Write).await?;
                    file.set_len((kept.len() * ENTRY_LEN) as u64).await?;
                    file.sync().await.map_err(non_retriable)?;
                }
                replaced => replaced?,
            }
            *summary = Summary { has_removed: summary.has_removed, ..Summary::of(kept.iter()) };
        }
        Ok(())
    }

    fn entries(&self, markers: &Range<Offset>) -> impl Iterator<Item = &AbortedTransaction> {
        let end = markers.end;
        self.aborted.ended_from(markers.start).take_while(move |entry| entry.marker < end)
    }
}

impl<D: Disk> Log<D> {
    /// The aborted transactions of this log.
    pub fn aborted_transactions(&self) -> AbortedTransactions {
        self.producer_state.transactions.aborted.clone()
    }

    /// Drops the transactions whose markers were in deleted segments. The next save removes their files.
    pub(crate) fn drop_deleted_aborted(&mut self) {
        let first = self.first_base();
        self.producer_state.transactions.aborted.remove(|marker| marker < first);
    }

    /// Brings the files up to date. A log without markers does no I/O here.
    pub(crate) async fn save_aborted(&mut self) -> Result<(), DiskError> {
        let needs_file = self.config.producers && self.producers().has_markers();
        let index = &self.producer_state.transactions;
        if !needs_file && !index.has_files() && index.aborted.is_empty() {
            return Ok(());
        }
        self.drop_deleted_aborted();
        let bases: Vec<Offset> = self.segment_bases().collect();
        self.producer_state.transactions.save(&self.disk, &self.dir, &bases, needs_file).await
    }

    /// Removes the entries of markers at or beyond the log end, durably, before other records take their
    /// offsets.
    pub(crate) async fn truncate_aborted(&mut self) -> Result<(), DiskError> {
        self.producer_state.transactions.truncate(&self.disk, &self.dir, self.end.0).await
    }
}

fn file_name(base: Offset) -> String {
    format!("{:020}{}", base.0, names::TRANSACTION_INDEX)
}

/// The entries of a file, or `None` if it is missing, unreadable or malformed.
async fn read<D: Disk>(
    disk: &D,
    dir: &Path,
    base: Offset,
) -> Result<Option<Vec<AbortedTransaction>>, DiskError> {
    let entries = async {
        let file = disk.open(&segment_file(dir, base, names::TRANSACTION_INDEX), OpenMode::Read).await?;
        let (len, mut entries) = (file.len().await?, Vec::new());
        let step = ENTRY_LEN * limits().transaction_index_read_entries;
        for from in (0..len).step_by(step) {
            let content = file.read_at(from, (len - from).min(step as u64) as usize).await?;
            let Some(more) = decode_after(entries, &content) else { return Ok(None) };
            entries = more;
        }
        Ok(Some(entries))
    };
    match entries.await {
        Err(DiskError { kind: DiskErrorKind::NotFound | DiskErrorKind::Unreadable, .. }) => Ok(None),
        entries => entries,
    }
}

/// The entries of a file, or `None` if it is malformed. A crash of Apache Kafka can leave a partial entry, or
/// zeros.
pub(crate) fn decode(content: &[u8]) -> Option<Vec<AbortedTransaction>> {
    decode_after(Vec::new(), content)
}

/// As [`decode`], for the part of a file that follows `entries`.
fn decode_after(mut entries: Vec<AbortedTransaction>, mut content: &[u8]) -> Option<Vec<AbortedTransaction>> {
    entries.reserve(content.len() / ENTRY_LEN);
    while content.len() >= ENTRY_LEN {
        let version = content.get_i16();
        let entry = AbortedTransaction {
            producer: ProducerId(content.get_i64()),
            first: Offset(content.get_i64()),
            marker: Offset(content.get_i64()),
            last_stable: Offset(content.get_i64()),
        };
        let is_valid = version == 0
            && (Offset::ZERO..entry.marker).contains(&entry.first)
            && entry.marker < ALL.end
            && (Offset::ZERO..=entry.marker.plus(1)).contains(&entry.last_stable)
            && entries.last().is_none_or(|last| last.marker < entry.marker);
        entries.push(is_valid.then_some(entry)?);
    }
    content.is_empty().then_some(entries)
}

fn encode<'a>(entries: impl Iterator<Item = &'a AbortedTransaction>) -> Bytes {
    let mut content = Vec::new();
    for entry in entries {
        content.put_i16(0);
        for field in [entry.producer.0, entry.first.0, entry.marker.0, entry.last_stable.0] {
            content.put_i64(field);
        }
    }
    content.into()
}

#[cfg(test)]
#[path = "transaction_index_test.rs"]
mod tests;
