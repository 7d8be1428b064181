//! The follower's side of replication: fetching records and snapshots from the leader.
//!
//! A follower fetches only when its whole log is durable, so the leader may count the fetch offset as an
//! acknowledgement. Fetched records are appended and fsynced, and the next fetch acknowledges them.

use super::{Quorum, jitter};
use crate::effect::{Effect, Failure, RequestId};
use crate::log_view::{EpochEnd, SnapshotId};
use crate::message::{Batches, Fetch, FetchSnapshot, Records, Rejection, Request, ResponseBody};
use crate::role::{FetchState, Role, SnapshotDownload};
use crate::voters::ReplicaKey;
use model::time::Duration;
use model::{BrokerId, Instant, Offset};

impl Quorum {
    /// Sends the next Fetch or FetchSnapshot to the leader, if one is due.
    pub(super) fn fetch_if_due(&mut self, effects: &mut Vec<Effect>) {
        let now = self.now;
        let Role::Follower(follower) = &self.role else { return };
        let leader = follower.leader;
        match follower.fetching {
            FetchState::NotBefore(at) if at <= now && self.log.is_durable() => {
                let id = self.send_fetch(leader, self.config.timeouts.wait(), effects);
                self.set_fetching(FetchState::InFlight(id));
                if let Role::Follower(follower) = &mut self.role {
                    follower.fetch_sent_at = now;
                }
            }
            FetchState::Snapshot(download) if download.waiting.is_none() && download.not_before <= now => {
                let SnapshotDownload { id, position, .. } = download;
                let fetch = FetchSnapshot { replica: self.config.me, epoch: self.epoch, id, position };
                let waiting = Some(self.send(leader, Request::FetchSnapshot(fetch), effects));
                self.set_fetching(FetchState::Snapshot(SnapshotDownload { waiting, ..download }));
            }
            _ => {}
        }
    }

    /// Sends a Fetch from the log end to `peer`. The log must be durable.
    pub(super) fn send_fetch(
        &mut self,
        peer: BrokerId,
        wait: Duration,
        effects: &mut Vec<Effect>,
    ) -> RequestId {
        assert!(self.log.is_durable(), "a fetch would acknowledge records that are not durable");
        let EpochEnd { epoch: last_epoch, end: from } = self.log.last();
        let fetch = Fetch {
            replica: self.config.me,
            epoch: self.epoch,
            from,
            last_epoch,
            high_watermark: self.high_watermark,
            wait,
        };
        self.send(peer, Request::Fetch(fetch), effects)
    }

    /// When the next fetch is due, or `None` if it waits for an event instead.
    pub(super) fn next_fetch(&self) -> Option<Instant> {
        let Role::Follower(follower) = &self.role else { return None };
        match &follower.fetching {
            FetchState::NotBefore(at) => self.log.is_durable().then_some(*at),
            FetchState::Snapshot(download) => download.waiting.is_none().then_some(download.not_before),
            FetchState::InFlight(_) | FetchState::Appending(_) | FetchState::Installing(_) => None,
        }
    }

    /// Handles the response to a Fetch or FetchSnapshot.
    pub(super) fn handle_fetch_response(
        &mut self,
        id: RequestId,
        body: Result<ResponseBody, Rejection>,
        effects: &mut Vec<Effect>,
    ) {
        let Role::Follower(follower) = &self.role else { return };
        match follower.fetching {
            FetchState::InFlight(waiting) if waiting == id => {}
            FetchState::Snapshot(download) if download.waiting == Some(id) => {
                return self.handle_snapshot_response(download, body, effects);
            }
            _ => return,
        }
        // Retry after the backoff, unless a branch below decides otherwise.
        let backoff = self.config.timeouts.backoff;
        let at = if body.is_err() { self.retry_time(backoff) } else { self.now + backoff };
        self.set_fetching(FetchState::NotBefore(at));
        if matches!(body, Ok(ResponseBody::Records(_))) {
            self.end_refusal(effects);
        }
        match body {
            Ok(ResponseBody::Records(records)) => self.handle_records(records, effects),
            Ok(ResponseBody::Diverging(theirs)) => {
                let to = self.log.truncation_offset(theirs);
                // An elected leader has all committed records, unless its disk was replaced or restored.
                if to < self.committed_before_start || self.high_watermark.is_some_and(|end| to < end) {
                    self.refuse_truncation(to, effects);
                    return self.on_leader_down();
                }
                self.end_refusal(effects);
                if to < self.log.end().0 && to >= self.log.start() {
                    self.log.truncated(to);
                    self.placed_end = to;
                    self.history.truncate(to);
                    self.apply_voters();
                    effects.push(Effect::Truncate(to));
                    self.set_fetching(FetchState::NotBefore(self.now));
                }
                self.on_leader_contact();
            }
            Ok(ResponseBody::Snapshot(id)) => {
                if id.epoch <= self.epoch && self.high_watermark.is_none_or(|committed| id.end >= committed) {
                    self.end_refusal(effects);
                    let not_before = self.now;
                    let download = SnapshotDownload { id, position: 0, waiting: None, not_before };
                    self.set_fetching(FetchState::Snapshot(download));
                    self.on_leader_contact();
                }
            }
            // The leader of this epoch has resigned or restarted, and a replica never leads the same epoch
            // again.
            Err(Rejection::NotLeader) => self.on_leader_down(),
            Ok(_) | Err(_) => {}
        }
    }

    fn handle_records(&mut self, records: Records, effects: &mut Vec<Effect>) {
        let end = self.log.end().0;
        let Records { from, high_watermark, batches } = records;
        if from != end || batches.as_ref().is_some_and(|batches| !self.is_appendable(batches)) {
            return;
        }
        if batches.as_ref().is_some_and(|batches| self.expect_voters_of(&batches.bytes).is_err()) {
            return;
        }
        self.on_leader_contact();
        if let Role::Follower(follower) = &mut self.role {
            follower.leader_high_watermark = follower.leader_high_watermark.max(high_watermark);
            follower.high_watermark_as_of = follower.fetch_sent_at;
        }
        match batches {
            Some(batches) => {
                self.set_fetching(FetchState::Appending(batches.clone()));
                effects.push(Effect::Append(batches));
            }
            None => self.set_fetching(FetchState::NotBefore(self.now)),
        }
        self.advance_as_follower(effects);
    }

    /// Advances a follower's high watermark to the leader's, but not beyond its own durable end.
    pub(super) fn advance_as_follower(&mut self, effects: &mut Vec<Effect>) {
        let Role::Follower(follower) = &self.role else { return };
        let reported_at = follower.high_watermark_as_of;
        if let Some(leader_high_watermark) = follower.leader_high_watermark {
            let to = leader_high_watermark.min(self.log.durable().0);
            self.advance_high_watermark(to, effects);
            // Only a commit in the leader's own epoch proves that no committed record is missing. A new
            // leader's high watermark may be lower than its predecessors'.
            if to == leader_high_watermark && self.log.has_epoch_below(self.epoch, leader_high_watermark) {
                self.finish_recovery(effects);
                if let Role::Follower(follower) = &mut self.role {
                    follower.current_at = Some(reported_at);
                }
            }
        }
    }

    /// Whether the batches start at the log end and have valid epochs.
    fn is_appendable(&self, batches: &Batches) -> bool {
        let Batches { base, end, epochs, .. } = batches;
        let last = self.log.last();
        let ascending =
            epochs.windows(2).all(|pair| pair[0].epoch < pair[1].epoch && pair[0].start < pair[1].start);
        let first = epochs.first().is_some_and(|first| first.epoch >= last.epoch && first.start == *base);
        let at_last =
            epochs.last().is_some_and(|at_last| at_last.epoch <= self.epoch && at_last.start < *end);
        *base == last.end && ascending && first && at_last
    }

    fn handle_snapshot_response(
        &mut self,
        download: SnapshotDownload,
        body: Result<ResponseBody, Rejection>,
        effects: &mut Vec<Effect>,
    ) {
        let SnapshotDownload { id, position, .. } = download;
        let retry_at = self.now + self.config.timeouts.backoff;
        match body {
            Ok(ResponseBody::SnapshotPiece(chunk)) if chunk.id == id && chunk.position == position => {
                let end = position + chunk.bytes.len() as u64;
                if chunk.bytes.is_empty() || end > chunk.size {
                    return self.set_fetching(FetchState::NotBefore(retry_at));
                }
                let is_complete = end == chunk.size;
                effects.push(Effect::WriteSnapshot(chunk));
                match is_complete {
                    true => {
                        effects.push(Effect::InstallSnapshot(id));
                        self.set_fetching(FetchState::Installing(id));
                    }
                    false => {
                        let next =
                            SnapshotDownload { id, position: end, waiting: None, not_before: self.now };
                        self.set_fetching(FetchState::Snapshot(next));
                    }
                }
                self.on_leader_contact();
            }
            // The snapshot was deleted or replaced. The next Fetch returns the current one.
            Ok(_) | Err(Rejection::SnapshotNotFound | Rejection::PositionOutOfRange) => {
                self.set_fetching(FetchState::NotBefore(retry_at));
            }
            Err(_) => self.set_fetching(FetchState::Snapshot(SnapshotDownload {
                waiting: None,
                not_before: retry_at,
                ..download
            })),
        }
    }

    /// Handles the installation of the fetched snapshot.
    pub(super) fn installed(&mut self, id: SnapshotId, effects: &mut Vec<Effect>) {
        assert_eq!(self.fetching(), Some(id), "installed a snapshot that was not being fetched: {self:?}");
        self.log.replaced(id);
        self.placed_end = id.end;
        let mut history = std::mem::take(&mut self.incoming_voters);
        if history.latest().is_none() {
            // The snapshot precedes the log's first voter set, so that of the formatted directory still
            // holds.
            self.history.truncate(Offset::ZERO);
            history = std::mem::take(&mut self.history);
        }
        self.history = history;
        self.apply_voters();
        // A snapshot contains only committed records.
        self.advance_high_watermark(id.end, effects);
        self.set_fetching(FetchState::NotBefore(self.now));
    }

    /// Handles a snapshot that could not be written or is invalid. An immediate retry would probably fail
    /// too.
    pub(super) fn install_failed(&mut self, id: SnapshotId) {
        if self.fetching() == Some(id) {
            self.set_fetching(FetchState::NotBefore(self.now + self.begin_epoch_interval()));
        }
    }

    /// Handles a fetch that got no response.
    pub(super) fn fetch_failed(&mut self, id: RequestId, failure: Failure) {
        let backoff = self.config.timeouts.backoff;
        let pause = match failure {
            // Retry soon, to learn whether the process or only the connection has failed.
            Failure::Lost => backoff / 4,
            Failure::Refused | Failure::TimedOut | Failure::Mute => backoff,
        };
        let at = self.retry_time(pause);
        if self.retry_fetch(id, at) && matches!(failure, Failure::Refused | Failure::Mute) {
            self.on_leader_down();
        }
    }

    /// Shortens the fetch timeout because the leader is known to be down. The other voters find that out at
    /// about the same time, and a split vote costs an election timeout. So each voter leaves every voter with
    /// a lower ID enough time for an election.
    fn on_leader_down(&mut self) {
        // An observer then searches for a leader, and the voters may name the same one again.
        let search_at = self.retry_time(Duration::ZERO);
        if let Role::Follower(follower) = &mut self.role {
            let before = |voter: &ReplicaKey| voter.id < self.config.me.id && voter.id != follower.leader;
            let before = self.config.voters.iter().filter(before).count() as u32;
            let backoff = self.config.timeouts.backoff;
            let deadline = self.now + backoff * (3 * before) + jitter(backoff, self.random);
            follower.leader_alive = false;
            follower.deadline = follower.deadline.min(deadline.max(search_at));
        }
    }

    /// Schedules a retry of fetch `id` for `at`. Returns false if that request is not in flight.
    pub(super) fn retry_fetch(&mut self, id: RequestId, at: Instant) -> bool {
        let Role::Follower(follower) = &mut self.role else { return false };
        match &mut follower.fetching {
            FetchState::InFlight(waiting) if *waiting == id => follower.fetching = FetchState::NotBefore(at),
            FetchState::Snapshot(download) if download.waiting == Some(id) => {
                (download.waiting, download.not_before) = (None, at);
            }
            _ => return false,
        }
        true
    }

    /// Restarts the fetch timeout after a valid response from the leader.
    fn on_leader_contact(&mut self) {
        self.retrying_since = None;
        let deadline = self.now + self.config.timeouts.fetch;
        if let Role::Follower(follower) = &mut self.role {
            follower.deadline = deadline;
            follower.leader_alive = true;
        }
    }

    fn set_fetching(&mut self, fetching: FetchState) {
        if let Role::Follower(follower) = &mut self.role {
            follower.fetching = fetching;
        }
    }
}
