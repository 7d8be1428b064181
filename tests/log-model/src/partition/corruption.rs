//! Corrupts a batch. Reads, the scrubber and recovery must report it, and a repair must keep all other data.

use super::*;
use log::{Damage, OpenError, ReadError, Recovery, ScrubError, ScrubPosition, ValidPrefix};

/// The bytes of a batch's length, and the start of those after the leader epoch. Nothing verifies the others.
const LENGTH: Range<usize> = 8..12;
const VERIFIED_FROM: usize = 16;

impl Partition {
    /// The file and the position of a batch.
    fn locate(&self, batch: &Batch) -> (PathBuf, usize) {
        let base = self.base_of(batch.base_offset);
        (self.path(base, "log"), size(self.expected.within(&(base..batch.base_offset))) as usize)
    }

    /// Returns the number of verified bytes.
    fn run_scrubber(&self, max_bytes: usize) -> Result<u64, ScrubError> {
        let (mut at, mut total) = (ScrubPosition::default(), 0);
        while let Some(step) = self.log.scrub(at, self.expected.end)
            && total <= self.log.size_bytes()
        {
            let (next, bytes) = finish(step.run(max_bytes * self.env.setup.scale))?;
            (at, total) = (next, total + bytes);
        }
        Ok(total)
    }

    pub(crate) fn scrub(&self, max_bytes: usize) -> Outcome<bool> {
        let fsynced = self.sealed_segments().into_iter().filter(|it| it.end <= self.expected.recovery_point);
        let bytes: u64 = fsynced.map(|it| size(self.expected.within(&it))).sum();
        ensure_eq!(required(self.run_scrubber(max_bytes))?, bytes, "the bytes that the scrubber verifies");
        Ok(bytes > 0)
    }

    /// In a log without gaps, a consumer gets the batches before a corrupt base offset, and then an error.
    pub(crate) fn read_corrupt_offset(&self, bit: usize, read: Read) -> Outcome<bool> {
        let expected = &self.expected;
        let offsets: i64 = expected.batches.iter().map(|it| i64::from(it.last_offset_delta) + 1).sum();
        let is_plain = offsets == expected.end.0 - expected.first_base.0 && self.log.buffered_bytes() == 0;
        let Some(corrupt) = expected.last(read.below.back).first().filter(|_| is_plain) else {
            return Ok(false);
        };
        let (path, position) = self.locate(corrupt);
        let flip = || self.env.disk.flip(&path, position + 7 - bit / 8, 1 << (bit % 8));
        flip();
        let mut from = expected.offset(read.from).min(corrupt.base_offset);
        let error = loop {
            let slice = self.log.slice(from, Offset(i64::MAX), self.max_bytes(read), true);
            let batches = match finish(slice.read_batches(read.prefers_range)) {
                Ok(read) => self.batches_of(read)?,
                Err(error) => break error,
            };
            let is_valid = !batches.is_empty() && expected.from(from).starts_with(&batches);
            ensure!(
                is_valid,
                "a read from {from} returns {batches:?} while the offset of {corrupt:?} is corrupt"
            );
            from = batches[batches.len() - 1].next_offset();
        };
        ensure!(
            from.max(expected.first_base) == corrupt.base_offset
                && matches!(error, ReadError::Corrupt { .. }),
            "{error} at {from}"
        );
        flip();
        Ok(true)
    }

    /// The log must be newly opened, and the caller must restart it.
    pub(crate) fn corrupt_and_repair(
        &mut self,
        flip: Flip,
        fault: Fault,
        power_loss: Option<u64>,
    ) -> Outcome<bool> {
        let Expected { start, end, first_base, .. } = self.expected;
        let rest = self.expected.from(self.expected.offset(flip.batch));
        let Some(corrupt) = rest.first().filter(|_| end.0 - first_base.0 < log::SPAN_MAX) else {
            return Ok(false);
        };
        let ((path, position), at) = (self.locate(corrupt), corrupt.base_offset);
        let byte =
            LENGTH.chain(VERIFIED_FROM..corrupt.bytes.len()).cycle().nth(flip.byte).unwrap_or_default();
        let (disk, dir) = (&self.env.disk, self.log.dir());
        disk.flip(&path, position + byte, flip.bits);
        let is_found = matches!(self.run_scrubber(flip.byte * 5), Err(ScrubError::Found(_)));
        ensure_eq!(
            is_found,
            at < self.log.active_base(),
            "whether the scrubber finds the corrupt batch {corrupt:?}"
        );
        let valid_end = self.expected.within(&(start..at)).last().map_or(start, |it| it.next_offset());
        let recovery = Recovery { log_start: start, recovery_point: self.base_of(at), ..Recovery::default() };
        // A start does not read the segments of the list.
        disk.delete(dir.join("segment-list.deleted"));
        // The second start must remember that the first has followed a kill.
        for killed in [true, false] {
            let opened = Log::open(
                disk.clone(),
                dir.into(),
                self.expected.config.clone(),
                Recovery { killed, ..recovery },
            );
            let result = finish(opened).map(|(_, found)| found);
            ensure!(
                matches!(result, Err(OpenError::Changed { .. })),
                "batch {corrupt:?} is corrupt: {result:?}"
            );
        }
        let (paths, before) = (disk.paths(), self.segment_contents()?);
        let damage = if flip.is_located { Damage::in_file(&path) } else { Damage::AnyFile };
        let find = || complete(ValidPrefix::find(disk, dir, damage, &recovery));
        let mut prefix = find()?;
        let set_aside = if valid_end > start { rest } else { &self.expected.batches };
        ensure_eq!((prefix.rest_bytes(), disk.paths()), (size(set_aside), paths), "the rest and the files");
        self.env.inject(fault);
        let is_done = matches!(self.env.run(prefix.set_rest_aside(disk, dir)), Ok(Ok(())));
        self.env.inject(Fault::default());
        if !is_done {
            self.env.power_loss(power_loss.or(Some(0)));
            prefix = find()?;
            complete(prefix.set_rest_aside(disk, dir))?;
        }
        let last =
            self.expected.within(&(start..at)).last().map_or(LeaderEpoch::UNKNOWN, |it| it.leader_epoch);
        let found = prefix.records_up_to(LeaderEpoch(i32::MAX));
        ensure_eq!((prefix.end(), found.end, found.epoch), (valid_end, valid_end, last), "the valid prefix");
        self.env.power_loss(power_loss);
        let after = self.segment_contents()?;
        for content in before {
            let is_kept = |part: &[u8]| part.is_empty() || after.iter().any(|it| it == part);
            let is_split = content.split_at_checked(position).is_some_and(|(a, b)| is_kept(a) && is_kept(b));
            ensure!(is_kept(&content) || is_split, "the repair has deleted data");
        }
        self.adopt_repair(prefix.recovery(Recovery { recovery_point: end, ..recovery }), valid_end)
            .map(|()| true)
    }

    fn adopt_repair(&mut self, recovery: Recovery, end: Offset) -> Outcome {
        self.lower_checkpoints(end)?;
        self.env.set_checkpoint(Checkpoint::LogStart, self.expected.index, recovery.log_start)?;
        self.env.set_checkpoint(Checkpoint::RecoveryPoint, self.expected.index, recovery.recovery_point)?;
        self.env.had_fault.set(true);
        if end > self.expected.start {
            self.expected.truncate(end)
        } else {
            self.expected.reset(end)
        }
        Ok(())
    }

    fn segment_contents(&self) -> Outcome<Vec<Vec<u8>>> {
        Ok(self.files(&[".log", ".corrupt"])?.iter().filter_map(|it| self.env.disk.content(it)).collect())
    }
}
