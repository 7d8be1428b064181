//! Verifies the batches of sealed segments in small steps. The log plans a step without I/O, and the caller
//! runs it outside the log's task.
//!
//! The log is not locked meanwhile, so a step can fail because its segment was deleted, truncated or
//! replaced. A defect therefore counts only if a second pass over the same segment finds it again.

use crate::append::GAP_MIN;
use crate::batch_scanner::{InvalidBatch, OrderValidator, parse_stored};
use crate::names::{self, segment_file};
use crate::read::LogView;
use crate::{Log, ReadError};
use model::Offset;
use records::batch::{BatchError, CRC_COVERS_FROM, HEADER_LEN, crc32c, crc32c_append};
use runtime::{Disk, File};

/// A position in a log's sealed segments.
#[derive(Clone, Copy, Debug, Default)]
pub struct ScrubPosition {
    /// The segment's base offset. The scrub continues in the next segment if there is none with it.
    pub base: Offset,
    /// The segment's size. If it has changed, compaction has just written the segment, and it is skipped.
    pub size: u64,
    /// The position of the next batch.
    pub byte: u64,
    /// The state after the previous batch, if that is known.
    order: Option<OrderValidator>,
}

impl ScrubPosition {
    /// The position of a batch.
    pub fn new(base: Offset, size: u64, byte: u64) -> ScrubPosition {
        ScrubPosition { base, size, byte, order: None }
    }
}

/// A planned step. Holds no data.
pub struct ScrubStep<D: Disk> {
    view: LogView<D>,
    from: ScrubPosition,
    next_base: Offset,
    /// Whether Apache Kafka's cleaner may have left a gap before the next segment.
    may_end_early: bool,
}

impl<D: Disk> Log<D> {
    /// Plans the step at `at`. `None` if no further fsynced, sealed segment starts below `until`.
    #[doc(hidden)]
    pub fn scrub(&self, at: ScrubPosition, until: Offset) -> Option<ScrubStep<D>> {
        let view = self.view();
        let (segment, next_base) = view.sealed_from(at.base).find(|(segment, next_base)| {
            let is_next = segment.base > at.base
                || (segment.base == at.base && (at.byte == 0 || segment.size == at.size));
            is_next && *next_base > self.start
        })?;
        let is_begun = segment.base == at.base && at.byte > 0;
        let from = if is_begun { at } else { ScrubPosition::new(segment.base, segment.size, 0) };
        let may_end_early = next_base <= self.clean_to();
        (segment.base < until && next_base <= self.recovery_point()).then_some(ScrubStep {
            view,
            from,
            next_base,
            may_end_early,
        })
    }
}

impl<D: Disk> ScrubStep<D> {
    /// Where the step begins.
    pub fn position(&self) -> ScrubPosition {
        self.from
    }

    /// Accepts a gap before the next segment. A truncation discards the record of how far a log is compacted.
    pub fn allow_gap(&mut self) {
        self.may_end_early = true;
    }

    /// Verifies about `max_bytes`, and at least one batch. Returns the next position and the bytes verified.
    pub async fn run(self, max_bytes: usize) -> Result<(ScrubPosition, u64), ReadError> {
        let ScrubPosition { base, size, byte: start, order } = self.from;
        let corrupt = |position, flaw| ReadError::Corrupt {
            path: segment_file(&self.view.dir, base, names::LOG),
            position,
            flaw,
        };
        let (file, step) = (self.view.open(base).await?, max_bytes.max(HEADER_LEN) as u64);
        let chunk = file.read_once(start, size.saturating_sub(start).min(step) as usize).await?;
        let (mut position, mut order) = (start, order.unwrap_or(OrderValidator::new(base)));
        // Recovery may have moved the batches from `next_base` on to the next segment.
        while position < size && order.expected < self.next_base {
            let rest = chunk.get((position - start) as usize..).unwrap_or_default();
            let header = parse_stored(rest);
            if position > start
                && (rest.len() < HEADER_LEN || header.is_ok_and(|it| it.total_len() > rest.len()))
            {
                let next = ScrubPosition { byte: position, order: Some(order), ..self.from };
                return Ok((next, position - start));
            }
            let header = header.map_err(|error| corrupt(position, InvalidBatch::Batch(error)))?;
            let (needed, have) = (header.total_len(), (size - position) as usize);
            if needed > have {
                return Err(corrupt(position, InvalidBatch::Batch(BatchError::Truncated { needed, have })));
            }
            let (end, mut computed) =
                (position + needed as u64, crc32c(&rest[CRC_COVERS_FROM..needed.min(rest.len())]));
            for at in (position + rest.len() as u64..end).step_by(step as usize) {
                computed = crc32c_append(computed, &file.read_once(at, (end - at).min(step) as usize).await?);
            }
            if computed != header.crc {
                let mismatch = BatchError::CrcMismatch { stored: header.crc, computed };
                return Err(corrupt(position, InvalidBatch::Batch(mismatch)));
            }
            order.admit(&header, position).map_err(|flaw| corrupt(position, flaw))?;
            position = end;
        }
        let missing = self.next_base.0 - order.expected.0;
        if missing < 0 {
            return Err(corrupt(
                position,
                InvalidBatch::Offset { found: self.next_base, expected: order.expected },
            ));
        }
        if (1..GAP_MIN).contains(&missing) && !self.may_end_early {
            return Err(corrupt(
                position,
                InvalidBatch::Batch(BatchError::Truncated { needed: HEADER_LEN, have: 0 }),
            ));
        }
        Ok((ScrubPosition::new(self.next_base, 0, 0), position - start))
    }
}

#[cfg(test)]
#[path = "scrub_test.rs"]
mod tests;
