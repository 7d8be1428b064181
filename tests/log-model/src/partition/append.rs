//! Appends, leader epochs and configs, and the rules for rolling a segment.

use super::*;
use log::{AppendBatch, LogConfig, SPAN_MAX};
use records::batch::HEADER_LEN;

/// What decides a roll, apart from the batches.
#[derive(Default)]
pub(super) struct ActiveSegment {
    /// The time of the first append since the segment was created or loaded.
    first_append: Option<Timestamp>,
    /// Whether only appends under the current config have added index entries.
    pub(super) has_regular_indexes: bool,
}

impl Append {
    pub(super) fn one_record(gap: i64) -> Append {
        let batch =
            NewBatch { records: vec![(Some(0), Some(1))], age_ms: Some(0), gap, ..NewBatch::default() };
        Append { batches: vec![batch], ..Append::default() }
    }
}

impl Partition {
    pub(crate) fn append(&mut self, append: &Append) -> Outcome<bool> {
        self.append_batches(append, self.env.setup.has_gaps)
    }

    pub(crate) fn partial_append(&mut self, mut append: Append) -> Outcome<bool> {
        let build = |it| Batch::build(it, self.expected.end, self.expected.leader_epoch(), &self.env);
        let whole = append.batches.iter().map(build).collect::<Outcome<Vec<_>>>()?;
        let space = Space::Bytes(self.log.buffered_bytes() + size(&whole) + 1);
        self.env.inject(Fault { space: Some(space), event: None });
        append.batches.extend(Append::one_record(0).batches);
        self.append(&Append { buffered: false, ..append }).map(|had_space| !had_space)
    }

    /// Recovery cannot see that batches are missing before such a gap, so the append is fsynced on both
    /// sides, and the case has no faults.
    pub(crate) fn append_after_wide_gap(&mut self, gap: i64) -> Outcome<bool> {
        if self.env.setup.has_faults {
            return Ok(false);
        }
        self.sync_all()?;
        self.append_batches(&Append::one_record(gap), true)?;
        self.sync_all()
    }

    fn append_batches(&mut self, append: &Append, has_gaps: bool) -> Outcome<bool> {
        self.expected.epoch += i32::from(append.new_epoch);
        let (mut end, mut batches) = (self.expected.end, Vec::new());
        for new in &append.batches {
            // A leader leaves no gap.
            let base = end.plus(if has_gaps && self.empty_epoch.is_none() { new.gap } else { 0 });
            let batch = Batch::build(new, base, self.expected.leader_epoch(), &self.env)?;
            self.expected.unfinished.appends.push((end, batch.clone()));
            end = batch.next_offset();
            batches.push(batch);
        }
        let calls = Vec::from_iter(batches.iter().map(|it| match has_gaps {
            true => AppendBatch::whole(it.header, it.bytes.clone()),
            false => AppendBatch {
                header: it.header,
                head: it.bytes.slice(..HEADER_LEN),
                rest: it.bytes.slice(HEADER_LEN..),
            },
        }));
        let (now, base) = (self.env.now(), self.log.active_base());
        let rolls = self.log.preparation(&calls, Some(now)) == Some(log::Preparation::Roll);
        ensure_eq!(
            rolls,
            self.must_roll(&batches).unwrap_or(rolls),
            "whether {batches:?} roll the segment at {base}"
        );
        let is_buffered = append.buffered && self.env.uses_journal();
        let result = match is_buffered {
            true => self
                .env
                .run_beside(&mut self.tasks.sync, self.log.prepare_append(&calls, Some(now)))?
                .map(|()| self.log.append_to_buffer(&calls, Some(now))),
            false => self.env.run_beside(&mut self.tasks.sync, self.log.append_at(&calls, now))?,
        };
        if !self.had_space(result)? {
            // A crash could restore these batches in place of the next ones.
            ensure!(!self.log.choose_journal(1, true), "the journal takes the append after a failed one");
            return Ok(false);
        }
        let (first, old_end) = (batches[0].base_offset, self.expected.end);
        let new_base = if first.0 - old_end.0 < SPAN_MAX { old_end } else { first };
        ensure_eq!(self.log.active_base(), if rolls { new_base } else { base }, "the active segment");
        if rolls && self.expected.batches.is_empty() {
            self.expected.first_base = new_base;
        }
        let is_next_first = self.expected.first_base < base && self.expected.unfinished.removal == base;
        if rolls && is_next_first && self.expected.from(base).is_empty() {
            self.expected.unfinished.replacement = new_base;
        }
        if self.expected.from(self.log.active_base()).is_empty() {
            self.active = ActiveSegment { first_append: None, has_regular_indexes: true };
        }
        self.active.first_append.get_or_insert(now);
        self.empty_epoch = None;
        batches.into_iter().for_each(|it| self.expected.push(it));
        if !is_buffered {
            self.expected.written = end;
        }
        Ok(true)
    }

    /// `None` if the jitter or unknown index entries decide.
    fn must_roll(&self, new: &[Batch]) -> Option<bool> {
        let (config, base) = (&self.expected.config, self.log.active_base());
        let active = self.expected.from(base);
        let overflows = new.iter().any(|it| it.last_offset().0 - base.0 > i64::from(i32::MAX));
        if active.is_empty() || overflows {
            return Some(overflows);
        }
        let waited = match (latest(&active[..1]), latest(new)) {
            (Some(first), Some(last)) => last.0 - first.0,
            _ => self.active.first_append.map_or(0, |first| self.env.now().0 - first.0),
        };
        let is_full = |(offsets, times)| {
            offsets >= config.segment_index_bytes / 8 || times + 1 >= config.segment_index_bytes / 12
        };
        let (is_regular, count) = (self.active.has_regular_indexes, active.len() as u32);
        if size(active) + size(new) > config.segment_bytes.into()
            || waited > config.segment_ms
            || (is_regular && is_full(index_entries(active, config)))
        {
            return Some(true);
        }
        let may_roll = waited > (config.segment_ms - config.segment_jitter_ms).max(0)
            || (!is_regular && is_full((count, count)));
        (!may_roll).then_some(false)
    }

    pub(crate) fn roll(&mut self) -> Outcome<bool> {
        let base = self.log.active_base();
        let result = self.env.run_beside(&mut self.tasks.sync, self.log.roll())?;
        if !self.had_space(result)? {
            return Ok(false);
        }
        ensure_eq!(self.log.active_base(), self.expected.end, "the active segment after a roll");
        let has_rolled = base < self.expected.end;
        if has_rolled {
            self.check_snapshot_is_indexed(base)?;
        }
        if has_rolled && !self.env.is_full() && self.tasks.cleaning.is_none() {
            ensure_eq!(self.stored_markers()?, self.listed_markers(), "the transaction indexes after a roll");
            self.recently_indexed.clear();
        }
        Ok(has_rolled)
    }

    /// Recovery replays no marker below a snapshot, so the files must have the aborts from `base` on.
    fn check_snapshot_is_indexed(&self, base: Offset) -> Outcome {
        let missing = (&self.listed_markers() - &self.stored_markers()?).split_off(&base);
        let has_snapshot = self.env.disk.content(self.path(self.expected.end, "snapshot")).is_some();
        // A start on a full disk may have failed to store the entries that it has rebuilt.
        let is_new = self.active.has_regular_indexes;
        ensure!(
            missing.is_empty() || !has_snapshot || !is_new,
            "a snapshot precedes the entries of {missing:?}"
        );
        Ok(())
    }

    pub(crate) fn begin_epoch(&mut self) -> Outcome<bool> {
        self.expected.epoch += 1;
        self.log.begin_epoch(*self.empty_epoch.insert(self.expected.leader_epoch()));
        Ok(true)
    }

    pub(crate) fn configure(&mut self, config: LogConfig) -> Outcome<bool> {
        self.expected.config = LogConfig { producers: self.expected.config.producers, ..config };
        self.log.set_config(self.expected.config.clone());
        self.active.has_regular_indexes = false;
        Ok(true)
    }
}

/// The entries of the offset index and of the time index for these batches, without a size limit.
fn index_entries(batches: &[Batch], config: &LogConfig) -> (u32, u32) {
    let (mut offsets, mut times, mut last_indexed) = (0, BTreeSet::new(), 0);
    for at in 0..batches.len() {
        if size(&batches[last_indexed..at]) > config.index_interval_bytes.into() {
            (offsets, last_indexed) = (offsets + 1, at);
            times.extend(latest(&batches[..=at]));
        }
    }
    (offsets, times.len() as u32)
}
