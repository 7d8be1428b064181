//! The `.index` file. An entry is a batch's last offset, relative to the segment's base offset, and its file
//! position: eight bytes, big-endian, as in Kafka's `OffsetIndex`.

use crate::index::{Index, IndexEntry};
use model::Offset;

/// A batch that a search may start from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetEntry {
    /// The batch's last offset.
    pub(crate) offset: Offset,
    /// The batch's file position.
    pub(crate) position: u32,
}

impl IndexEntry for OffsetEntry {
    const LEN: usize = 8;
    const SUFFIX: &'static str = crate::names::OFFSET_INDEX;

    fn encode(&self, base: Offset, out: &mut Vec<u8>) {
        let relative = i32::try_from(self.offset.0 - base.0).expect("the relative offset fits in an i32");
        let position = i32::try_from(self.position).expect("a segment is less than 2 GiB");
        out.extend(relative.to_be_bytes());
        out.extend(position.to_be_bytes());
    }

    fn decode(base: Offset, bytes: &[u8]) -> OffsetEntry {
        let field = |at: usize| i32::from_be_bytes(bytes[at..at + 4].try_into().expect("four bytes"));
        OffsetEntry { offset: Offset(base.0.saturating_add(field(0).into())), position: field(4) as u32 }
    }
}

/// The starting point of a search for an offset within a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SearchStart {
    /// Start at this batch.
    At(OffsetEntry),
    /// Search the index file, which has this many entries.
    InFile(u32),
    /// Start at the beginning of the segment.
    Beginning,
}

impl Index<OffsetEntry> {
    /// The starting point of a search for `offset`, according to the in-memory entries.
    pub(crate) fn start_for(&self, offset: Offset) -> SearchStart {
        let within = self.tail().partition_point(|entry| entry.offset <= offset);
        match within.checked_sub(1) {
            Some(index) => SearchStart::At(self.tail()[index]),
            None if self.persisted() > 0 => SearchStart::InFile(self.persisted()),
            None => SearchStart::Beginning,
        }
    }
}
