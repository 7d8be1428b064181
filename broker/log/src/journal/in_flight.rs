//! The frames that are being written, and the copies of entries that they carry.
//!
//! ```text
//! placed ─▶ durable ─▶ a later frame carries its copy ─▶ that frame is durable
//!           └───────── the manifest carries its copy ────────────┘
//! ```
//!
//! A copy proves that its frame was durable, so it is made only afterwards.

use super::format::{self, BLOCK, ENTRY_LEN, Entry, FileId, FrameCopy, HEADER_LEN};
use super::tickets::JournalTicket;
use bytes::Bytes;
use runtime::{Disk, DiskError, File};
use std::collections::VecDeque;

/// The most frames in flight.
const IN_FLIGHT_MAX: usize = 4;

/// The frames of the active file that have not completed.
#[derive(Default)]
pub(super) struct FramesInFlight {
    /// Oldest first, each with the number of copies that it carries.
    placed: VecDeque<(FrameCopy, usize)>,
    /// Whether a frame before those has failed.
    has_failed: bool,
    /// The durable frames of which no durable frame has a copy. Those in flight carry the first of them.
    uncopied: Vec<FrameCopy>,
}

/// A frame that has no position yet.
pub(super) struct AssembledFrame {
    entries: Vec<Entry>,
    data: Vec<Bytes>,
    copies: usize,
}

impl AssembledFrame {
    pub(super) fn len(&self) -> u64 {
        format::frame_len(&self.entries)
    }
}

/// The write of a placed frame.
#[must_use = "pass its result to JournalWriter::complete"]
pub struct FrameWrite<D: Disk> {
    file: D::File,
    position: u64,
    frame: Vec<Bytes>,
}

impl<D: Disk> FrameWrite<D> {
    /// Makes the frame durable.
    pub async fn run(self) -> Result<(), DiskError> {
        let FrameWrite { file, position, frame } = self;
        file.write_durably(position, frame).await
    }
}

impl FramesInFlight {
    pub(super) fn is_empty(&self) -> bool {
        self.placed.is_empty()
    }

    pub(super) fn uncopied(&self) -> &[FrameCopy] {
        &self.uncopied
    }

    /// The position after the frames in flight, if there are some and another may join them.
    pub(super) fn next_position(&self) -> Option<u64> {
        let (last, _) =
            self.placed.back().filter(|_| !self.has_failed && self.placed.len() < IN_FLIGHT_MAX)?;
        Some(last.end())
    }

    /// The frames whose copies the next frame carries.
    fn to_copy(&self) -> &[FrameCopy] {
        &self.uncopied[self.placed.iter().map(|(_, copies)| copies).sum()..]
    }

    /// At least the length of the next frame, if it has this many tickets and bytes of batches.
    pub(super) fn len_bound(&self, tickets: usize, bytes: usize) -> u64 {
        let copies: usize = self.to_copy().iter().map(|copy| ENTRY_LEN + copy.encoded_len()).sum();
        ((HEADER_LEN + (2 * tickets + 1) * ENTRY_LEN + bytes + copies) as u64).next_multiple_of(BLOCK)
    }

    pub(super) fn assemble(&self, tickets: &[JournalTicket]) -> AssembledFrame {
        let copies = Vec::from_iter(self.to_copy().iter().map(FrameCopy::encode));
        let mut entries = Vec::from_iter(tickets.iter().flat_map(JournalTicket::entries));
        entries.extend(self.placed.front().map(|(oldest, _)| Entry::of_overlap(oldest.position)));
        entries.extend(copies.iter().map(|copy| Entry::of_copy(copy)));
        let data = tickets.iter().flat_map(JournalTicket::pieces).chain(&copies).cloned().collect();
        AssembledFrame { entries, data, copies: copies.len() }
    }

    /// Adds the frame that was assembled last. `fsynced` is the end of the file's durable frames.
    pub(super) fn place<D: Disk>(
        &mut self,
        AssembledFrame { entries, data, copies }: AssembledFrame,
        file: D::File,
        (id, fsynced): (FileId, u64),
    ) -> FrameWrite<D> {
        let position =
            if self.is_empty() { fsynced } else { self.next_position().expect("a frame may overlap") };
        assert!(position.is_multiple_of(BLOCK), "a frame at {position} shares a block with another");
        assert_eq!(format::durable_before(position, &entries), fsynced, "a frame misstates what is durable");
        let frame = format::encode((id.salt, position), &entries, data.into_iter());
        let len: usize = frame.iter().map(Bytes::len).sum();
        assert_eq!(len as u64, format::frame_len(&entries), "a frame differs from its entries");
        self.placed.push_back((FrameCopy { file: id, position, entries }, copies));
        FrameWrite { file, position, frame }
    }

    /// Removes the oldest frame. Returns its end, unless its write or an earlier one in flight has failed.
    pub(super) fn complete(&mut self, is_written: bool) -> Option<u64> {
        let (frame, copies) = self.placed.pop_front().expect("a frame is in flight");
        let is_durable = is_written && !self.has_failed;
        self.has_failed = !is_durable && !self.is_empty();
        is_durable.then(|| {
            let end = frame.end();
            self.uncopied.drain(..copies);
            self.uncopied.push(frame);
            end
        })
    }
}
