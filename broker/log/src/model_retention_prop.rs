//! A naive retention model for the log's property test.

use super::{MODIFIED, Model, Stored};
use crate::Retention;
use crate::memory_disk::finish;
use model::{Offset, Timestamp};
use std::collections::VecDeque;

impl Model {
    /// Applies retention in two passes, as Kafka does: first by size, then by time.
    pub(super) fn retain(&mut self, retention: Retention, now: Timestamp, committed: Offset) {
        let log = self.log.as_mut().expect("open");
        let bases: Vec<Offset> =
            log.sealed.iter().map(|segment| segment.base).chain([log.active.base]).collect();
        let ends = bases.iter().skip(1).copied().chain([log.end.0]);
        let mut kept = VecDeque::new();
        for (base, end) in bases.iter().copied().zip(ends).filter(|(_, end)| *end > self.start) {
            let within = |stored: &&Stored| (base..end).contains(&stored.header.base_offset);
            let batches = || self.deleted.iter().chain(&self.stored).filter(within);
            let latest =
                batches().map(|stored| stored.header.max_timestamp.0).max().filter(|latest| *latest >= 0);
            kept.push_back((
                end,
                batches().map(|stored| stored.bytes.len() as u64).sum(),
                latest.unwrap_or(MODIFIED),
            ));
        }
        let mut expected = self.start;
        let size: u64 = kept.iter().map(|(_, size, _)| size).sum();
        let mut surplus = retention.bytes.and_then(|bytes| size.checked_sub(bytes));
        while let Some((end, size, _)) = kept.front().copied()
            && let Some(left) = surplus.and_then(|surplus| surplus.checked_sub(size))
            && end <= committed
        {
            (expected, surplus) = (end, Some(left));
            kept.pop_front();
        }
        while let Some((end, _, latest)) = kept.front().copied()
            && retention.ms.is_some_and(|ms| now.0 - latest > ms)
            && end <= committed
        {
            expected = end;
            kept.pop_front();
        }
        let to = match log.plan_retention(retention, now, committed) {
            Some(look) => log.finish_retention(finish(look.read()).expect("readable")),
            None => self.start,
        };
        assert_eq!(to, expected, "{retention:?} at {now}, committed {committed}, start {}", self.start);
        if to > log.active_base() {
            finish(log.roll()).expect("rolls");
        }
        self.checkpoint_log_start(to);
        self.log().move_start(to);
        self.check_epochs();
        self.check_producers();
    }
}
