//! Lets another task change a log while its owner goes on serving reads.

use crate::Log;
use crate::segment::ActiveSegment;
use runtime::Disk;

impl<D: Disk> Log<D> {
    /// Returns the log, and leaves a copy of its current state that may only be read. The copy's slices are
    /// like those that were planned before this call.
    pub fn detach(&mut self) -> Log<D> {
        let ActiveSegment { base, size, torn, truncated, ref file, ref indexes } = self.active;
        let copy = Log {
            disk: self.disk.clone(),
            dir: self.dir.clone(),
            config: self.config.clone(),
            start: self.start,
            remote_start: self.remote_start,
            end: self.end,
            sealed: self.sealed.clone(),
            active: ActiveSegment {
                base,
                size,
                torn,
                truncated,
                file: file.clone(),
                indexes: indexes.clone(),
            },
            buffer: self.buffer.clone(),
            epochs: self.epochs.clone(),
            list: self.list,
            oldest: self.oldest,
            opened_end: self.opened_end,
            removing: self.removing,
            compaction: self.compaction.for_reads(),
            producer_state: self.producer_state.clone(),
            durability: self.durability.for_reads(),
        };
        std::mem::replace(self, copy)
    }
}
