//! The model of a replica's log: record batches, of which a prefix may be deleted.

use crate::check::Checked;
use model::{DurableEnd, EpochEnd, LeaderEpoch, LogEnd, Offset};
use replica::Ends;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) epoch: i32,
    pub(super) value: u32,
    /// Offset of its batch's first record.
    pub(super) batch: i64,
}

#[derive(Clone, Debug)]
pub(super) struct Log {
    /// Log start offset. It lies within the first batch, or at the log end.
    start: i64,
    /// Offset of the first record that is stored.
    base: i64,
    records: Vec<Record>,
    pub(super) durable: i64,
    /// Latest known epoch, including that of deleted records; -1 for none.
    last: i32,
}

impl Log {
    pub(super) fn new() -> Log {
        Log { start: 0, base: 0, records: Vec::new(), durable: 0, last: -1 }
    }

    pub(super) fn start(&self) -> i64 {
        self.start
    }

    pub(super) fn end(&self) -> i64 {
        self.base + self.records.len() as i64
    }

    pub(super) fn ends(&self) -> Ends {
        let (start, durable, log) = (Offset(self.start), Offset(self.durable), Offset(self.end()));
        Ends { start, durable: DurableEnd(durable), log: LogEnd(log) }
    }

    /// The record at an offset that is not below the start.
    pub(super) fn at(&self, offset: i64) -> (i32, u32) {
        let Record { epoch, value, .. } = self.records[(offset - self.base) as usize];
        (epoch, value)
    }

    /// Whether the log reaches at least the end of `all` and matches it from the log start offset on.
    pub(super) fn contains_prefix(&self, all: &[(i32, u32)]) -> bool {
        self.end() >= all.len() as i64
            && (self.start..all.len() as i64).all(|at| self.at(at) == all[at as usize])
    }

    /// Appends a batch.
    pub(super) fn append(&mut self, epoch: i32, values: impl Iterator<Item = u32>) -> Checked {
        let batch = self.end();
        self.copy(&values.map(|value| Record { epoch, value, batch }).collect::<Vec<_>>())?;
        Ok(())
    }

    pub(super) fn copy(&mut self, records: &[Record]) -> Checked {
        ensure!(
            records.first().is_none_or(|first| first.batch == self.end()),
            "{records:?} do not follow {self:?}"
        );
        self.records.extend(records);
        self.last = self.records.last().map_or(self.last, |last| last.epoch);
        Ok(())
    }

    /// The batch that holds `from`, and the next one.
    pub(super) fn read(&self, from: i64) -> Vec<Record> {
        let Some(first) = self.records.get((from - self.base) as usize) else { return Vec::new() };
        let following = &self.records[(first.batch - self.base) as usize..];
        let second = following.iter().find(|record| record.batch != first.batch).map(|second| second.batch);
        following
            .iter()
            .copied()
            .take_while(|record| record.batch == first.batch || Some(record.batch) == second)
            .collect()
    }

    /// Truncates the log to the start of the batch that holds `to`.
    pub(super) fn truncate(&mut self, to: i64) {
        let Some(record) = self.records.get((to - self.base) as usize) else { return };
        self.records.truncate((record.batch - self.base) as usize);
        self.start = self.start.min(self.end());
        self.durable = self.durable.min(self.end());
        self.last = self.records.last().map_or(-1, |last| last.epoch);
    }

    pub(super) fn start_over(&mut self, at: i64) {
        *self = Log { start: at, base: at, durable: at, ..Log::new() };
    }

    /// Advances the log start offset to `to` and deletes the whole batches below it.
    pub(super) fn advance_start(&mut self, to: i64) -> Checked {
        ensure!((self.start..=self.durable).contains(&to), "invalid log start offset {to}: {self:?}");
        let first = self.records.get((to - self.base) as usize).map_or(self.end(), |record| record.batch);
        self.records.drain(..(first - self.base) as usize);
        (self.start, self.base) = (to, first);
        Ok(())
    }

    /// Rebuilds the last epoch from the stored batches, as recovery does.
    pub(super) fn restart(&mut self) {
        self.last = self.records.last().map_or(-1, |last| last.epoch);
    }

    /// The last fetched epoch to send in fetch requests.
    pub(super) fn last_epoch(&self) -> LeaderEpoch {
        LeaderEpoch(self.last)
    }

    /// End offset of `epoch`, as in Kafka's leader epoch cache. An epoch is known from its first record on,
    /// and a leader always knows its own (`led`). An epoch older than all known ones ends where the first
    /// known one begins.
    pub(super) fn end_of(&self, epoch: LeaderEpoch, led: Option<LeaderEpoch>) -> Option<EpochEnd> {
        let mut known: Vec<(i32, i64)> = Vec::new();
        let kept = (self.start..self.end()).map(|at| (self.at(at).0, at));
        for (epoch, at) in kept.chain([(self.last, self.end())]).chain(led.map(|led| (led.0, self.end()))) {
            if known.last().map_or(-1, |(last, _)| *last) < epoch {
                known.push((epoch, at));
            }
        }
        if epoch == LeaderEpoch::UNKNOWN {
            return None;
        }
        if known.last().is_some_and(|(last, _)| *last == epoch.0) {
            return Some(EpochEnd { epoch, end: Offset(self.end()) });
        }
        let above = known.partition_point(|(of, _)| *of <= epoch.0);
        let (_, end) = known.get(above)?;
        let floor = above.checked_sub(1).map_or(epoch, |at| LeaderEpoch(known[at].0));
        Some(EpochEnd { epoch: floor, end: Offset(*end) })
    }
}
