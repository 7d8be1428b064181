//! Follower state of a partition: the fetch offset, the handling of fetch responses, and the high watermark.
//!
//! ```text
//!        position() is Some              records
//! idle ───────────────────▶ fetching ──────────────▶ Append ─▶ appended ─▶ (durable mode: synced) ─▶ idle
//!  ▲                         ├─ logs diverge ──────▶ Cut ─▶ truncated ─────────────────────────────▶ idle
//!  │                         ├─ below log start ───▶ StartOver ────────────────────────────────────▶ idle
//!  └─────────────────────────┴─ no new records, or an error
//! ```
//!
//! In durable mode the fetch offset tells the leader that all earlier records are fsynced, so the follower
//! has no fetch position between an append and its fsync. It has an *early position* then, for a fetch that
//! also carries the durable end. A [`Follower`] covers one leader epoch; the caller creates a new one for
//! each epoch.

use crate::divergence::{self, DivergentRecords};
use crate::leader::{Advance, Ends};
use model::config::Durability;
use model::{BrokerId, DurableEnd, EpochEnd, LeaderEpoch, LogEnd, Offset};

/// One partition of a leader's fetch response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderResponse {
    /// Fetch offset of the request.
    pub from: Offset,
    /// The leader's high watermark.
    pub high_watermark: Offset,
    /// The leader's log start offset.
    pub start: Offset,
    /// Result of the fetch.
    pub found: FetchOutcome,
}

/// Result of a fetch for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchOutcome {
    /// Zero or more whole batches. The first contains the fetch offset.
    Records {
        /// Base offset of the first batch, if there is one.
        first: Option<Offset>,
    },
    /// The follower's log diverges from the leader's.
    Diverges {
        /// The leader's diverging epoch and its end offset.
        theirs: EpochEnd,
        /// The follower's latest epoch up to that one, and its end offset.
        ours: Option<EpochEnd>,
    },
    /// The fetch offset is below the leader's log start offset or above its log end offset.
    OutOfRange,
}

/// Action that the caller must apply to the follower's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FollowerAction {
    /// Leave the log unchanged.
    Nothing,
    /// Append the records, then call [`Follower::appended`].
    Append,
    /// Replace the log with an empty one that begins at this offset, call [`Follower::started_over`], and
    /// append the records. The leader has deleted everything in the old log, and its log start offset may lie
    /// within a batch, which it sends whole.
    AppendFrom(Offset),
    /// Truncate the log to this offset, then call [`Follower::truncated`].
    Cut(Offset),
    /// Replace the log with an empty one that begins at this offset, then call [`Follower::started_over`].
    StartOver(Offset),
}

/// Follower state of one partition in one leader epoch.
#[derive(Clone, Debug)]
pub struct Follower {
    epoch: LeaderEpoch,
    leader: Option<BrokerId>,
    durability: Durability,
    /// Invariant: `durable <= log`.
    ends: Ends,
    /// The leader's high watermark, capped at the local log end. Invariant: `start <= high_watermark <= log`.
    high_watermark: Offset,
    /// Whether the log ends with records from this epoch's leader.
    has_appended: bool,
}

impl Follower {
    /// Creates a follower of `leader`, or one that waits for an election. `high_watermark` carries over from
    /// the previous role.
    pub fn new(
        epoch: LeaderEpoch,
        leader: Option<BrokerId>,
        durability: Durability,
        ends: Ends,
        high_watermark: Offset,
    ) -> Follower {
        let high_watermark = high_watermark.clamp(ends.start, ends.log.0);
        let follower = Follower { epoch, leader, durability, ends, high_watermark, has_appended: false };
        follower.assert_invariants();
        follower
    }

    /// The leader epoch.
    pub fn epoch(&self) -> LeaderEpoch {
        self.epoch
    }

    /// The leader, if the partition has one.
    pub fn leader(&self) -> Option<BrokerId> {
        self.leader
    }

    /// The log's offsets, as last reported by the caller.
    pub fn ends(&self) -> Ends {
        self.ends
    }

    /// One past the last local record that is known to be committed.
    pub fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// The next fetch offset. `None` while there is no leader or, in durable mode, while appended records
    /// await an fsync.
    pub fn position(&self) -> Option<Offset> {
        let can_fetch = match self.durability {
            Durability::Durable => self.ends.durable.0 == self.ends.log.0,
            Durability::PageCache => true,
        };
        self.leader.filter(|_| can_fetch).map(|_| self.ends.log.0)
    }

    /// The fetch offset while this leader's records await an fsync. The fetch must carry the durable end.
    pub fn early_position(&self) -> Option<Offset> {
        (self.has_appended && self.position().is_none()).then_some(self.ends.log.0)
    }

    /// Decides how to apply a fetch response of this epoch. A response for an offset other than the current
    /// position is stale and is ignored. At an early position, all but a plain append wait for the fsync.
    pub fn handle_response(&self, response: &LeaderResponse) -> FollowerAction {
        if self.position() != Some(response.from) {
            let continues =
                matches!(response.found, FetchOutcome::Records { first } if first >= Some(response.from));
            let is_early = self.early_position() == Some(response.from);
            return if is_early && continues { FollowerAction::Append } else { FollowerAction::Nothing };
        }
        match response.found {
            FetchOutcome::Records { first } if self.may_diverge_below(response.start) => match first {
                Some(base) => FollowerAction::AppendFrom(base.min(response.start)),
                None => FollowerAction::StartOver(response.start),
            },
            FetchOutcome::Records { first: None } => FollowerAction::Nothing,
            FetchOutcome::Records { first: Some(first) }
                if first < self.ends.log.0 && (self.is_empty() || self.ends.log.0 <= response.start) =>
            {
                FollowerAction::AppendFrom(first)
            }
            FetchOutcome::Records { first: Some(_) } => FollowerAction::Append,
            FetchOutcome::Diverges { theirs, ours } => {
                let at = divergence::truncation_offset(theirs, ours, self.ends.log.0);
                // After an unclean election the logs may diverge below the local log start. The leader's
                // records there must be replicated too.
                if at <= self.ends.start { FollowerAction::StartOver(at) } else { FollowerAction::Cut(at) }
            }
            // An empty log has no epoch that the leader could use to find the divergence.
            FetchOutcome::OutOfRange if response.start > self.ends.log.0 || self.is_empty() => {
                FollowerAction::StartOver(response.start)
            }
            // The leader's log has grown, or its start has advanced, since the request.
            FetchOutcome::OutOfRange => FollowerAction::Nothing,
        }
    }

    /// The records that the action for this response removes because the leader's log diverges from them. The
    /// caller sets them aside first.
    pub fn divergent_records(
        &self,
        response: &LeaderResponse,
        is_compacted: bool,
    ) -> Option<DivergentRecords> {
        match (response.found, self.handle_response(response)) {
            (
                FetchOutcome::Diverges { theirs, .. },
                FollowerAction::Cut(at) | FollowerAction::StartOver(at),
            ) => {
                let offsets = at.max(self.ends.start)..self.ends.log.0;
                DivergentRecords::of(offsets, self.high_watermark, is_compacted.then_some(theirs.end))
            }
            _ => None,
        }
    }

    /// Whether the log may end with uncommitted records at offsets that the leader has deleted. The leader
    /// has no epochs left to detect that. The producer state of such records would outlast them: a
    /// transaction whose marker they displace would stay open.
    fn may_diverge_below(&self, leader_start: Offset) -> bool {
        !self.has_appended && self.high_watermark < self.ends.log.0 && self.ends.log.0 <= leader_start
    }

    fn is_empty(&self) -> bool {
        self.ends.start == self.ends.log.0
    }

    /// Applies the leader's high watermark and log start offset. Call it after appending the response's
    /// records. Returns the high watermark advance and the new log start offset, each only if it moved.
    pub fn update_offsets(&mut self, response: &LeaderResponse) -> (Option<Advance>, Option<Offset>) {
        let from = self.high_watermark;
        // After an unclean election this becomes a leader's high watermark, which covers only durable
        // records.
        let end = match self.durability {
            Durability::Durable => self.ends.durable.0,
            Durability::PageCache => self.ends.log.0,
        };
        let to = response.high_watermark.min(end).max(from);
        self.high_watermark = to;
        let start = response.start.min(to);
        self.assert_invariants();
        ((to > from).then_some(Advance { from, to }), (start > self.ends.start).then_some(start))
    }

    /// Records an append to the log.
    pub fn appended(&mut self, end: LogEnd) {
        assert!(end >= self.ends.log, "a log shrank from {} to {end}", self.ends.log);
        self.has_appended |= end > self.ends.log;
        self.ends.log = end;
        self.assert_invariants();
    }

    /// Records a completed fsync of the log.
    pub fn synced(&mut self, end: DurableEnd) {
        assert!(end >= self.ends.durable, "the durable end went back from {} to {end}", self.ends.durable);
        self.ends.durable = end;
        self.assert_invariants();
    }

    /// Records a truncation. Returns the new high watermark if it moved back, which happens only after an
    /// unclean leader election.
    pub fn truncated(&mut self, ends: Ends) -> Option<Offset> {
        assert!(
            ends.log <= self.ends.log,
            "truncation moved the log end up to {} from {}",
            ends.log,
            self.ends.log
        );
        self.ends = ends;
        let lost = self.high_watermark > ends.log.0;
        self.high_watermark = self.high_watermark.clamp(ends.start, ends.log.0);
        self.assert_invariants();
        lost.then_some(self.high_watermark)
    }

    /// Records that the log was replaced with an empty one.
    pub fn started_over(&mut self, ends: Ends) {
        assert_eq!(ends.start, ends.log.0, "the new log must be empty");
        self.ends = ends;
        self.high_watermark = ends.start;
        self.assert_invariants();
    }

    /// Records an advance of the log start offset.
    pub fn start_moved(&mut self, start: Offset) {
        assert!(start >= self.ends.start, "a log's start went back from {} to {start}", self.ends.start);
        self.ends.start = start;
        self.high_watermark = self.high_watermark.max(start);
        self.assert_invariants();
    }

    /// Applies a change of the topic's durability mode.
    pub fn durability_changed(&mut self, durability: Durability) {
        self.durability = durability;
    }

    fn assert_invariants(&self) {
        assert!(self.ends.durable.0 <= self.ends.log.0, "durable beyond the log's end: {:?}", self.ends);
        assert!(self.ends.start <= self.high_watermark, "watermark below the log's start: {self:?}");
        assert!(self.high_watermark <= self.ends.log.0, "watermark beyond the log's end: {self:?}");
    }
}

#[cfg(test)]
#[path = "follower_test.rs"]
mod tests;
