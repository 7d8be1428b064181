//! Compares a log's epochs, producers, transactions, reads and searches with the model.

use super::*;

impl Model {
    pub(super) fn check_epochs(&mut self) {
        let mut expected: Vec<(LeaderEpoch, Offset)> = Vec::new();
        for Stored { header, .. } in &self.stored {
            if expected.last().is_none_or(|(epoch, _)| *epoch != header.leader_epoch) {
                expected.push((header.leader_epoch, header.base_offset.max(self.start)));
            }
        }
        // If the log start has reached the log end, the last epoch may remain there.
        let end = self.end();
        let found = self.log().epochs().iter().filter(|entry| entry.start < end);
        let found: Vec<_> = found.map(|entry| (entry.epoch, entry.start)).collect();
        assert_eq!(found, expected, "epochs");
    }

    pub(super) fn check_producers(&mut self) {
        let all: Vec<BatchHeader> =
            self.deleted.iter().chain(&self.stored).map(|stored| stored.header).collect();
        let first = self.stored.first().map_or(self.end(), |first| first.header.base_offset);
        let mut replayed = Producers::default();
        for Stored { header, bytes } in self.deleted.iter().chain(&self.stored) {
            replayed.apply(header, Marker::is_in(header).then(|| Marker::read(bytes)).flatten());
        }
        self.check_transactions();
        let found = self.log.as_ref().expect("open").producers();
        for (id, replayed) in replayed.iter() {
            let within = |kept: &&crate::producers::BatchMetadata| kept.last_offset >= first;
            let expected: Vec<_> = replayed.batches().iter().filter(within).collect();
            let found = found.get(id).map_or(&[][..], |found| found.batches());
            assert_eq!(found.iter().filter(within).collect::<Vec<_>>(), expected, "{id:?}");
        }
        for (id, found) in found.iter() {
            for kept in found.batches() {
                let is = |header: &&BatchHeader| {
                    header.producer_id == id && header.last_offset() == kept.last_offset
                };
                let header = all.iter().find(is).expect("an appended batch");
                assert_eq!(
                    (header.last_sequence(), header.max_timestamp),
                    (kept.last_sequence, kept.timestamp)
                );
            }
        }
        if self.deleted.is_empty() {
            // Ignore the length of the known sequence run, because a snapshot stores only the last batches.
            let list = |table: &Producers| {
                let known = table.iter().map(|(id, known)| {
                    (id, known.epoch(), known.batches().to_vec(), known.timestamp(), known.transaction())
                });
                known.collect::<Vec<_>>()
            };
            assert_eq!(list(found), list(&replayed));
        }
    }

    fn check_transactions(&self) {
        let log = self.log.as_ref().expect("open");
        let all = transactions(self.deleted.iter().chain(&self.stored).map(|stored| &stored.bytes));
        let visible = transactions(self.stored.iter().map(|stored| &stored.bytes));
        for high_watermark in (self.high_watermark.max(self.start).0..=self.end().0).map(Offset) {
            // The log may forget the deleted batches of a transaction.
            let [lowest, highest] =
                [&all, &visible].map(|of| last_stable(of, high_watermark).max(self.start));
            let found = log.last_stable_offset(high_watermark);
            assert!(
                (lowest..=highest).contains(&found),
                "{found} at {high_watermark}, not {lowest}..={highest}"
            );
        }
        let aborted = aborted_batches(&all);
        let data = self.stored.iter().filter(|stored| !stored.header.is_control());
        let expected: Vec<_> =
            data.map(|stored| stored.header.base_offset).map(|at| (at, aborted.contains(&at))).collect();
        assert_eq!(consume(log, 2000), expected);
    }

    pub(super) fn check_read(&mut self, from: Offset, below: Offset, max_bytes: usize, at_least_one: bool) {
        let bytes = finish(self.log().slice(from, below, max_bytes, at_least_one).read()).expect("readable");
        let mut following = self.stored.iter().skip_while(|stored| stored.header.last_offset() < from);
        let mut total = 0;
        for batch in split(bytes) {
            let batch = batch.expect("whole batches");
            assert_eq!(Some(&batch), following.next().map(|stored| &stored.bytes));
            total += batch.len();
            assert!(total <= max_bytes || (total == batch.len() && at_least_one));
        }
        if total == 0
            && let Some(next) = following.next()
        {
            assert!(!at_least_one && next.bytes.len() > max_bytes || from >= below, "nothing at {from}");
        }
    }

    pub(super) fn check_search(&mut self, target: Timestamp) {
        let all = self.stored.iter().flat_map(|stored| records(&stored.bytes).map(|r| r.expect("a record")));
        let all = all.filter(|record| record.offset >= self.start);
        let all: Vec<_> = all.map(|record| (record.timestamp, record.offset)).collect();
        let first = |wanted: Timestamp| all.iter().find(|(timestamp, _)| *timestamp >= wanted).copied();
        let found = finish(self.log().offset_for_timestamp(target).read()).expect("readable");
        if target > Timestamp::NONE {
            assert_eq!(found.map(|found| (found.timestamp, found.offset)), first(target));
        }
        let highest = all.iter().map(|(timestamp, _)| *timestamp).max().filter(|t| *t > Timestamp::NONE);
        let found = finish(self.log().max_timestamp().read()).expect("readable");
        let (start, active) = (self.start, self.log().active_base());
        let mut bases = self.log().sealed.iter().map(|segment| segment.base).chain([active]);
        let hidden = !bases.any(|base| base == start);
        if found.is_some() || !hidden {
            assert_eq!(found.map(|found| (found.timestamp, found.offset)), highest.and_then(first));
        }
    }
}
