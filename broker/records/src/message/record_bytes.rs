//! The record batches of a response, held in one or more buffers without copying.

use std::fmt;

use bytes::Bytes;

use crate::codec;

/// The records of a Fetch response: whole batches in one or more `Bytes` (slices of the tail cache and of
/// segments), which are written without a copy.
///
/// Kafka's schema allows null here, but null breaks at least one real client. So null decodes as empty, and
/// is never written. Equality compares the bytes, regardless of how they are split.
#[derive(Clone, Default)]
pub struct RecordBytes {
    /// The first segment, stored inline so that decoding allocates nothing. Empty only if there are no
    /// records.
    first: Bytes,
    /// The remaining segments, all non-empty.
    others: Vec<Bytes>,
    /// Bytes after the segments that are not in memory.
    gap: usize,
}

impl RecordBytes {
    /// No records.
    pub fn new() -> RecordBytes {
        RecordBytes::default()
    }

    /// Records of `len` bytes that the sender of the message inserts itself. The encoded message has an empty
    /// segment in their place.
    pub fn gap(len: usize) -> RecordBytes {
        RecordBytes { gap: len, ..RecordBytes::default() }
    }

    pub(crate) fn gap_len(&self) -> usize {
        self.gap
    }

    /// Appends batches that follow those already there.
    pub fn push(&mut self, segment: Bytes) {
        if self.first.is_empty() {
            self.first = segment;
        } else if !segment.is_empty() {
            self.others.push(segment);
        }
    }

    /// Bytes in all segments, and in the gap.
    pub fn len(&self) -> usize {
        self.segments().map(Bytes::len).sum::<usize>() + self.gap
    }

    /// True when there are no records.
    pub fn is_empty(&self) -> bool {
        self.first.is_empty() && self.gap == 0
    }

    /// The segments in order, none of them empty.
    pub fn segments(&self) -> impl Iterator<Item = &Bytes> {
        std::iter::once(&self.first).filter(|first| !first.is_empty()).chain(&self.others)
    }

    /// One `Bytes`; copies when there are several segments. Decoding gives at most one.
    pub fn into_bytes(self) -> Bytes {
        if self.others.is_empty() {
            return self.first;
        }
        codec::join(self.segments().cloned().collect())
    }
}

impl From<Bytes> for RecordBytes {
    fn from(bytes: Bytes) -> RecordBytes {
        RecordBytes { first: bytes, others: Vec::new(), gap: 0 }
    }
}

impl From<Vec<Bytes>> for RecordBytes {
    fn from(segments: Vec<Bytes>) -> RecordBytes {
        let mut records = RecordBytes::new();
        segments.into_iter().for_each(|segment| records.push(segment));
        records
    }
}

impl PartialEq for RecordBytes {
    fn eq(&self, other: &RecordBytes) -> bool {
        self.len() == other.len() && self.segments().flatten().eq(other.segments().flatten())
    }
}

impl fmt::Debug for RecordBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{} bytes in {} segments>", self.len(), self.segments().count())
    }
}
