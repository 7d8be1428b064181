//! A simulated file: its live contents, its durable contents, and the changes between them.

use super::image::Image;
use crate::random::Stream;
use bytes::Bytes;
use std::ops::Range;
use std::sync::Arc;

/// Probability that an eviction drops a failed write from the page cache, in parts per million.
const EVICTED_PPM: u32 = 250_000;

/// A file's contents.
pub(super) struct FileNode {
    /// The contents that readers see: the page cache.
    pub(super) live: Image,
    /// The contents guaranteed to be on the device.
    pub(super) durable: Image,
    /// Changes on top of `durable` that lead to `live`, in order.
    pub(super) dirty: Vec<Dirty>,
    /// Bytes in `dirty` that the kernel may still write back.
    dirty_bytes: u64,
    next: u64,
    /// Whether a writeback has failed that no fsync has reported.
    has_writeback_error: bool,
    /// Time of the last write on the machine's wall clock; 0 if the file was never written.
    pub(super) modified_ms: i64,
    /// The bytes that cannot be read until they are overwritten or truncated.
    pub(super) unreadable: Option<Range<u64>>,
    /// Cloned by every handle, so its reference count gives the number of open handles.
    pub(super) handles: Arc<()>,
}

/// One change that a crash may undo.
#[derive(Clone, Debug)]
pub(super) struct Dirty {
    /// Sequence number of the change.
    number: u64,
    pub(super) change: Change,
    /// The file's length after the change.
    pub(super) len_after: u64,
    /// Whether this is a write whose fsync has failed. The kernel then treats it as clean and never writes
    /// it. It stays in the list until durable changes have replaced all of its bytes.
    pub(super) sync_failed: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Change {
    Write { offset: u64, parts: Vec<Bytes> },
    SetLen { before: u64, after: u64 },
}

impl FileNode {
    pub(super) fn new() -> FileNode {
        FileNode::from_image(Image::default())
    }

    /// Creates a file whose contents are durable.
    pub(super) fn from_image(image: Image) -> FileNode {
        FileNode {
            live: image.clone(),
            durable: image,
            dirty: Vec::new(),
            dirty_bytes: 0,
            next: 0,
            has_writeback_error: false,
            modified_ms: 0,
            unreadable: None,
            handles: Arc::new(()),
        }
    }

    /// Writes the first `max_bytes` bytes of `parts`.
    pub(super) fn write(&mut self, offset: u64, parts: &[Bytes], max_bytes: u64, dirty_bytes: u64) {
        let mut kept = Vec::with_capacity(parts.len());
        let mut written = 0;
        for part in parts {
            let take = (part.len() as u64).min(max_bytes - written);
            if take > 0 {
                let part = part.slice(..take as usize);
                self.live.write(offset + written, &part);
                written += take;
                kept.push(part);
            }
        }
        if written > 0 {
            self.unreadable.take_if(|bad| offset <= bad.start && bad.end <= offset + written);
            self.dirty_bytes += written;
            self.push_change(Change::Write { offset, parts: kept });
            self.write_back(dirty_bytes);
        }
    }

    pub(super) fn set_len(&mut self, len: u64) {
        let before = self.live.len();
        if before != len {
            self.unreadable.take_if(|bad| len <= bad.start);
            self.live.set_len(len);
            self.push_change(Change::SetLen { before, after: len });
        }
    }

    /// The next change's sequence number. An fsync that starts now covers all lower numbers.
    pub(super) fn next_change(&self) -> u64 {
        self.next
    }

    /// Completes an fsync that started when `next_change` was `below`.
    pub(super) fn synced(&mut self, below: u64) {
        self.persist(|dirty| dirty.number < below);
    }

    /// Makes all pending changes durable, except those covered by a failed fsync.
    pub(super) fn store_all(&mut self) {
        self.persist(|_| true);
    }

    /// Records a failed fsync. Writes since the last successful one stay readable but may never reach the
    /// device. A change of the length stays pending, because the file system's journal stores it.
    pub(super) fn sync_failed(&mut self) {
        for dirty in &mut self.dirty {
            dirty.sync_failed = matches!(dirty.change, Change::Write { .. });
        }
        self.dirty_bytes = 0;
    }

    /// Whether a failed fsync has covered a write to `range` that nothing has replaced since.
    pub(super) fn has_lost(&self, range: Range<u64>) -> bool {
        self.dirty.iter().filter(|dirty| dirty.sync_failed).any(|dirty| match dirty.change {
            Change::Write { offset, .. } => offset < range.end && range.start < offset + dirty.change.bytes(),
            Change::SetLen { .. } => false,
        })
    }

    /// Drops some of the failed writes from the page cache, so that reads return what the device has. Leaves
    /// a file with pending changes alone.
    pub(super) fn evict_failed_writes(&mut self, rng: &mut Stream) {
        if self.dirty.iter().any(|dirty| !dirty.sync_failed) {
            return;
        }
        for dirty in &mut self.dirty {
            if let Change::Write { offset, parts } = &mut dirty.change
                && rng.chance(EVICTED_PPM)
            {
                let len = parts.iter().map(Bytes::len).sum();
                let mut stored = self.durable.read(*offset, len as u64).to_vec();
                stored.resize(len, 0);
                self.live.write(*offset, &stored);
                *parts = vec![stored.into()];
            }
        }
    }

    /// Makes the oldest changes durable, up to the first that ends after `end`.
    pub(super) fn written_back(&mut self, end: u64) {
        let first_later = self.dirty.iter().find(|dirty| dirty.len_after > end);
        let below = first_later.map_or(self.next, |dirty| dirty.number);
        self.persist(|dirty| dirty.number < below);
    }

    /// Records a failed writeback. It loses data like a failed fsync, and the next fsync reports it.
    pub(super) fn writeback_failed(&mut self) {
        self.sync_failed();
        self.has_writeback_error = true;
    }

    /// Whether an fsync must report a failed writeback. Only one does.
    pub(super) fn take_writeback_error(&mut self) -> bool {
        std::mem::take(&mut self.has_writeback_error)
    }

    fn push_change(&mut self, change: Change) {
        let dirty = Dirty { number: self.next, change, len_after: self.live.len(), sync_failed: false };
        self.next += 1;
        self.dirty.push(dirty);
    }

    /// Models kernel writeback: above `max_bytes` of dirty data, persists the oldest changes until half of
    /// that remains.
    fn write_back(&mut self, max_bytes: u64) {
        if self.dirty_bytes <= max_bytes {
            return;
        }
        let mut left = self.dirty_bytes;
        let mut below = 0;
        for dirty in self.dirty.iter().filter(|dirty| !dirty.sync_failed) {
            if left <= max_bytes / 2 {
                break;
            }
            left -= dirty.change.bytes();
            below = dirty.number + 1;
        }
        self.persist(|dirty| dirty.number < below);
    }

    /// Makes the `chosen` changes durable in order, skipping those covered by a failed fsync.
    fn persist(&mut self, chosen: impl Fn(&Dirty) -> bool) {
        for dirty in std::mem::take(&mut self.dirty) {
            if dirty.sync_failed || !chosen(&dirty) {
                self.dirty.push(dirty);
                continue;
            }
            self.dirty_bytes -= dirty.change.bytes();
            let replaced = match &dirty.change {
                Change::Write { offset, parts } => {
                    let mut at = *offset;
                    for part in parts {
                        self.durable.write(at, part);
                        at += part.len() as u64;
                    }
                    self.durable.share(&self.live, *offset, at);
                    *offset..at
                }
                Change::SetLen { after, .. } => *after..u64::MAX,
            };
            // The length is stored in the inode, so it is persisted even if earlier changes were lost.
            self.durable.set_len(dirty.len_after);
            // The earlier changes that remain are failed writes. No crash may put them over this change.
            let failed = std::mem::take(&mut self.dirty).into_iter();
            self.dirty.extend(failed.flat_map(|failed| failed.without(&replaced, dirty.len_after)));
        }
    }
}

impl Dirty {
    /// The parts of a failed write that are outside `range`, in a file whose durable length is now `len`.
    fn without(self, range: &Range<u64>, len: u64) -> Vec<Dirty> {
        let Change::Write { offset, parts } = &self.change else { unreachable!("only a write can fail") };
        let (start, end) = (*offset, offset + self.change.bytes());
        if range.end <= start || end <= range.start {
            return vec![Dirty { len_after: len, ..self }];
        }
        let data = Bytes::from(parts.concat());
        let part = |kept: Range<u64>| {
            let parts = vec![data.slice((kept.start - start) as usize..(kept.end - start) as usize)];
            Dirty { change: Change::Write { offset: kept.start, parts }, len_after: len, ..self }
        };
        [start..range.start, range.end..end].into_iter().filter(|kept| !kept.is_empty()).map(part).collect()
    }
}

impl Change {
    pub(super) fn bytes(&self) -> u64 {
        match self {
            Change::Write { parts, .. } => parts.iter().map(|part| part.len() as u64).sum(),
            Change::SetLen { .. } => 0,
        }
    }
}
