//! Reading and decoding of metadata log records for replay.

use bytes::Bytes;
use log::{Log, ReadError};
use model::Offset;
use model::limits::limits;
use raft::VoterHistory;
use records::batch::{BatchError, BatchHeader, check_crc, records};
use records::metadata::{MetadataRecord, RecordError};
use runtime::Disk;
use std::fmt;
use std::path::PathBuf;

/// One batch of the metadata log.
pub(super) struct Batch {
    /// Offset of its first record.
    pub base: Offset,
    /// One past its last record.
    pub end: Offset,
    /// Size of the batch in the log, in bytes.
    pub bytes: u64,
    /// The decoded records; empty for a control batch.
    pub records: Vec<MetadataRecord>,
}

impl Batch {
    /// Whether a record elects a leader outside the ISR and the ELR.
    pub(crate) fn has_unclean_election(&self) -> bool {
        let is_unclean = |record: &MetadataRecord| matches!(record, MetadataRecord::PartitionChange(change) if change.leader_recovery_state == 1);
        self.records.iter().any(is_unclean)
    }
}

/// Why the metadata log cannot be replayed. The error is fatal for the node.
#[derive(Debug)]
pub enum ReplayError {
    /// A read from disk failed.
    Read(ReadError),
    /// A batch has a wrong checksum or is malformed.
    Batch(Offset, BatchError),
    /// The same, for a batch in this file.
    Corrupt(PathBuf, Offset, BatchError),
    /// In the log with this directory, the batch after the first offset begins at the second.
    Gap(PathBuf, Offset, Offset),
    /// A record has an unknown type or is malformed.
    Record(Offset, RecordError),
    /// A record is inconsistent with the earlier ones.
    Inconsistent(controller::ReplayError),
}

impl fmt::Display for ReplayError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReplayError::Read(error) => write!(f, "metadata log: {error}"),
            ReplayError::Batch(offset, error) => write!(f, "metadata log: batch at {offset}: {error}"),
            ReplayError::Corrupt(path, offset, error) => write!(
                f,
                "metadata log: batch at {offset}: {error}. {} is corrupt: see section Corrupt logs of \
                 docs/operate/recovery.md in the manual",
                path.display()
            ),
            ReplayError::Gap(dir, end, base) => write!(
                f,
                "metadata log: the records end at offset {end}, but the next batch begins at {base}. A segment \
                 in {} is missing or corrupt: see section Corrupt logs of docs/operate/recovery.md in the manual",
                dir.display()
            ),
            ReplayError::Record(offset, error) => write!(f, "metadata log: record {offset}: {error}"),
            ReplayError::Inconsistent(error) => write!(f, "metadata log: {error}"),
        }
    }
}

/// Reads the batches of `log` from `from` up to `below`, and passes each to `apply`.
pub(super) async fn replay<D: Disk>(
    log: &Log<D>,
    from: Offset,
    below: Offset,
    mut apply: impl FnMut(Batch) -> Result<(), controller::ReplayError>,
) -> Result<(), ReplayError> {
    let mut next = from;
    while next < below {
        for batch in records::batch::split(read(log, next, below).await?) {
            let batch = match batch.map(|batch| decode(next, &batch)) {
                Err(error) | Ok(Err(ReplayError::Batch(_, error))) => return Err(corrupt(log, next, error)),
                Ok(decoded) => decoded?,
            };
            check_follows(log, next, batch.base)?;
            next = batch.end;
            apply(batch).map_err(ReplayError::Inconsistent)?;
        }
    }
    Ok(())
}

/// Reads at least the batch at `from`.
async fn read<D: Disk>(log: &Log<D>, from: Offset, below: Offset) -> Result<Bytes, ReplayError> {
    let bytes =
        log.slice(from, below, limits().replay_read_bytes, true).read().await.map_err(ReplayError::Read)?;
    match BatchHeader::parse(&bytes) {
        Ok(_) => Ok(bytes),
        Err(error) => Err(corrupt(log, from, error)),
    }
}

/// A read skips missing offsets, as a compacted log needs. The metadata log has no gaps.
fn check_follows<D: Disk>(log: &Log<D>, end: Offset, base: Offset) -> Result<(), ReplayError> {
    if base == end { Ok(()) } else { Err(ReplayError::Gap(log.dir().to_owned(), end, base)) }
}

fn corrupt<D: Disk>(log: &Log<D>, at: Offset, error: BatchError) -> ReplayError {
    let base = log.segment_bases().take_while(|base| *base <= at).last().unwrap_or(at);
    ReplayError::Corrupt(log.dir().join(format!("{:020}.log", base.0)), at, error)
}

/// Adds the voter sets in `log`, from offset `from` on, to `history`.
pub(super) async fn read_voters<D: Disk>(
    log: &Log<D>,
    from: Offset,
    history: &mut VoterHistory,
) -> Result<(), String> {
    let (mut next, end) = (from, log.end().0);
    while next < end {
        for batch in records::batch::split(read(log, next, end).await.map_err(|error| error.to_string())?) {
            let invalid = |error| corrupt(log, next, error).to_string();
            let batch = batch.map_err(invalid)?;
            let header = BatchHeader::parse(&batch).map_err(invalid)?;
            check_follows(log, next, header.base_offset).map_err(|error| error.to_string())?;
            if header.is_control() {
                check_crc(&batch).map_err(invalid)?;
                history.read(&batch).map_err(|error| format!("metadata log: batch at {next}: {error}"))?;
            }
            next = header.next_offset();
        }
    }
    Ok(())
}

/// Verifies the checksum of the batch at offset `at` and decodes it.
pub(super) fn decode(at: Offset, bytes: &Bytes) -> Result<Batch, ReplayError> {
    let invalid = |error| ReplayError::Batch(at, error);
    let header = BatchHeader::parse(bytes).map_err(invalid)?;
    check_crc(bytes).map_err(invalid)?;
    let mut values = Vec::new();
    if !header.is_control() {
        for record in records(bytes) {
            let record = record.map_err(invalid)?;
            let decoded = MetadataRecord::decode(record.value.unwrap_or_default());
            values.push(decoded.map_err(|error| ReplayError::Record(record.offset, error))?);
        }
    }
    let len = bytes.len() as u64;
    Ok(Batch { base: header.base_offset, end: header.next_offset(), bytes: len, records: values })
}

#[cfg(test)]
#[path = "log_replay_test.rs"]
mod tests;
