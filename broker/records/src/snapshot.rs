//! The batches of a metadata snapshot (KIP-630), as Kafka's `RecordsSnapshotWriter` writes them.
//!
//! ```text
//! control batch   SnapshotHeader, and from kraft.version 1 on KRaftVersion and Voters
//! data batches    metadata records
//! control batch   SnapshotFooter: without it the snapshot is incomplete
//! ```
//!
//! Offsets in a snapshot start at 0 and are unrelated to the log's. Every batch has the epoch of the last log
//! record that the snapshot contains. The caller chooses the records and does the I/O: it takes batches from
//! an iterator to write, and passes them to a reader to read.

use crate::batch::{
    BatchBuilder, BatchError, BatchHeader, HEADER_LEN, check_crc, records as batch_records, records_capped,
};
use crate::codec::EncodeError;
use crate::control::{
    ControlError, ControlRecord, KRaftVersionRecord, SnapshotFooterRecord, SnapshotHeaderRecord, VotersRecord,
};
use crate::metadata::{METADATA_VERSION, MetadataRecord, RecordError};
use bytes::Bytes;
use model::{LeaderEpoch, Offset, Timestamp};

/// The size in bytes at which the writer starts a new batch.
const WRITTEN_BATCH_BYTES: usize = 1 << 20;

/// Maximum decompressed size of a batch: `KafkaRaftClient.MAX_BATCH_SIZE_BYTES`. Kafka neither writes nor
/// reads a larger one.
pub const BATCH_BYTES_MAX: usize = 8 << 20;

/// An error while encoding a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WriteError {
    /// A record cannot be encoded, because a string is too long.
    #[error("record of a snapshot: {0}")]
    Encode(EncodeError),
    /// A record of this many bytes does not fit in a batch.
    #[error("record of {0} bytes, too large for a snapshot")]
    TooLarge(usize),
}

/// The reason why a snapshot, or its next batch, is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// A batch can't be read, or its checksum is wrong.
    #[error("batch of a snapshot: {0}")]
    Batch(BatchError),
    /// A batch of this many bytes exceeds [`BATCH_BYTES_MAX`].
    #[error("batch of {0} bytes in a snapshot")]
    TooLarge(usize),
    /// A batch does not start where the previous one ended.
    #[error("snapshot batch starts at offset {found}, expected {expected}")]
    Offset {
        /// The batch's base offset.
        found: Offset,
        /// The expected base offset.
        expected: Offset,
    },
    /// The first record is not a snapshot's header, or there is another header.
    #[error("a snapshot must start with exactly one header")]
    Header,
    /// A record follows the footer.
    #[error("a record follows the snapshot's footer")]
    Footer,
    /// The footer is missing.
    #[error("the snapshot is incomplete: its footer is missing")]
    NotWhole,
    /// A control record can't be read.
    #[error(transparent)]
    Control(ControlError),
    /// A metadata record can't be read.
    #[error("record {0} of a snapshot: {1}")]
    Record(Offset, RecordError),
}

/// Returns the batches of a snapshot whose last log record has `epoch` and was appended at `last_contained`.
/// The batches have the timestamp `now`. The iterator ends after an error.
pub fn write<I>(
    records: I,
    epoch: LeaderEpoch,
    last_contained: Timestamp,
    now: Timestamp,
) -> Batches<I::IntoIter>
where
    I: IntoIterator<Item = MetadataRecord>,
{
    let records = records.into_iter();
    Batches {
        records,
        epoch,
        last_contained,
        now,
        next: Offset::ZERO,
        value: None,
        stage: Stage::Header,
        voters: None,
        metadata_version: METADATA_VERSION,
    }
}

/// The batches of a snapshot that is being written, see [`write()`].
pub struct Batches<I> {
    records: I,
    epoch: LeaderEpoch,
    last_contained: Timestamp,
    now: Timestamp,
    /// Offset of the next record.
    next: Offset,
    /// A record that did not fit in the previous batch.
    value: Option<Bytes>,
    stage: Stage,
    voters: Option<VotersRecord>,
    metadata_version: i16,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Header,
    Data,
    End,
}

impl<I: Iterator<Item = MetadataRecord>> Batches<I> {
    /// Stores a voter set, if there is one, which also sets `kraft.version` to 1.
    #[must_use]
    pub fn with_voters(self, voters: Option<VotersRecord>) -> Self {
        Batches { voters, ..self }
    }

    /// Writes the records for this `metadata.version`.
    #[must_use]
    pub fn for_metadata_version(self, metadata_version: i16) -> Self {
        Batches { metadata_version, ..self }
    }

    fn control(&mut self, records: &[ControlRecord]) -> Result<Bytes, WriteError> {
        let base = self.next;
        self.next = base.plus(records.len() as i64);
        ControlRecord::batch(records, base, self.epoch, self.now).map_err(WriteError::Encode)
    }

    /// The next data batch, with as many records as fit. `None` if no record is left.
    fn data(&mut self) -> Result<Option<Bytes>, WriteError> {
        let mut batch = BatchBuilder::new(self.next, self.epoch);
        while let Some(value) = self.next_value()? {
            // An upper bound for a record's lengths and deltas.
            const RECORD_OVERHEAD_BYTES: usize = 32;
            let len = batch.uncompressed_len() + value.len() + RECORD_OVERHEAD_BYTES;
            if batch.is_empty() && len > BATCH_BYTES_MAX {
                return Err(WriteError::TooLarge(value.len()));
            }
            if !batch.is_empty() && len > WRITTEN_BATCH_BYTES {
                self.value = Some(value);
                break;
            }
            batch.push(self.now, None, Some(&value));
            self.next = self.next.plus(1);
        }
        Ok((!batch.is_empty()).then(|| batch.build()))
    }

    fn next_value(&mut self) -> Result<Option<Bytes>, WriteError> {
        if let Some(value) = self.value.take() {
            return Ok(Some(value));
        }
        let record = self.records.next();
        record.map(|record| record.encode_for(self.metadata_version)).transpose().map_err(WriteError::Encode)
    }
}

impl<I: Iterator<Item = MetadataRecord>> Iterator for Batches<I> {
    type Item = Result<Bytes, WriteError>;

    fn next(&mut self) -> Option<Result<Bytes, WriteError>> {
        let batch = match self.stage {
            Stage::End => return None,
            Stage::Header => {
                self.stage = Stage::Data;
                let last_contained_log_timestamp = self.last_contained.0;
                let header = SnapshotHeaderRecord { version: 0, last_contained_log_timestamp };
                let mut records = vec![ControlRecord::SnapshotHeader(header)];
                if let Some(voters) = self.voters.take() {
                    records.push(ControlRecord::KRaftVersion(KRaftVersionRecord {
                        version: 0,
                        k_raft_version: 1,
                    }));
                    records.push(ControlRecord::Voters(voters));
                }
                self.control(&records)
            }
            Stage::Data => match self.data() {
                Ok(Some(batch)) => Ok(batch),
                Ok(None) => {
                    self.stage = Stage::End;
                    self.control(&[ControlRecord::SnapshotFooter(SnapshotFooterRecord { version: 0 })])
                }
                Err(error) => Err(error),
            },
        };
        if batch.is_err() {
            self.stage = Stage::End;
        }
        Some(batch)
    }
}

/// The content of one batch of a snapshot.
#[derive(Clone, Debug, PartialEq)]
pub enum Part {
    /// Control records: the header, the footer, and the quorum's records.
    Control(Vec<ControlRecord>),
    /// Metadata: see [`metadata`].
    Data(Bytes),
}

/// Validates a snapshot batch by batch. The caller must not rely on its content before [`Reader::finish`]
/// succeeds.
#[derive(Clone, Debug, Default)]
pub struct Reader {
    /// Offset of the next record.
    next: Offset,
    footer: bool,
}

impl Reader {
    /// A reader for the start of a snapshot.
    pub fn new() -> Reader {
        Reader::default()
    }

    /// Validates the next batch, which must be complete.
    pub fn read(&mut self, batch: &Bytes) -> Result<Part, ReadError> {
        if self.footer {
            return Err(ReadError::Footer);
        }
        if batch.len() > BATCH_BYTES_MAX {
            return Err(ReadError::TooLarge(batch.len()));
        }
        let header = BatchHeader::parse(batch).map_err(ReadError::Batch)?;
        check_crc(batch).map_err(ReadError::Batch)?;
        if header.base_offset != self.next {
            return Err(ReadError::Offset { found: header.base_offset, expected: self.next });
        }
        let part = match header.is_control() {
            true => Part::Control(self.control_records(batch)?),
            false if self.next == Offset::ZERO => return Err(ReadError::Header),
            false => Part::Data(batch.clone()),
        };
        self.next = header.next_offset();
        Ok(part)
    }

    fn control_records(&mut self, batch: &Bytes) -> Result<Vec<ControlRecord>, ReadError> {
        let mut control_records = Vec::new();
        for record in batch_records(batch) {
            let record = record.map_err(ReadError::Batch)?;
            let control = ControlRecord::decode(&record).map_err(ReadError::Control)?;
            let first = self.next == Offset::ZERO && control_records.is_empty();
            if matches!(control, ControlRecord::SnapshotHeader(_)) != first {
                return Err(ReadError::Header);
            }
            if self.footer {
                return Err(ReadError::Footer);
            }
            self.footer = matches!(control, ControlRecord::SnapshotFooter(_));
            control_records.push(control);
        }
        if control_records.is_empty() && self.next == Offset::ZERO {
            Err(ReadError::Header)
        } else {
            Ok(control_records)
        }
    }

    /// Checks that the snapshot has ended with a footer.
    pub fn finish(self) -> Result<(), ReadError> {
        if self.footer { Ok(()) } else { Err(ReadError::NotWhole) }
    }
}

/// The records of a [`Part::Data`], in the order in which they are to be replayed.
pub fn metadata(batch: &Bytes) -> Result<Vec<MetadataRecord>, ReadError> {
    let mut read = Vec::new();
    for record in records_capped(batch, BATCH_BYTES_MAX - HEADER_LEN) {
        let record = record.map_err(ReadError::Batch)?;
        let decoded = MetadataRecord::decode(record.value.unwrap_or_default());
        read.push(decoded.map_err(|error| ReadError::Record(record.offset, error))?);
    }
    Ok(read)
}

#[cfg(test)]
#[path = "snapshot_test.rs"]
mod tests;
