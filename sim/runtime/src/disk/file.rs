//! A simulated file: its live contents, its durable contents, and the changes between them.

use super::image::Image;
use crate::random::Stream;
use bytes::Bytes;
use std::sync::Arc;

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
    /// Whether an fsync has failed since the file was created or last lost its page cache.
    tainted: bool,
    /// Whether a writeback has failed that no fsync has reported.
    has_writeback_error: bool,
    /// Time of the last write on the machine's wall clock; 0 if the file was never written.
    pub(super) modified_ms: i64,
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
    /// Whether an fsync that covered the change has failed. The kernel then treats it as clean and never
    /// writes it.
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
            tainted: false,
            has_writeback_error: false,
            modified_ms: 0,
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
            self.dirty_bytes += written;
            self.push_change(Change::Write { offset, parts: kept });
            self.write_back(dirty_bytes);
        }
    }

    pub(super) fn set_len(&mut self, len: u64) {
        let before = self.live.len();
        if before != len {
            self.live.set_len(len);
            self.push_change(Change::SetLen { before, after: len });
        }
    }

    /// The next change's sequence number. An fsync that starts now covers all lower numbers.
    pub(super) fn next_change(&self) -> u64 {
        self.next
    }

    /// Completes an fsync that started when `next_change` was `below`. After an earlier failed fsync, the
    /// seed decides whether this one persists anything.
    pub(super) fn synced(&mut self, below: u64, rng: &mut Stream) {
        if self.tainted && rng.chance(500_000) {
            self.mark_sync_failed(below);
        } else {
            self.persist(|dirty| dirty.number < below);
        }
    }

    /// Makes all pending changes durable, except those covered by a failed fsync.
    pub(super) fn store_all(&mut self) {
        self.persist(|_| true);
    }

    /// Records a failed fsync. Changes since the last successful one stay readable but may never reach the
    /// device.
    pub(super) fn sync_failed(&mut self) {
        self.tainted = true;
        self.mark_sync_failed(u64::MAX);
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

    fn mark_sync_failed(&mut self, below: u64) {
        for dirty in self.dirty.iter_mut().filter(|dirty| dirty.number < below && !dirty.sync_failed) {
            dirty.sync_failed = true;
            self.dirty_bytes -= dirty.change.bytes();
        }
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
        let (durable, live, bytes) = (&mut self.durable, &self.live, &mut self.dirty_bytes);
        self.dirty.retain(|dirty| {
            if dirty.sync_failed || !chosen(dirty) {
                return true;
            }
            *bytes -= dirty.change.bytes();
            match &dirty.change {
                Change::Write { offset, parts } => {
                    let mut at = *offset;
                    for part in parts {
                        durable.write(at, part);
                        at += part.len() as u64;
                    }
                    durable.share(live, *offset, at);
                }
                Change::SetLen { .. } => {}
            }
            // The length is stored in the inode, so it is persisted even if earlier changes were lost.
            durable.set_len(dirty.len_after);
            false
        });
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
