//! A producer batch. It is built as records arrive, closed when first sent, and stamped with a sequence
//! number.
//!
//! A batch is compressed once. A retry may change only the producer ID, epoch and sequence in the header,
//! after which the CRC is recomputed.

use super::record::Record;
use bytes::{Bytes, BytesMut};
use model::time::Instant;
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use protocol::ErrorCode;
use records::batch::{BatchBuilder, BatchHeader, Compression, HEADER_LEN, records_capped};

/// A producer ID and epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ProducerIdAndEpoch {
    pub(super) id: ProducerId,
    pub(super) epoch: i16,
}

/// The delivery state of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BatchState {
    /// Not sent yet, or waiting for a new sequence number after an epoch bump.
    Waiting,
    /// Sent in `request` to `node`, the leader in `epoch`.
    InFlight { request: u64, node: i32, epoch: LeaderEpoch },
    /// Waiting for a retry at `not_before`, or earlier if the leader epoch exceeds `epoch`.
    BackingOff { not_before: Instant, epoch: LeaderEpoch },
}

/// A batch of records for one partition.
#[derive(Debug)]
pub(super) struct Batch {
    /// The batch ID, which increases in submission order. The parts of a split batch share it.
    pub(super) id: u64,
    pub(super) state: BatchState,
    /// The base sequence, or `None` until one is assigned.
    pub(super) sequence: Option<i32>,
    /// Whether an earlier attempt may have appended the batch.
    pub(super) maybe_written: bool,
    /// The number of failed attempts.
    pub(super) failures: u32,
    /// The error code of the last failed attempt, if it got a response.
    pub(super) last_error: Option<ErrorCode>,
    /// The time at which the first record was submitted.
    pub(super) created: Instant,
    /// The bytes that the batch counts against the buffer limit.
    pub(super) charge: usize,
    /// The tickets of its records. The list is empty once their outcome has been reported.
    pub(super) tickets: Vec<u64>,
    body: Body,
}

#[derive(Debug)]
enum Body {
    Open(Box<BatchBuilder>),
    Closed { batch: Bytes, records: i32 },
}

impl Batch {
    pub(super) fn new(id: u64, compression: Compression, transactional: bool, now: Instant) -> Batch {
        let builder = BatchBuilder::produced().compression(compression);
        Batch {
            id,
            state: BatchState::Waiting,
            sequence: None,
            maybe_written: false,
            failures: 0,
            last_error: None,
            created: now,
            charge: 0,
            tickets: Vec::new(),
            body: Body::Open(Box::new(if transactional { builder.transactional() } else { builder })),
        }
    }

    /// Appends a record if the batch is open and has space. The first record is always accepted.
    pub(super) fn push(&mut self, ticket: u64, record: &Record, wall_ms: i64, bytes_max: usize) -> bool {
        let Body::Open(builder) = &mut self.body else { return false };
        let bytes = record.bytes_max();
        if !builder.is_empty() && builder.uncompressed_len() + bytes > bytes_max {
            return false;
        }
        let headers: Vec<(&str, Option<&[u8]>)> =
            record.headers.iter().map(|(name, value)| (name.as_str(), value.as_deref())).collect();
        let timestamp = Timestamp(record.timestamp_ms.unwrap_or(wall_ms).max(0));
        builder.push_with_headers(timestamp, record.key.as_deref(), record.value.as_deref(), &headers);
        self.tickets.push(ticket);
        self.charge += bytes;
        true
    }

    /// Whether the batch has reached its size limit or is closed.
    pub(super) fn is_full(&self, bytes_max: usize) -> bool {
        match &self.body {
            Body::Open(builder) => builder.uncompressed_len() >= bytes_max,
            Body::Closed { .. } => true,
        }
    }

    /// An upper bound on the batch's size in a request, in bytes.
    pub(super) fn bytes_max(&self) -> usize {
        match &self.body {
            // Incompressible data grows slightly.
            Body::Open(builder) => builder.uncompressed_len() + builder.uncompressed_len() / 64 + 64,
            Body::Closed { batch, .. } => batch.len(),
        }
    }

    /// Closes the batch and returns its record count.
    pub(super) fn close(&mut self) -> i32 {
        match &mut self.body {
            Body::Closed { records, .. } => *records,
            Body::Open(builder) => {
                let records = builder.len() as i32;
                let empty = Box::new(BatchBuilder::produced());
                let batch = std::mem::replace(builder, empty).build();
                self.body = Body::Closed { batch, records };
                records
            }
        }
    }

    /// Closes the batch and returns its bytes, stamped with the producer and sequence if it has one.
    pub(super) fn bytes(&mut self, identity: Option<ProducerIdAndEpoch>) -> Bytes {
        self.close();
        let Body::Closed { batch, .. } = &mut self.body else { unreachable!("closed above") };
        if let (Some(identity), Some(sequence)) = (identity, self.sequence) {
            let mut header = BatchHeader::parse(batch).expect("the batch was built locally");
            if (header.producer_id, header.producer_epoch, header.base_sequence)
                != (identity.id, identity.epoch, sequence)
            {
                header.producer_id = identity.id;
                header.producer_epoch = identity.epoch;
                header.base_sequence = sequence;
                header.crc = header.computed_crc(&batch[HEADER_LEN..]);
                let mut stamped = BytesMut::with_capacity(batch.len());
                stamped.extend_from_slice(&header.to_bytes());
                stamped.extend_from_slice(&batch[HEADER_LEN..]);
                *batch = stamped.freeze();
            }
        }
        batch.clone()
    }

    /// Moves the second half of the records to a new batch. The records keep their sequence numbers.
    pub(super) fn split_off(&mut self, compression: Compression, transactional: bool) -> Batch {
        let all = records_capped(&self.bytes(None), usize::MAX);
        let kept = self.tickets.len() / 2;
        let empty = || Batch::new(self.id, compression, transactional, self.created);
        let mut halves = [empty(), empty()];
        for (index, record) in all.enumerate() {
            let mut record = record.expect("the batch was built locally");
            let Body::Open(builder) = &mut halves[usize::from(index >= kept)].body else {
                unreachable!("new")
            };
            record.offset = Offset(builder.len() as i64);
            builder.push_record(&record);
        }
        let [first, second] = halves;
        let charge = self.charge / 2;
        (self.body, self.charge) = (first.body, self.charge - charge);
        let sequence = self.sequence.map(|base| base.wrapping_add(kept as i32) & i32::MAX);
        Batch { state: self.state, sequence, charge, tickets: self.tickets.split_off(kept), ..second }
    }

    pub(super) fn is_in_flight(&self) -> bool {
        matches!(self.state, BatchState::InFlight { .. })
    }
}
