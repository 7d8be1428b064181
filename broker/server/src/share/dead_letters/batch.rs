//! Builds a batch of dead letters, with Kafka's headers.

use ::coordinator::share_partition::{DeadLetter, DeadLetterCause};
use ::coordinator::share_state::SharePartitionKey;
use bytes::Bytes;
use model::Timestamp;
use records::batch::{BatchBuilder, BatchHeader, DECOMPRESSED_BYTES_MAX, Record, check_crc, records_capped};

/// Maximum bytes of a batch with more than one dead letter.
const BATCH_BYTES: usize = 1024 * 1024;
/// An upper bound on the bytes of a dead letter's lengths, deltas and attributes.
const FRAMING_BYTES: usize = 48;
/// Maximum decompressed bytes of a batch whose records are copied, unless the topic accepts larger batches.
const SOURCE_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Dead letters of one share-partition.
pub(super) struct LetterBatch<'a> {
    key: &'a SharePartitionKey,
    /// The name of the share-partition's topic.
    topic: &'a str,
    timestamp: Timestamp,
    /// The dead-letter topic's `max.message.bytes`.
    bytes_max: usize,
    builder: BatchBuilder,
    /// The number of dead letters with a copy of their record.
    pub(super) copies: usize,
    /// Whether a dead letter did not fit. No later one is added.
    pub(super) is_full: bool,
}

impl<'a> LetterBatch<'a> {
    pub(super) fn new(key: &'a SharePartitionKey, topic: &'a str, wall: Timestamp, bytes_max: usize) -> Self {
        let (timestamp, builder) = (wall.max(Timestamp(0)), BatchBuilder::produced());
        LetterBatch { key, topic, timestamp, bytes_max, builder, copies: 0, is_full: false }
    }

    pub(super) fn count(&self) -> usize {
        self.builder.len()
    }

    /// Adds a dead letter if it fits. The first always does, if necessary without the copy of its record.
    pub(super) fn push(&mut self, letter: &DeadLetter, record: Option<&Record>) {
        if self.is_full {
            return;
        }
        let message = match letter.cause {
            DeadLetterCause::Rejected => "Offset rejected by client.",
            DeadLetterCause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        };
        let [partition, offset, deliveries] =
            [self.key.partition.index.0.into(), letter.offset, letter.deliveries.into()]
                .map(|it| it.to_string());
        let headers = [
            ("__dlq.errors.topic", self.topic),
            ("__dlq.errors.partition", &partition),
            ("__dlq.errors.offset", &offset),
            ("__dlq.errors.group", &self.key.group),
            ("__dlq.errors.delivery.count", &deliveries),
            ("__dlq.errors.message", message),
        ];
        let record = record.filter(|it| data_bytes(it) < self.bytes_max);
        let header_bytes: usize = headers.iter().map(|(name, value)| name.len() + value.len()).sum();
        let bytes =
            self.builder.uncompressed_len() + FRAMING_BYTES + header_bytes + record.map_or(0, data_bytes);
        self.is_full = !self.builder.is_empty() && bytes > self.bytes_max.min(BATCH_BYTES);
        if self.is_full {
            return;
        }
        let (key, value) = record.map_or((None, None), |it| (it.key.as_deref(), it.value.as_deref()));
        let headers = headers.map(|(name, value)| (name, Some(value.as_bytes())));
        self.builder.push_with_headers(self.timestamp, key, value, &headers);
        if record.is_some() && self.count() == 1 && self.builder.uncompressed_len() > self.bytes_max {
            self.builder = BatchBuilder::produced();
            return self.push(letter, None);
        }
        self.copies += usize::from(record.is_some());
    }

    /// Adds the first of `letters` while their offsets ascend up to `last`, the last offset of `source`. Each
    /// gets a copy of its record if `source` has that.
    pub(super) fn push_from(&mut self, letters: &[DeadLetter], source: &Bytes, last: i64) {
        // The Java client rejects a corrupt batch by itself. A copy would give its data a valid CRC.
        let is_data =
            BatchHeader::parse(source).is_ok_and(|header| !header.is_control()) && check_crc(source).is_ok();
        let records = records_capped(source, self.bytes_max.clamp(SOURCE_BYTES_MAX, DECOMPRESSED_BYTES_MAX));
        let mut records = records.map_while(Result::ok).filter(|_| is_data).peekable();
        let ascending = letters.chunk_by(|a, b| a.offset < b.offset && b.offset <= last).next();
        for letter in ascending.unwrap_or_default() {
            while records.next_if(|it| it.offset.0 < letter.offset).is_some() {}
            self.push(letter, records.peek().filter(|it| it.offset.0 == letter.offset));
        }
    }

    pub(super) fn build(self) -> Bytes {
        self.builder.build()
    }
}

fn data_bytes(record: &Record) -> usize {
    record.key.iter().chain(&record.value).map(Bytes::len).sum()
}

#[cfg(test)]
#[path = "batch_test.rs"]
mod tests;
