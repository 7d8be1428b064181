//! Decides which segments to copy, and which to delete from each tier.

use crate::segment::{RemoteSegment, SegmentState};
use crate::tiers::{Piece, Tiers};
use model::limits::limits;
use model::{Offset, Timestamp};

/// `retention.bytes` and `retention.ms`, or their local counterparts. `None` is no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    pub bytes: Option<u64>,
    pub ms: Option<i64>,
}

/// `remote.copy.lag.bytes` and `remote.copy.lag.ms`. A segment is due once it has reached either.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyLag {
    pub bytes: u64,
    pub ms: i64,
}

/// A local segment. In a list of them, the last is the active one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LocalSegment {
    pub base: Offset,
    /// The base offset of the next segment, or the log end offset.
    pub end: Offset,
    pub bytes: u64,
    pub max_timestamp: Timestamp,
}

impl Retention {
    /// Whether records up to this timestamp have expired.
    pub fn is_too_old(self, latest: Timestamp, now: Timestamp) -> bool {
        self.ms.is_some_and(|ms| now.0.saturating_sub(latest.0) > ms)
    }

    /// The end of the last of the oldest ranges that expire. Each has its end, size and latest timestamp.
    fn expired_end(
        self,
        ranges: impl Iterator<Item = (Offset, u64, Timestamp)>,
        mut total_bytes: u64,
        now: Timestamp,
    ) -> Option<Offset> {
        let expired = ranges.take_while(|(_, bytes, latest)| {
            total_bytes -= bytes;
            self.bytes.is_some_and(|limit| total_bytes >= limit) || self.is_too_old(*latest, now)
        });
        expired.last().map(|(end, ..)| end)
    }
}

impl<'a> Tiers<'a> {
    /// The segment that the leader copies next. `stable` is the lower of the last stable offset and the
    /// recovery point.
    pub fn next_copy(
        self,
        local: &[LocalSegment],
        stable: Offset,
        lag: CopyLag,
        now: Timestamp,
    ) -> Option<LocalSegment> {
        let copied_end = self.copied_end();
        let rest = &local[local.partition_point(|segment| segment.end <= copied_end)..];
        let (next, later) = rest.split_first().filter(|(_, later)| !later.is_empty())?;
        // As in Kafka, a timestamp in the future does not hold a segment back.
        let is_old = !(0..lag.ms).contains(&now.0.saturating_sub(next.max_timestamp.0));
        let is_due = is_old || later.iter().map(|segment| segment.bytes).sum::<u64>() >= lag.bytes;
        (is_due && next.end <= stable).then_some(*next)
    }

    /// The local start offset after local retention. Only sealed segments that the store has expire.
    pub fn local_start_after(self, local: &[LocalSegment], retention: Retention, now: Timestamp) -> Offset {
        let (copied_end, sealed) = (self.copied_end(), &local[..local.len().saturating_sub(1)]);
        let copied = sealed
            .iter()
            .take_while(|it| it.end <= copied_end)
            .map(|it| (it.end, it.bytes, it.max_timestamp));
        let expired_end = retention.expired_end(copied, local.iter().map(|segment| segment.bytes).sum(), now);
        expired_end.unwrap_or(self.local.local_start).max(self.local.local_start)
    }

    /// The log start offset after total retention, as far as only the store has the expired records.
    /// `local_bytes` is the size of the local log. Each offset counts once, however many copies it has.
    pub fn log_start_after(self, local_bytes: u64, retention: Retention, now: Timestamp) -> Offset {
        let local_start = self.local.local_start;
        let sized = |Piece { segment, from, below }: Piece<'_>| {
            let (end, offsets) = (below.min(local_start), segment.end.0 - segment.start.0);
            let share = u128::from(segment.bytes) * u128::from(end.0.abs_diff(from.0))
                / u128::from(offsets.unsigned_abs());
            (end, share as u64, segment.max_timestamp)
        };
        // A gap expires with the segment after it.
        let remote = || self.pieces(self.local.start).flatten().map(sized);
        let remote_bytes =
            retention.bytes.map_or(u64::MAX - local_bytes, |_| remote().map(|(_, bytes, _)| bytes).sum());
        retention.expired_end(remote(), local_bytes + remote_bytes, now).unwrap_or(self.local.start)
    }

    /// The segments that the leader may delete, once the log start offset is durable. They never include one
    /// that a replica needs, even if this log or the list of segments is out of date.
    pub fn deletable(self, retention: Retention, now: Timestamp) -> impl Iterator<Item = &'a RemoteSegment> {
        let start = self.local.start;
        self.remote.iter().filter(move |segment| {
            let agreed_end = self.agreed_end(segment);
            match segment.state {
                SegmentState::DeleteStarted | SegmentState::DeleteFinished => true,
                _ if segment.end <= start => true,
                // Another unclean election can bring its log back, so it stays until it expires.
                _ if agreed_end <= segment.start.max(start) => {
                    retention.is_too_old(segment.max_timestamp, now)
                }
                // Another leader may finish it, and replicas may rely on that before this one knows. That
                // includes its records which this log lacks.
                SegmentState::CopyStarted => {
                    self.is_covered(segment.start.max(start), agreed_end)
                        && (agreed_end == segment.end || retention.is_too_old(segment.max_timestamp, now))
                }
                SegmentState::CopyFinished => false,
            }
        })
    }
}

/// The segments to delete next, in order. Those whose deletion has started have usually failed before. They
/// come last, from a `random` one on, so that no object that the store keeps delays another.
pub fn deletion_batch<'a>(
    deletable: impl Iterator<Item = &'a RemoteSegment>,
    random: impl FnOnce() -> u64,
) -> Vec<RemoteSegment> {
    let (mut new, mut started) = (Vec::new(), Vec::new());
    for segment in deletable {
        if segment.state == SegmentState::DeleteStarted { &mut started } else { &mut new }.push(segment);
        if new.len() == limits().remote_deletions {
            break;
        }
    }
    if let count @ 2.. = started.len() {
        started.rotate_left((random() % count as u64) as usize);
    }
    new.into_iter().chain(started).take(limits().remote_deletions).cloned().collect()
}
