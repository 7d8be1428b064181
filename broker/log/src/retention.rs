//! Finds expired segments (`retention.bytes`, `retention.ms`). As in Kafka, the oldest segments expire while
//! the log is large enough without them, or while their latest record is too old.
//!
//! An idle log is checked without I/O. The latest timestamp of a sealed segment comes from its time index,
//! which is read outside the log's task. The indexed batch is verified, so that a corrupt index cannot delete
//! records. A segment without timestamps uses its file's modification time. Before a segment is deleted for
//! its age, `age` decides whether its batch headers can be trusted.

use crate::Log;
use crate::age::{latest_record, validated_from};
use crate::evidence::{Action, Defect};
use crate::offset_index::SearchStart;
use crate::read::ReadError;
use crate::segment::SealedSegment;
use crate::time_index::TimeEntry;
use crate::view::LogView;
use model::{Offset, Timestamp};
use runtime::{Disk, File};

/// How much of a log is kept, and for how long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// `retention.bytes`; none for no limit.
    pub bytes: Option<u64>,
    /// `retention.ms`; none for no limit.
    pub ms: Option<i64>,
}

impl Retention {
    fn is_too_old(&self, latest: Timestamp, now: Timestamp) -> bool {
        self.ms.is_some_and(|ms| now.0.saturating_sub(latest.0) > ms)
    }

    fn exceeds_size(&self, remaining_bytes: u64) -> bool {
        self.bytes.is_some_and(|bytes| remaining_bytes >= bytes)
    }
}

/// A log's first segment and a lower bound of its latest timestamp, cached to avoid reading it again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OldestSegment {
    base: Offset,
    latest: Timestamp,
}

/// A planned search for expired segments. Holds no record data.
pub struct RetentionCheck<D: Disk> {
    view: LogView<D>,
    retention: Retention,
    now: Timestamp,
    /// The high watermark. No record at or above it expires.
    committed: Offset,
    start: Offset,
    end: Offset,
    /// The latest timestamp of the active segment.
    latest: Option<Timestamp>,
    opened_end: Offset,
}

/// The result of a retention check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetentionResult {
    from: Offset,
    oldest: Option<OldestSegment>,
}

impl<D: Disk> Log<D> {
    /// Plans a search for expired segments below `committed`, without I/O. Returns `None` if the in-memory
    /// state shows that there are none.
    pub fn plan_retention(
        &self,
        retention: Retention,
        now: Timestamp,
        committed: Offset,
    ) -> Option<RetentionCheck<D>> {
        let latest = self.active.indexes.highest.map(|highest| highest.timestamp);
        let first = self.sealed.partition_point(|segment| segment.base <= self.start).saturating_sub(1);
        let kept = if self.start < self.active.base { &self.sealed[first..] } else { &[] };
        let next_base = kept.get(1).map_or(self.active.base, |second| second.base);
        let cached = |base| self.oldest.filter(|oldest| oldest.base == base).map(|oldest| oldest.latest);
        let (size, ends, known) = match kept.first() {
            Some(first) => (first.size, next_base, cached(first.base)),
            None => (self.active.size, self.end.0, latest.max(cached(self.active.base))),
        };
        let all =
            kept.iter().map(|segment| segment.size).sum::<u64>() + self.active.size - self.buffered_bytes();
        let too_old = retention.ms.is_some() && known.is_none_or(|latest| retention.is_too_old(latest, now));
        // Kafka's cleaner can leave an empty sealed segment, which expires like any other.
        let is_empty = kept.is_empty() && size == 0;
        if is_empty || ends > committed || !(too_old || retention.exceeds_size(all.saturating_sub(size))) {
            return None;
        }
        let (start, end) = (self.start, self.end.0);
        Some(RetentionCheck {
            view: self.view(),
            retention,
            now,
            committed,
            start,
            end,
            latest,
            opened_end: self.opened_end,
        })
    }

    /// Applies the result of a retention check. Do not call it if the log was truncated after the check was
    /// planned. Returns the new log start offset: the current one if nothing expired, and the log end if
    /// everything did.
    pub fn finish_retention(&mut self, looked: RetentionResult) -> Offset {
        self.oldest = looked.oldest;
        looked.from
    }
}

impl<D: Disk> RetentionCheck<D> {
    /// Runs the check, and calls `report` with the base offset of each segment that seems corrupt. After a
    /// read error the caller must delete nothing.
    pub async fn read(self, report: impl Fn(Offset)) -> Result<RetentionResult, ReadError> {
        let RetentionCheck { ref view, retention, now, committed, start, end, latest, opened_end } = self;
        let kept: Vec<(SealedSegment, Offset)> = view.sealed_from(start).collect();
        // Buffered batches take no space yet, and a kill may lose them.
        let written = view.buffered.as_ref().map_or(view.active_size, |pieces| pieces[0].0);
        let mut size = kept.iter().map(|(segment, _)| segment.size).sum::<u64>() + written;
        let validated =
            if retention.ms.is_some() { validated_from(view, opened_end, size).await } else { opened_end };
        let mut from = start;
        for (segment, next_base) in kept {
            if next_base > committed {
                return Ok(RetentionResult { from, oldest: None });
            }
            size -= segment.size;
            if !retention.exceeds_size(size) {
                if retention.ms.is_none() {
                    return Ok(RetentionResult { from, oldest: None });
                }
                let latest = match self.verified_latest(segment, validated).await {
                    Err(error) if error.defect().is_some() => {
                        report(segment.base);
                        match self.last_write(segment, error).await? {
                            Some(written) => written,
                            // Other replicas may have the missing file, so it expires only with a later
                            // segment.
                            None => continue,
                        }
                    }
                    latest => latest?,
                };
                if !retention.is_too_old(latest, now) {
                    return Ok(RetentionResult {
                        from,
                        oldest: Some(OldestSegment { base: segment.base, latest }),
                    });
                }
            }
            from = next_base;
        }
        // The time of a file's last write says nothing about buffered batches.
        if view.active_size > 0 && end <= committed && view.buffered.is_none() {
            let mut latest = match latest {
                Some(latest) => latest,
                None => Timestamp(view.active_segment().await?.modified().await?),
            };
            if !retention.exceeds_size(0) && retention.is_too_old(latest, now) {
                let (file, is_validated) = (view.active_segment().await?, view.active_base >= validated);
                latest = latest.max(self.verify(file, view.active_size, is_validated).await?);
                if !retention.is_too_old(latest, now) {
                    return Ok(RetentionResult {
                        from,
                        oldest: Some(OldestSegment { base: view.active_base, latest }),
                    });
                }
            }
            if retention.exceeds_size(0) || retention.is_too_old(latest, now) {
                from = end;
            }
        }
        Ok(RetentionResult { from, oldest: None })
    }

    /// The time of the last write to a segment whose timestamps are unreadable. `None` if its file is
    /// missing, or may be an older one.
    async fn last_write(
        &self,
        segment: SealedSegment,
        error: ReadError,
    ) -> Result<Option<Timestamp>, ReadError> {
        match segment.action() {
            Some(Action::ReplaceSegment) => Ok(None),
            Some(_) => Ok(Some(Timestamp(self.view.open(segment.base).await?.modified().await?))),
            None if error.defect() == Some(Defect::Missing) => Ok(None),
            // The error may be transient, until an inspection has confirmed it.
            None => Err(error),
        }
    }

    /// The latest timestamp of a sealed segment. One that makes the segment expire is verified.
    async fn verified_latest(
        &self,
        segment: SealedSegment,
        validated: Offset,
    ) -> Result<Timestamp, ReadError> {
        let latest = self.view.latest_of(segment).await?;
        if !self.retention.is_too_old(latest, self.now) {
            return Ok(latest);
        }
        let file = self.view.open(segment.base).await?;
        Ok(latest.max(self.verify(file, segment.size, segment.base >= validated).await?))
    }

    /// Checks a segment that has expired according to its headers. Returns the latest timestamp that they may
    /// hide.
    async fn verify(&self, file: impl File, size: u64, is_validated: bool) -> Result<Timestamp, ReadError> {
        let written = Timestamp(file.modified().await?);
        if is_validated && self.retention.is_too_old(written, self.now) {
            return Ok(Timestamp::NONE);
        }
        latest_record(file, size, written).await
    }
}

impl<D: Disk> LogView<D> {
    /// The latest timestamp of a sealed segment.
    pub(crate) async fn latest_of(&self, segment: SealedSegment) -> Result<Timestamp, ReadError> {
        let SealedSegment { base, size, offset_entries, time_entries, .. } = segment;
        let last = self.last::<TimeEntry>(base, time_entries).await?;
        let file = self.open(base).await?;
        let Some(last) = last else { return Ok(Timestamp(file.modified().await?)) };
        let last = (last, SearchStart::InFile(offset_entries));
        let latest = match self.checked_highest(file.clone(), segment, last).await? {
            Some(latest) => latest,
            None => self.scanned_highest(file.clone(), base, size).await?,
        };
        Ok(if latest > Timestamp::NONE { latest } else { Timestamp(file.modified().await?) })
    }
}

#[cfg(test)]
#[path = "retention_test.rs"]
mod tests;
