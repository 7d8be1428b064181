//! Decides when a cleaning is due, and runs it step by step beside the other operations.

use super::*;
use crate::compaction::{Inputs, Plan};
use log::Replacement;
use log::cleaner::{Cleaned, CleanerError, CleanerParams, CleanerThresholds, DedupeBuffer, Due, Host};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::task::Poll;

/// The bytes per key of an offset map that may be half full.
const KEY_BYTES: u64 = 48;
/// The size of an entry of a `.txnindex` file, and the position of its marker's offset.
const ABORTED_ENTRY_LEN: usize = 34;
const ABORTED_MARKER_AT: usize = 18;

pub(super) struct Cleaning {
    task: Task<Result<Cleaned, CleanerError>>,
    replacements: Receiver<Replacement<MemoryDisk>>,
    results: Sender<Result<(), CleanerError>>,
    /// `None` after a truncation has cancelled the cleaning.
    plan: Option<Plan>,
    found_full_disk: bool,
    segment_bytes: u64,
}

/// Passes each replacement to the partition, and waits for the result of its swap.
struct ChannelHost {
    replacements: Sender<Replacement<MemoryDisk>>,
    results: Receiver<Result<(), CleanerError>>,
}

impl Host<MemoryDisk> for ChannelHost {
    async fn moved(&mut self, _: u64) -> bool {
        true
    }

    async fn replace(&mut self, replacement: Replacement<MemoryDisk>) -> Result<(), CleanerError> {
        self.replacements.send(replacement).map_err(|_| CleanerError::Over)?;
        let results = &mut self.results;
        std::future::poll_fn(move |_| results.try_recv().map_or(Poll::Pending, Poll::Ready)).await
    }
}

impl Partition {
    pub(super) fn is_cleaning(&self) -> bool {
        self.tasks.cleaning.as_ref().is_some_and(|it| it.plan.is_some())
    }

    pub(super) fn cancel_cleaning(&mut self) {
        self.tasks.cleaning.iter_mut().for_each(|it| it.plan = None);
    }

    /// The segments that a cleaning may take now.
    fn cleanable(&self, committed: Offset) -> Outcome<Vec<Range<Offset>>> {
        let Expected { clean_to, durable, recovery_point, .. } = self.expected;
        let below = self.log.last_stable_offset(committed.min(durable)).min(recovery_point);
        let is_busy = self.is_cleaning() || self.tasks.removal.is_some();
        let mut segments = self.sealed_segments();
        segments.retain(|it| clean_to < it.end && it.end <= below && !is_busy);
        ensure_eq!(
            self.log.dirty(committed).map(|it| it.up_to()),
            segments.last().map(|it| it.end),
            "the cleanable end"
        );
        Ok(segments)
    }

    pub(crate) fn check_due(&mut self, drawn: Thresholds) -> Outcome<bool> {
        let (expected, now) = (&self.expected, self.env.now());
        let segments = self.cleanable(expected.end)?;
        let Some(dirty) = self.log.dirty(expected.end) else { return Ok(false) };
        let bytes = |range| size(expected.within(&range)) as f64;
        let ratio = |end| bytes(segments[0].start..end) / bytes(self.base_of(expected.start)..end);
        ensure_eq!(dirty.ratio(), ratio(dirty.up_to()), "the dirty ratio");
        let thresholds = CleanerThresholds {
            ratio_min: drawn.dirty_percent.map_or(dirty.ratio(), |it| f64::from(it) / 100.0),
            lag_ms_min: drawn.min_lag.map_or(0, |it| self.age(it).max(0)),
            lag_ms_max: drawn.max_lag.map_or(i64::MAX, |it| self.age(it).max(1)),
        };
        let ages = segments.iter().map(|it| self.segment_age(it)).collect::<Outcome<Vec<_>>>()?;
        let young = ages.iter().position(|age| thresholds.lag_ms_min > 0 && *age < thresholds.lag_ms_min);
        let old = &segments[..young.unwrap_or(segments.len())];
        let oldest = old.iter().filter_map(|it| latest(expected.within(it).get(..1)?)).min();
        let deadline = Timestamp(oldest.map_or(i64::MAX, |it| it.0.saturating_add(thresholds.lag_ms_max)));
        let due = match old.last() {
            Some(last) if ratio(last.end) > thresholds.ratio_min || deadline < now => Due::Now(last.end),
            _ => Due::Later(if young.is_some() { now } else { deadline }),
        };
        ensure!(
            dirty.may_be_due(&thresholds) || matches!(due, Due::Later(_)),
            "{thresholds:?} skip a due cleaning"
        );
        ensure_eq!(self.env.io(dirty.check_due(thresholds, now))?, due, "{thresholds:?} at {now}");
        Ok(true)
    }

    pub(crate) fn clean_all(&mut self, clean: Clean, times: usize) -> Outcome<bool> {
        let mut has_cleaned = false;
        for _ in 0..times {
            self.append(&Append::one_record(0))?;
            self.roll()?;
            self.sync_all()?;
            self.env.wait(1);
            has_cleaned |= self.clean(Clean { committed: Position::default(), ..clean }, Steps::All)?;
        }
        Ok(has_cleaned)
    }

    pub(crate) fn clean(&mut self, clean: Clean, steps: Steps) -> Outcome<bool> {
        if self.tasks.cleaning.is_none() {
            self.begin_cleaning(clean)?;
        }
        self.resume_swap(steps)?;
        while let (Some(cleaning), None) = (&mut self.tasks.cleaning, &self.tasks.swap) {
            cleaning.found_full_disk |= self.env.is_full();
            if let Some(result) = self.env.advance(cleaning.task.as_mut(), steps)? {
                return self.end_cleaning(result);
            }
            let Ok(replacement) = cleaning.replacements.try_recv() else { break };
            self.begin_swap(replacement)?;
            self.resume_swap(steps)?;
        }
        Ok(false)
    }

    fn begin_cleaning(&mut self, clean: Clean) -> Outcome {
        let committed = self.expected.offset(clean.committed).max(self.expected.high_watermark);
        let Some(up_to) = self.cleanable(committed)?.last().map(|it| it.end) else { return Ok(()) };
        let mut cleaning = required(self.log.begin_cleaning(up_to).ok_or("no cleaning begins"))?;
        if clean.keeps_tombstones {
            cleaning.keep_tombstones();
        }
        let (now, indexed) = (self.env.now(), &self.listed_markers() | &self.stored_markers()?);
        let inputs = Inputs {
            expected: &self.expected,
            clean,
            now,
            first_needed: self.base_of(self.expected.start),
            dirty: self.log.clean_to()..up_to,
            producers: self.log.producers(),
            indexed,
            recently_indexed: &self.recently_indexed,
        };
        let plan = inputs.plan();
        self.recently_indexed.extend(&plan.unused_markers & &self.listed_markers());
        self.forget_compacted(up_to);
        let memory = DedupeBuffer { bytes: clean.keys as u64 * KEY_BYTES, load: 0.5 };
        let params = CleanerParams {
            now,
            delete_retention_ms: clean.delete_retention_ms,
            memory,
            secret: self.env.unique(),
        };
        let ((sender, replacements), (results, receiver)) = (channel(), channel());
        let mut host = ChannelHost { replacements: sender, results: receiver };
        let task = Box::pin(async move { cleaning.run(params, &mut host).await });
        self.tasks.cleaning = Some(Cleaning {
            task,
            replacements,
            results,
            plan: Some(plan),
            found_full_disk: false,
            segment_bytes: self.expected.config.segment_bytes.into(),
        });
        Ok(())
    }

    /// The abort markers in the files of the transaction index.
    pub(super) fn stored_markers(&self) -> Outcome<BTreeSet<Offset>> {
        let mut indexed = BTreeSet::new();
        for path in self.files(&[".txnindex"])? {
            let content = self.env.disk.content(path).unwrap_or_default();
            let marker = |entry: &[u8]| Offset(bytes::Buf::get_i64(&mut &entry[ABORTED_MARKER_AT..]));
            indexed.extend(content.chunks_exact(ABORTED_ENTRY_LEN).map(marker));
        }
        Ok(indexed)
    }

    pub(super) fn listed_markers(&self) -> BTreeSet<Offset> {
        self.log
            .aborted_transactions()
            .overlapping(Offset::ZERO, Offset(i64::MAX))
            .map(|it| it.marker)
            .collect()
    }

    fn forget_compacted(&mut self, up_to: Offset) {
        let Expected { forgotten, history, .. } = &mut self.expected;
        let begun = Transactions::of(history).0.into_iter().filter(|it| it.first < up_to);
        let ends = begun.filter_map(|it| Some(it.marker?.plus(1)));
        forgotten.relied_on = ends.fold(forgotten.relied_on.max(up_to), Offset::max);
        forgotten.compacted = forgotten.compacted.max(up_to);
        // A marker has fenced the earlier batches of these producers.
        for (id, _) in self.log.producers().iter().filter(|(_, it)| it.batches().is_empty()) {
            forgotten.add_producer(id, up_to);
        }
    }

    fn begin_swap(&mut self, replacement: Replacement<MemoryDisk>) -> Outcome {
        self.check_oldest_segment_age()?;
        let earlier = self.plan_read_from_start();
        let largest = self.segments().iter().map(|it| size(self.expected.within(it))).max();
        let swap = self.log.begin_swap(replacement);
        ensure_eq!(swap.is_some(), self.is_cleaning(), "whether a swap begins");
        let cleaning = self.tasks.cleaning.as_ref().expect("a cleaning runs");
        let Some((swap, plan)) = swap.zip(cleaning.plan.as_ref()) else {
            return required(cleaning.results.send(Err(CleanerError::Over)));
        };
        let after = reads::read_all(&self.log, &self.expected, self.expected.first_base)?;
        plan.check_swap(&self.expected.batches, &after, &Vec::from_iter(self.log.segment_bases()))?;
        self.expected.unfinished.swap = Some(std::mem::replace(&mut self.expected.batches, after));
        for segment in self.segments() {
            let (batches, limit) =
                (self.expected.within(&segment), largest.max(Some(cleaning.segment_bytes)));
            ensure!(
                batches.len() == 1 || Some(size(batches)) <= limit,
                "the cleaned segment {segment:?} is too large"
            );
        }
        self.tasks.swap = Some(Box::pin(swap.run(|_| std::future::ready(false))));
        self.tasks.read.iter_mut().for_each(|it| it.is_replaced = true);
        self.check_read(reads::PlannedRead { is_replaced: true, ..earlier })
    }

    pub(super) fn resume_swap(&mut self, steps: Steps) -> Outcome {
        if self.tasks.swap.is_none() {
            return Ok(());
        }
        let during = self.plan_read_from_start();
        let Some(result) = self.env.resume(&mut self.tasks.swap, steps)? else { return self.check_content() };
        self.log.finish_swap(self.env.unless_failed(result)?);
        let before = self.expected.unfinished.swap.take().unwrap_or_default();
        self.check_snapshots_after_swap(&before)?;
        self.check_oldest_segment_age()?;
        required(self.tasks.cleaning.as_ref().expect("a cleaning runs").results.send(Ok(())))?;
        self.check_read(during)
    }

    /// A replay from a snapshot before a removed marker would never end that marker's transaction.
    fn check_snapshots_after_swap(&self, before: &[Batch]) -> Outcome {
        let remains = |it: &Batch| {
            self.expected
                .from(it.base_offset)
                .first()
                .is_some_and(|new| new.base_offset == it.base_offset && new.commits.is_some())
        };
        let removed = before.iter().rfind(|it| it.commits.is_some() && !remains(it));
        if let Some((marker, oldest)) = removed.zip(self.files(&[".snapshot"])?.first()) {
            ensure!(
                *oldest > self.path(marker.base_offset, "snapshot"),
                "{oldest:?} outlasts marker {marker:?}"
            );
        }
        Ok(())
    }

    fn end_cleaning(&mut self, result: Result<Cleaned, CleanerError>) -> Outcome<bool> {
        let Cleaning { plan, found_full_disk, .. } = self.tasks.cleaning.take().expect("a cleaning runs");
        let to = match result {
            Err(CleanerError::Over) if plan.is_none() => None,
            Err(CleanerError::Full(_)) if found_full_disk => None,
            result => Some(self.env.unless_failed(result)?.to),
        };
        self.log.end_cleaning(to);
        if let Some((to, plan)) = to.zip(plan) {
            ensure_eq!(to, plan.clean_to, "the end of the cleaned range");
            plan.check_cleaned(&self.expected.batches, &Vec::from_iter(self.log.segment_bases()), to)?;
            let unused = &plan.unused_markers & &self.listed_markers();
            ensure!(unused.is_empty(), "the aborted transactions that end at {unused:?} have no batches");
            self.expected.clean_to = to;
        }
        self.check_no_temporary_files()?;
        self.check_content().map(|()| to.is_some())
    }

    /// Checks the purpose of compaction against the history, independently of the plans.
    pub(super) fn check_keys(&self, transactions: &Transactions) -> Outcome {
        let Expected { history, batches, highest_start, clean_to, forgotten, .. } = &self.expected;
        if forgotten.compacted == Offset::ZERO {
            return Ok(());
        }
        let [appended, kept] = [history, batches].map(|batches| {
            let mut by_key = BTreeMap::<_, Vec<_>>::new();
            let records =
                batches.iter().filter(|it| transactions.is_live(it)).flat_map(|it| it.records.iter());
            records
                .filter(|it| it.offset >= *highest_start)
                .for_each(|it| by_key.entry(&it.key).or_default().push(it));
            by_key
        });
        for (key, appended) in appended {
            let (kept, last) = (kept.get(key).map_or(&[][..], Vec::as_slice), appended[appended.len() - 1]);
            let clean = kept.iter().filter(|it| it.offset < *clean_to).count();
            ensure!(clean <= usize::from(key.is_some()), "key {key:?} has {clean} records below {clean_to}");
            let is_current = kept.last().map_or(last.value.is_none(), |it| it.offset == last.offset);
            ensure!(
                is_current || key.is_none() || forgotten.is_lossy,
                "key {key:?} lacks its record at {}",
                last.offset
            );
        }
        Ok(())
    }
}
