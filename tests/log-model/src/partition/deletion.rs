//! Truncation, resets, the log start offset, retention and the expiry of producers.

use super::*;
use log::Retention;
use model::limits::limits;

impl Partition {
    /// Waits for the work that must not run beside a truncation or a reset.
    fn prepare_truncation(&mut self) -> Outcome {
        if self.env.uses_journal() || self.tasks.has_snapshot {
            self.finish_tasks()?;
        }
        self.finish_segment_changes()?;
        self.check_oldest_segment_age()?;
        self.tasks.read = None;
        self.cancel_cleaning();
        Ok(())
    }

    pub(super) fn lower_checkpoints(&self, to: Offset) -> Outcome {
        self.lower_checkpoint(Checkpoint::CleanTo, Offset::ZERO)?;
        let files = [Checkpoint::RecoveryPoint, Checkpoint::LogStart, Checkpoint::HighWatermark];
        files.into_iter().try_for_each(|file| self.lower_checkpoint(file, to))
    }

    /// As [`Partition::changed`]. A log that cannot write its buffered batches fails.
    #[track_caller]
    fn truncated<T>(&mut self, result: Result<T, impl Debug>) -> Outcome<T> {
        if result.is_err() && self.env.is_full() && self.log.buffered_bytes() > 0 {
            return Err(Stop::Crashed);
        }
        self.empty_epoch = None;
        self.changed(result)
    }

    fn invalidate_tickets(&mut self) {
        self.tasks.truncations += 1;
        self.tasks.sync_end = Offset::ZERO;
        self.active = Default::default();
    }

    pub(crate) fn truncate(&mut self, to: Position, lowers_epoch: bool) -> Outcome<bool> {
        self.prepare_truncation()?;
        let to = self.expected.offset(to);
        let ends = self.expected.batches.iter().map(|it| it.next_offset());
        let end = ends.filter(|end| *end <= to).fold(self.base_of(to), Offset::max);
        let predicted = finish(self.log.end_after_truncation(to));
        ensure!(
            predicted == end || (predicted < end && self.log.buffered_bytes() > 0),
            "a truncation to {to} ends at {end}, not at {predicted}"
        );
        self.lower_checkpoints(end)?;
        self.expected.allow_loss_from(end);
        let result = self.env.run(self.log.truncate(to))?;
        ensure_eq!(self.truncated(result)?.0, end, "the log end after a truncation to {to}");
        if to == self.expected.end {
            return Ok(false);
        }
        self.invalidate_tickets();
        let expected = &mut self.expected;
        if end < expected.first_base {
            expected.reset(end)
        } else {
            expected.truncate(end)
        }
        expected.unfinished.appends.retain(|(_, it)| it.base_offset < end);
        // A log fsyncs its segments when it leaves the journal.
        if self.env.uses_journal() && self.log.recovery_point() == end {
            (expected.durable, expected.recovery_point) = (end, end);
        }
        let last = expected.history.last().filter(|_| lowers_epoch);
        expected.epoch = last.map_or(expected.epoch + 1, |it| it.leader_epoch.0);
        self.check_reloaded().map(|()| true)
    }

    pub(crate) fn reset(&mut self, from_end: i64) -> Outcome<bool> {
        self.prepare_truncation()?;
        let at = self.expected.end.plus(from_end).max(Offset::ZERO);
        self.lower_checkpoints(at)?;
        self.expected.unfinished.reset = Some(at);
        let mut result = self.env.run(self.log.reset_to(at))?;
        if self.env.is_full() && result.as_ref().is_err_and(|error| error.is_shortage()) {
            self.check_content()?;
            self.env.inject(Fault::default());
            result = finish(self.log.reset_to(at));
        }
        self.truncated(result)?;
        self.invalidate_tickets();
        self.expected.reset(at);
        ensure_eq!(self.log.segments(), 1, "the segments after a reset");
        self.check_reloaded().map(|()| true)
    }

    /// The next start must reset the log.
    pub(crate) fn checkpoint_start_beyond_end(&mut self) -> Outcome {
        let ends = self.expected.unfinished.appends.iter().map(|(_, it)| it.next_offset());
        let at = ends.fold(self.expected.end, Offset::max).plus(1);
        self.expected.unfinished.reset = Some(at);
        self.env.set_checkpoint(Checkpoint::LogStart, self.expected.index, at)
    }

    pub(crate) fn delete_records(&mut self, to: Position, deletion: Deletion) -> Outcome<bool> {
        self.finish_segment_changes()?;
        let (start, to) = (self.expected.start, self.expected.offset(to).min(self.expected.recovery_point));
        match deletion {
            Deletion::StartOnly => {
                self.checkpoint_start(to)?;
                self.log.move_start(to);
            }
            Deletion::StartAndSegments => {
                self.checkpoint_start(to)?;
                let first = if self.is_cleaning() { Offset::ZERO } else { self.base_of(to) };
                self.expected.unfinished.removal = first;
                let result = self.env.run(self.log.advance_start(to))?;
                self.changed(result)?;
                self.check_removal()?;
            }
            Deletion::SegmentsOnly => {
                self.begin_removal(to)?;
                self.resume_removal(Steps::All)?;
            }
        }
        Ok(self.expected.start > start)
    }

    fn checkpoint_start(&mut self, to: Offset) -> Outcome {
        self.expected.move_start(to);
        self.env.set_checkpoint(Checkpoint::LogStart, self.expected.index, to)
    }

    pub(crate) fn remove_segments(&mut self, steps: Steps) -> Outcome<bool> {
        if self.tasks.removal.is_none() {
            self.begin_removal(self.expected.start)?;
        }
        self.resume_removal(steps)
    }

    fn begin_removal(&mut self, below: Offset) -> Outcome {
        let ends = self.log.segment_bases().skip(1).take(limits().removal_segments);
        let first = ends.filter(|end| *end <= below && !self.is_cleaning()).last();
        let removal = self.log.begin_removal(below);
        ensure_eq!(removal.is_some(), first.is_some(), "whether segments below {below} are removed");
        if let Some((removal, first)) = removal.zip(first) {
            self.tasks.removal = Some(Box::pin(removal.run()));
            self.expected.unfinished.removal = first;
        } else if let Some(listing) = self.log.begin_listing() {
            self.tasks.removal = Some(Box::pin(listing.run()));
        }
        Ok(())
    }

    pub(super) fn resume_removal(&mut self, steps: Steps) -> Outcome<bool> {
        let Some(result) = self.env.resume(&mut self.tasks.removal, steps)? else { return Ok(false) };
        self.log.finish_removal(self.env.unless_failed(result)?);
        self.check_removal().map(|()| true)
    }

    fn check_removal(&mut self) -> Outcome {
        if self.expected.unfinished.removal > self.expected.first_base {
            self.expected.remove_segments_below(self.expected.unfinished.removal);
            let replacement = std::mem::take(&mut self.expected.unfinished.replacement);
            self.expected.first_base = self.expected.first_base.max(replacement);
        }
        self.check_content()
    }

    /// Applies retention in two passes, as Kafka does: first by size, then by time.
    pub(crate) fn retain(
        &mut self,
        bytes: Option<Near>,
        ms: Option<Near>,
        committed: Position,
    ) -> Outcome<bool> {
        self.finish_segment_changes()?;
        let (expected, buffered) = (&self.expected, self.log.buffered_bytes());
        let bytes = bytes.map(|it| size(expected.last(it.batches)).saturating_add_signed(it.plus));
        let retention = Retention { bytes, ms: ms.map(|it| self.age(it).max(0)) };
        let (start, committed) = (expected.start, expected.offset(committed));
        // An empty active segment never expires, even if a gap has put it above the log start offset.
        let may_expire = |it: &Range<Offset>| {
            start.max(it.start) < it.end && it.end <= committed && (buffered == 0 || it.end < expected.end)
        };
        let mut segments = self.segments().into_iter().filter(may_expire).peekable();
        let is_surplus =
            |it: &Range<Offset>| bytes.is_some_and(|bytes| size(expected.from(it.end)) >= bytes + buffered);
        let mut to = std::iter::from_fn(|| segments.next_if(is_surplus)).last().map_or(start, |it| it.end);
        for segment in segments {
            if self.segment_age(&segment)? <= retention.ms.unwrap_or(i64::MAX) {
                break;
            }
            to = segment.end;
        }
        let found = match self.log.plan_retention(retention, self.env.now(), committed) {
            Some(check) => self.log.finish_retention(self.env.io(check.read(drop))?),
            None => start,
        };
        ensure_eq!(found, to, "the log start under {retention:?} with {committed} committed");
        if to > self.expected.recovery_point {
            return Ok(false);
        }
        if to > start.max(self.log.active_base()) {
            self.roll()?;
        }
        self.checkpoint_start(to)?;
        self.log.move_start(to);
        Ok(to > start)
    }

    /// The log caches this age, so the check runs before and after each change of the oldest segment.
    pub(super) fn check_oldest_segment_age(&mut self) -> Outcome {
        let Expected { start, end, .. } = self.expected;
        let oldest = self.segments().into_iter().find(|it| it.end > start);
        let is_written =
            |it: &Range<Offset>| !self.expected.within(it).is_empty() && self.log.buffered_bytes() == 0;
        let Some(oldest) = oldest.filter(is_written) else { return Ok(()) };
        let age = self.segment_age(&oldest)?;
        for ms in [age - 1, age] {
            let check = self.log.plan_retention(Retention { bytes: None, ms: Some(ms) }, self.env.now(), end);
            let result = check.map(|it| complete(it.read(drop))).transpose()?;
            let expires = result.is_some_and(|it| self.log.finish_retention(it) > start);
            ensure_eq!(expires, age > ms, "whether a segment of age {age} expires after {ms} ms");
        }
        Ok(())
    }

    /// A producer expires long after its last batch, so that batch is below the checkpointed high watermark.
    pub(crate) fn expire_producers(&mut self, age: Near) -> Outcome<bool> {
        self.sync_all()?;
        self.commit(Position::default())?;
        self.checkpoint()?;
        let (now, after_ms) = (self.env.now(), self.age(age));
        let idle = self
            .log
            .producers()
            .iter()
            .filter(|(_, it)| it.transaction().is_none() && now.0 - it.timestamp().0 >= after_ms);
        let idle = Vec::from_iter(idle.map(|(id, _)| (id, self.expected.end)));
        // The first call keeps the producers that were active since the call before it.
        let count = self.log.expire_producers(now, after_ms) + self.log.expire_producers(now, after_ms);
        ensure_eq!(count, idle.len(), "the producers that were idle for {after_ms} ms");
        idle.into_iter().for_each(|(id, end)| self.expected.forgotten.add_producer(id, end));
        Ok(count > 0)
    }
}
