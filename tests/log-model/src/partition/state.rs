//! Compares what a log keeps in memory with the model: offsets, leader epochs, producers and transactions.

use super::*;
use log::producers::{BatchMetadata, InMemoryProducerState, Producer};
use model::{EpochEnd, EpochStart};

impl Partition {
    pub(crate) fn check_state(&self) -> Outcome {
        self.check_offsets()?;
        self.check_epochs()?;
        self.check_epoch_lookups()?;
        self.check_producers()?;
        let transactions = Transactions::of(&self.expected.history);
        self.check_last_stable(&transactions)?;
        self.check_aborted(&transactions)
    }

    /// Checks a log that has rebuilt its state from its files.
    pub(super) fn check_reloaded(&mut self) -> Outcome {
        let Expected { forgotten, first_base, history, .. } = &mut self.expected;
        let may_lack_snapshot = self.env.had_fault.get() || forgotten.compacted > Offset::ZERO;
        if may_lack_snapshot && history.first().is_some_and(|it| it.base_offset < *first_base) {
            forgotten.deleted = *first_base;
        }
        self.check_state()?;
        self.check_oldest_segment_age()?;
        self.check_content()
    }

    pub(crate) fn check_offsets(&self) -> Outcome {
        let (log, expected) = (&self.log, &self.expected);
        ensure!(!log.is_failed(), "the log has failed without an error");
        ensure_eq!(log.start()..log.end().0, expected.start..expected.end, "the log's offsets");
        ensure_eq!(log.durable_end().0, expected.durable, "the durable end");
        ensure_eq!(log.recovery_point(), expected.recovery_point, "the recovery point");
        ensure_eq!(log.clean_to(), expected.clean_to.max(expected.start), "the first dirty offset");
        ensure_eq!(log.segment_bases().next(), Some(expected.first_base), "the first segment");
        ensure_eq!(log.size_bytes(), size(&expected.batches), "the log's size");
        let needed = self.base_of(expected.start);
        ensure_eq!(log.first_needed(), needed, "the segment with the log start offset");
        ensure_eq!(
            log.size_bytes_from(expected.start),
            size(expected.from(needed)),
            "the size from {needed}"
        );
        ensure_eq!(log.has_deletable_segments(), expected.first_base < needed, "deletable segments");
        Ok(())
    }

    fn check_epochs(&self) -> Outcome {
        let Expected { start, highest_start, end, .. } = self.expected;
        let found = self.log.epochs();
        ensure!(
            found.iter().all(|it| (start..=end).contains(&it.start)),
            "epochs outside the log: {found:?}"
        );
        // Recovery may rebuild the epochs from the batches, so they are known only from the first batch on.
        let first =
            self.expected.from(highest_start).first().map_or(end, |it| it.base_offset.max(highest_start));
        let from_first = |all: &[EpochStart]| {
            let known = &all[all.partition_point(|it| it.start <= first).saturating_sub(1)..];
            Vec::from_iter(known.iter().map(|it| (it.epoch.0, it.start.max(first).0)))
        };
        let starts = self
            .expected
            .history
            .iter()
            .map(|it| EpochStart { epoch: it.leader_epoch, start: it.base_offset });
        let mut expected =
            Vec::from_iter(starts.chain(self.empty_epoch.map(|epoch| EpochStart { epoch, start: end })));
        expected.dedup_by_key(|it| it.epoch);
        if first < end || self.empty_epoch.is_some() {
            ensure_eq!(from_first(found), from_first(&expected), "the epochs and their start offsets");
        }
        Ok(())
    }

    fn check_epoch_lookups(&self) -> Outcome {
        let (log, entries, end) = (&self.log, self.log.epochs(), self.expected.end);
        let latest = entries.last().map(|it| it.epoch);
        ensure_eq!(log.latest_epoch(), latest, "the latest epoch");
        for epoch in (-1..self.expected.epoch + 2).map(LeaderEpoch) {
            let end_of = |epoch| EpochEnd {
                epoch,
                end: entries.iter().find(|it| it.epoch > epoch).map_or(end, |it| it.start),
            };
            let floor = entries.iter().rfind(|it| it.epoch <= epoch).map_or(epoch, |it| it.epoch);
            let is_known = epoch.0 >= 0 && Some(epoch) <= latest;
            ensure_eq!(
                log.epoch_end_offset(epoch),
                is_known.then(|| end_of(floor)),
                "the end of epoch {epoch}"
            );
            let written =
                entries.iter().rfind(|it| it.epoch <= epoch && it.start < end).map(|it| end_of(it.epoch));
            let none = EpochEnd { epoch: LeaderEpoch::UNKNOWN, end: self.expected.start };
            ensure_eq!(log.records_up_to(epoch), written.unwrap_or(none), "the records up to epoch {epoch}");
        }
        for offset in entries.iter().flat_map(|it| [it.start.plus(-1), it.start]) {
            let epoch = entries.iter().rfind(|it| it.start <= offset).map(|it| it.epoch);
            ensure_eq!(log.epoch_at(offset), epoch, "the epoch at {offset}");
        }
        Ok(())
    }

    /// Compares the table with a replay of the history. `core.producers` has the model of that replay.
    fn check_producers(&self) -> Outcome {
        let Expected { history, forgotten, .. } = &self.expected;
        let (mut replayed, unknown) = (InMemoryProducerState::default(), Producer::default());
        history.iter().for_each(|it| replayed.apply(it, &it.bytes));
        for (id, expected) in replayed.table().iter() {
            let found = self.log.producers().get(id).unwrap_or(&unknown);
            let known_from = forgotten.deleted.max(forgotten.producers.get(&id).copied().unwrap_or_default());
            let exact_from = known_from.max(forgotten.compacted);
            if exact_from == Offset::ZERO {
                ensure_eq!(found, expected, "{id:?}");
            }
            let [cached, appended] = [found, expected]
                .map(|it| &it.batches()[it.batches().partition_point(|it| it.last_offset < exact_from)..]);
            ensure_eq!(cached, appended, "the last batches of {id:?}");
            if expected.last_offset() >= known_from && !forgotten.is_lossy {
                let last = |it: &Producer| (it.epoch(), it.last_sequence(), it.last_offset());
                ensure_eq!(last(found), last(expected), "the epoch, sequence and offset of {id:?}");
            }
        }
        for (id, found) in self.log.producers().iter() {
            let was_appended = |cached: &BatchMetadata| {
                let batch = history.get(history.partition_point(|it| it.last_offset() < cached.last_offset));
                batch.is_some_and(|it| {
                    (it.producer_id, it.base_offset, it.base_sequence)
                        == (id, cached.first_offset(), cached.first_sequence())
                        && (it.max_timestamp == cached.timestamp || it.base_offset < forgotten.compacted)
                })
            };
            let is_known = replayed.table().get(id).is_some() && found.batches().iter().all(was_appended);
            ensure!(is_known, "{id:?} has batches that the log never had or has truncated: {found:?}");
        }
        Ok(())
    }

    fn check_last_stable(&self, all: &Transactions) -> Outcome {
        let Expected { start, high_watermark, end, ref forgotten, .. } = self.expected;
        // The log may forget the batches of a transaction that it no longer has.
        let may_forget = forgotten.deleted.max(forgotten.compacted) > Offset::ZERO;
        let remaining = may_forget.then(|| Transactions::of(self.expected.from(start)));
        let ends = self.expected.from(high_watermark).iter().map(|it| it.next_offset());
        let mut previous = Offset::ZERO;
        for at in [high_watermark].into_iter().chain(ends).chain([end]) {
            let [lowest, highest] =
                [all, remaining.as_ref().unwrap_or(all)].map(|it| it.last_stable(at).max(start));
            let found = self.log.last_stable_offset(at);
            ensure!(
                (lowest..=highest).contains(&found),
                "the last stable offset at {at} is {found}, not {lowest}..={highest}"
            );
            ensure!(previous <= found, "the last stable offset falls from {previous} to {found} at {at}");
            previous = found;
        }
        Ok(())
    }

    /// Fetches as a `read_committed` Java consumer does, which must skip exactly the aborted batches.
    fn check_aborted(&self, transactions: &Transactions) -> Outcome {
        let (index, batches) = (self.log.aborted_transactions(), self.expected.from(self.expected.start));
        for fetched in batches.chunks(1 + batches.len() % 7) {
            let (from, to) = (fetched[0].base_offset, fetched[fetched.len() - 1].next_offset());
            let (mut listed, mut aborted) = (Vec::from_iter(index.overlapping(from, to)), BTreeSet::new());
            for batch in fetched {
                aborted.extend(
                    listed.extract_if(.., |it| it.first <= batch.last_offset()).map(|it| it.producer),
                );
                if batch.commits == Some(false) {
                    aborted.remove(&batch.producer_id);
                } else if !batch.is_control() && batch.record_count > 0 {
                    ensure_eq!(
                        aborted.contains(&batch.producer_id),
                        !transactions.is_live(batch),
                        "whether {batch:?} is aborted"
                    );
                }
            }
        }
        for entry in index.overlapping(self.expected.start, Offset(i64::MAX)) {
            let marker = self
                .expected
                .from(entry.marker)
                .first()
                .map(|it| (it.base_offset, it.producer_id, it.commits));
            ensure_eq!(marker, Some((entry.marker, entry.producer, Some(false))), "the marker of {entry:?}");
        }
        Ok(())
    }
}
