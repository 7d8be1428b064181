//! Identifies batches and records without keeping their bytes.

use bytes::Bytes;
use records::batch::{self, BatchHeader, TimestampType};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;

/// A producer ID and its epoch.
pub(super) type Producer = (i64, i16);

/// The producer and base sequence of an idempotent batch.
pub(super) type Sequence = (Producer, i32);

/// Identifies a record in any batch, with any compression.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Digest {
    /// The hash of the key, the value and the headers.
    pub content: u64,
    pub timestamp: i64,
    /// The hash of the key.
    pub key: Option<u64>,
}

/// Identifies a batch, even after the broker recompresses it or sets its timestamps.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Identity {
    Sequence(Sequence),
    Content(u64),
}

/// A whole batch with a valid header.
pub(super) struct Batch {
    pub header: BatchHeader,
    pub bytes: Bytes,
}

impl Batch {
    pub fn parse(bytes: Bytes) -> Option<Batch> {
        Batch::split(bytes).next()
    }

    /// The batches before the first one that is truncated or corrupt.
    pub fn split(bytes: Bytes) -> impl Iterator<Item = Batch> {
        let whole = batch::split(bytes).map_while(Result::ok);
        whole.map_while(|bytes| Some(Batch { header: BatchHeader::parse(&bytes).ok()?, bytes }))
    }

    pub fn count(&self) -> usize {
        usize::try_from(self.header.record_count).unwrap_or(0)
    }

    pub fn offsets(&self) -> Range<i64> {
        self.offsets_from(self.header.base_offset.0)
    }

    pub fn offsets_from(&self, base: i64) -> Range<i64> {
        base..base.saturating_add(i64::from(self.header.last_offset_delta) + 1)
    }

    pub fn producer(&self) -> Producer {
        (self.header.producer_id.0, self.header.producer_epoch)
    }

    pub fn sequence(&self) -> Option<Sequence> {
        let has_sequence = self.header.has_producer_id() && self.header.base_sequence >= 0;
        has_sequence.then(|| (self.producer(), self.header.base_sequence))
    }

    pub fn is_transactional_data(&self) -> bool {
        self.header.is_transactional() && !self.header.is_control()
    }

    /// The producer's base timestamp, unless the broker may have replaced it.
    pub fn create_time(&self) -> Option<i64> {
        let is_kept = self.header.timestamp_type() == TimestampType::CreateTime;
        (is_kept && self.header.delete_horizon().is_none()).then_some(self.header.base_timestamp.0)
    }

    /// The offset and digest of each record. This decompresses the batch.
    pub fn digests(&self) -> impl Iterator<Item = (i64, Digest)> + use<> {
        batch::records(&self.bytes).map_while(Result::ok).map(|record| {
            // `DefaultHasher::new` has fixed keys.
            let mut hasher = DefaultHasher::new();
            record.key.hash(&mut hasher);
            let key = record.key.as_ref().map(|_| hasher.finish());
            record.value.hash(&mut hasher);
            record.headers.iter().for_each(|header| (&header.key, &header.value).hash(&mut hasher));
            (record.offset.0, Digest { content: hasher.finish(), timestamp: record.timestamp.0, key })
        })
    }

    /// Parses the records only if the batch is not idempotent. `None` if that fails, as it does for wrong
    /// offset deltas, which the broker accepts and corrects.
    pub fn identity(&self) -> Option<Identity> {
        if let Some(sequence) = self.sequence() {
            return Some(Identity::Sequence(sequence));
        }
        let mut hasher = DefaultHasher::new();
        let parsed = self.digests().inspect(|(_, digest)| hasher.write_u64(digest.content)).count();
        (parsed == self.count()).then(|| Identity::Content(hasher.finish()))
    }
}
