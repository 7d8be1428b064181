//! The reference model of one partition: its batches and offsets, and what a crash may do to them.

use crate::batch::Batch;
use crate::check::Outcome;
use crate::operation::Position;
use log::LogConfig;
use model::{LeaderEpoch, Offset, ProducerId};
use std::collections::BTreeMap;
use std::ops::Range;

#[derive(Default)]
pub(crate) struct Expected {
    pub(crate) index: usize,
    pub(crate) config: LogConfig,
    /// The batches in the segments, as compaction has left them.
    pub(crate) batches: Vec<Batch>,
    /// All batches that were appended and not truncated, in their original form.
    pub(crate) history: Vec<Batch>,
    /// The base offset of the first segment.
    pub(crate) first_base: Offset,
    pub(crate) start: Offset,
    /// The log start offset, unless an interrupted truncation or reset has lowered that.
    pub(crate) highest_start: Offset,
    pub(crate) end: Offset,
    /// The batches below it survive a kill.
    pub(crate) written: Offset,
    /// The batches below it survive a power loss.
    pub(crate) durable: Offset,
    pub(crate) recovery_point: Offset,
    pub(crate) high_watermark: Offset,
    pub(crate) clean_to: Offset,
    /// The leader epoch of the next batch.
    pub(crate) epoch: i32,
    /// The value of `Environment::boot` when the log was last opened.
    pub(crate) boot: u64,
    pub(crate) unfinished: Unfinished,
    pub(crate) forgotten: Forgotten,
}

/// Changes that a crash may either keep or undo.
#[derive(Default)]
pub(crate) struct Unfinished {
    /// The batches of all appends, each with the log end before it. A batch whose append has failed may
    /// survive in place of a later one.
    pub(crate) appends: Vec<(Offset, Batch)>,
    pub(crate) reset: Option<Offset>,
    /// The segments below it may be deleted.
    pub(crate) removal: Offset,
    /// The base offset of a segment that has replaced an empty one at `removal`.
    pub(crate) replacement: Offset,
    /// The batches before a swap.
    pub(crate) swap: Option<Vec<Batch>>,
}

/// The parts of the history that the log need not know.
#[derive(Default)]
pub(crate) struct Forgotten {
    /// The producer state was rebuilt, perhaps without a snapshot of the deleted batches below this offset.
    pub(crate) deleted: Offset,
    /// Cleanings may have changed the batches below it.
    pub(crate) compacted: Offset,
    /// The offset below which each of these producers has expired.
    pub(crate) producers: BTreeMap<ProducerId, Offset>,
    /// The end of the records and markers on which cleanings have relied.
    pub(crate) relied_on: Offset,
    /// Whether such records were truncated, as after an unclean election. The values that they replaced are
    /// then lost too.
    pub(crate) is_lossy: bool,
}

impl Expected {
    pub(crate) fn new(index: usize, config: LogConfig) -> Expected {
        Expected { index, config, ..Expected::default() }
    }

    pub(crate) fn leader_epoch(&self) -> LeaderEpoch {
        LeaderEpoch(self.epoch)
    }

    /// The batches from the one that contains or follows `offset`.
    pub(crate) fn from(&self, offset: Offset) -> &[Batch] {
        &self.batches[self.batches.partition_point(|it| it.next_offset() <= offset)..]
    }

    /// The batches that overlap a range.
    pub(crate) fn within(&self, range: &Range<Offset>) -> &[Batch] {
        let rest = self.from(range.start);
        &rest[..rest.partition_point(|it| it.base_offset < range.end)]
    }

    /// The last `count` batches. The count wraps at the log start offset.
    pub(crate) fn last(&self, count: usize) -> &[Batch] {
        let visible = self.from(self.start);
        &visible[visible.len() - count % (visible.len() + 1)..]
    }

    pub(crate) fn offset(&self, Position { back, plus }: Position) -> Offset {
        self.last(back).first().map_or(self.end, |it| it.base_offset).plus(plus).clamp(self.start, self.end)
    }

    pub(crate) fn push(&mut self, batch: Batch) {
        self.end = batch.next_offset();
        self.epoch = self.epoch.max(batch.leader_epoch.0);
        self.history.push(batch.clone());
        self.batches.push(batch);
    }

    pub(crate) fn move_start(&mut self, to: Offset) {
        (self.start, self.highest_start) = (self.start.max(to), self.highest_start.max(to));
        self.high_watermark = self.high_watermark.max(to);
    }

    pub(crate) fn remove_segments_below(&mut self, base: Offset) {
        self.batches.retain(|it| it.base_offset >= base);
        self.first_base = base;
        self.move_start(base);
    }

    /// Allows a crash to lose the batches from `end` on.
    pub(crate) fn allow_loss_from(&mut self, end: Offset) {
        (self.written, self.durable) = (self.written.min(end), self.durable.min(end));
    }

    pub(crate) fn truncate(&mut self, end: Offset) {
        self.batches.retain(|it| it.next_offset() <= end);
        self.history.retain(|it| it.next_offset() <= end);
        self.forgotten.is_lossy |= end < self.forgotten.relied_on;
        self.allow_loss_from(end);
        self.end = end;
        let Expected { start, highest_start, recovery_point, high_watermark, clean_to, .. } = self;
        for offset in [start, highest_start, recovery_point, high_watermark, clean_to] {
            *offset = end.min(*offset);
        }
    }

    pub(crate) fn reset(&mut self, at: Offset) {
        *self =
            Expected { epoch: self.epoch, boot: self.boot, ..Expected::new(self.index, self.config.clone()) };
        (self.end, self.written, self.durable, self.recovery_point) = (at, at, at, at);
        self.remove_segments_below(at);
    }

    /// Checks that a crash may have left `found` in segments that span `offsets`, and adopts them.
    pub(crate) fn recover(&mut self, found: &[Batch], offsets: Range<Offset>, boot: u64) -> Outcome {
        let Unfinished { appends, removal, replacement, swap, .. } = std::mem::take(&mut self.unfinished);
        let allowed = self.first_base..=self.first_base.max(removal).max(replacement);
        ensure!(
            allowed.contains(&offsets.start),
            "the segments span {offsets:?}, but must begin in {allowed:?}"
        );
        let common = |batches: &[Batch]| batches.iter().zip(found).take_while(|(a, b)| a == b).count();
        if let Some(mut before) = swap {
            before.extend_from_slice(self.from(before.last().map_or(Offset::ZERO, |it| it.next_offset())));
            if common(&before) > common(&self.batches) {
                self.batches = before;
            }
        }
        self.remove_segments_below(offsets.start);
        let kept = common(&self.batches);
        let needed = if boot == self.boot { self.written.max(self.durable) } else { self.durable };
        let lost = self.batches.get(kept).filter(|it| it.next_offset() <= needed);
        ensure!(lost.is_none() && offsets.end >= needed, "batch {lost:?} below {needed} is lost: {found:?}");
        self.truncate(found[..kept].last().map_or(offsets.start, |it| it.next_offset()).max(needed));
        for batch in &found[kept..] {
            let was_appended = appends.iter().any(|(after, it)| (*after, it) == (self.end, batch));
            ensure!(was_appended, "batch {batch:?} was truncated, or never appended at {}", self.end);
            self.push(batch.clone());
        }
        ensure_eq!(offsets.end, self.end, "the log end after recovery");
        (self.written, self.durable, self.recovery_point, self.boot) = (self.end, self.end, self.end, boot);
        Ok(())
    }
}

impl Forgotten {
    pub(crate) fn add_producer(&mut self, id: ProducerId, below: Offset) {
        self.producers.entry(id).and_modify(|it| *it = below.max(*it)).or_insert(below);
    }
}
