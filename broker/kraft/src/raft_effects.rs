//! Execution of the Raft core's effects, one at a time and each to completion.
//!
//! An input that results from an effect (`Appended`) therefore always refers to the latest state. The driver
//! fsyncs every append in `flush`, before anything relies on it.

use super::driver::{KraftDriver, METADATA};
use super::driver_error::DriverError;
use super::log_replay::ReplayError;
use super::quorum_events::{PendingRaftRequest, RaftReply};
use super::replay_check::ReplayChecker;
use super::{log_replay, timestamps};
use crate::accepted_losses;
use bytes::Bytes;
use log::{AppendBatch, AppendError};
use model::time::Duration;
use model::{DurableEnd, LeaderEpoch, LogEnd, Offset};
use raft::{ELECTION_FILE_NAME, Effect, ElectionState, Input, Response, ResponseBody, Token};
use records::batch::{BatchError, BatchHeader};
use records::control::ControlRecord;
use runtime::{DiskError, Event, Runtime};
use std::collections::VecDeque;
use storage::checkpoints::LogOffsets;
use tracing::{info, warn};

/// Retry interval of a write that failed because the disk is full.
const DISK_FULL_RETRY_INTERVAL: Duration = Duration::from_millis(250);

impl<R: Runtime> KraftDriver<R> {
    /// Performs the effects of `input`, and of all inputs that result from them.
    pub(super) async fn perform(&mut self, input: Input) -> Result<(), DriverError> {
        let mut effects = VecDeque::from(self.step(input));
        // Failures are reported after the earlier effects, because the quorum assumes that those are done.
        let mut failed = VecDeque::new();
        loop {
            let Some(effect) = effects.pop_front() else {
                let Some((id, failure)) = failed.pop_front() else { return Ok(()) };
                effects.extend(self.step(Input::Failed(id, failure)));
                continue;
            };
            match effect {
                Effect::Persist(state) => self.persist(&state).await?,
                Effect::BecameLeader { epoch, .. } => {
                    self.log.begin_epoch(epoch);
                    self.rt.report(Event::BecameLeader { partition: METADATA, epoch });
                }
                Effect::BecameFollower { epoch, leader } => {
                    // A voter that cannot win a majority repeatedly returns to its old leader. Log only a
                    // change.
                    let known = *self.leadership.load();
                    if (known.epoch, known.leader) != (epoch, Some(leader)) {
                        info!(%epoch, %leader, "following the metadata quorum's leader");
                    }
                    self.rt.report(Event::BecameFollower { partition: METADATA, epoch, leader });
                }
                Effect::AppendLeaderChange { base, epoch, message } => {
                    let record = ControlRecord::LeaderChange(message);
                    let batch = ControlRecord::batch(&[record], base, epoch, self.wall());
                    let batch = batch.expect("a quorum's voters fit a record");
                    let input = self.try_append(batch).await?;
                    effects.extend(self.step(input));
                }
                Effect::Append(batches) => {
                    let input = self.try_append(timestamps::uniform(batches.bytes)).await?;
                    effects.extend(self.step(input));
                }
                Effect::Truncate(to) => self.truncate(to).await?,
                Effect::Send(to, id, request) => {
                    if let Err(failure) = self.peers.send(to, id, request) {
                        failed.push_back((id, failure));
                    }
                }
                Effect::Reply(token, response) => self.reply(token, response).await?,
                Effect::HighWatermark { to } => self.committed(to).await?,
                Effect::LeaderAccepted { epoch } => self.become_active(epoch),
                Effect::Resigned { epoch } => {
                    info!(%epoch, "resigned as controller");
                    self.rt.report(Event::Resigned { partition: METADATA, epoch });
                    self.controller.resigned();
                    self.activation.clear();
                    self.pending.resigned();
                    self.snapshot_policy.resigned();
                    self.replay_checker = None;
                }
                Effect::WriteSnapshot(piece) => {
                    if let Some(input) = self.write_chunk(piece).await? {
                        effects.extend(self.step(input));
                    }
                }
                Effect::InstallSnapshot(id) => {
                    let input = self.install(id).await?;
                    self.history.truncated(self.log.end().0);
                    effects.extend(self.step(input));
                }
            }
        }
    }

    fn step(&mut self, input: Input) -> Vec<Effect> {
        let effects = self.quorum.step(self.rt.now(), self.rt.draw(), input);
        self.publish_voters();
        effects
    }

    async fn persist(&mut self, state: &ElectionState) -> Result<(), DriverError> {
        let content = Bytes::from(match self.quorum.voter_history().latest() {
            Some(_) => state.encode_dynamic(),
            None => state.encode(self.quorum.config().voters.iter().map(|voter| voter.id)),
        });
        loop {
            self.check_dir()?;
            match log::replace(self.rt.disk(), self.log.dir(), ELECTION_FILE_NAME, content.clone()).await {
                Ok(()) => break,
                Err(error) => self.wait_for_space(error).await?,
            }
        }
        self.record_write_result(true);
        if let Some(voted) = state.voted {
            let (epoch, candidate) = (state.epoch, voted.id);
            self.rt.report(Event::Voted { partition: METADATA, epoch, candidate });
        }
        Ok(())
    }

    /// Appends consecutive batches in one write. They must be validated or locally built.
    pub(super) async fn append_batches(&mut self, batches: Bytes) -> Result<(), DriverError> {
        self.check_dir()?;
        if self.rt.checks_replay() {
            self.rt.report(Event::Appending { partition: METADATA, batches: batches.clone() });
        }
        let written = batches.clone();
        let copy = self.replay_checker.as_mut().map(|checker| (checker, batches.clone()));
        let whole = |batch: Result<Bytes, BatchError>| {
            let batch = batch.expect("batches that were checked");
            AppendBatch::whole(BatchHeader::parse(&batch).expect("a batch that was checked"), batch)
        };
        let batches: Vec<AppendBatch> = records::batch::split(batches).map(whole).collect();
        loop {
            match self.log.append(&batches).await {
                Err(AppendError::NoSpace(error)) if self.space.release_for(&error).await => {}
                appended => break appended.map_err(DriverError::Append)?,
            }
        }
        if let Some((checker, batches)) = copy {
            checker.appended(batches);
        }
        self.note_history(written);
        for AppendBatch { header, .. } in &batches {
            self.rt.report(Event::Appended {
                partition: METADATA,
                epoch: header.leader_epoch,
                base: header.base_offset,
                end: LogEnd(header.next_offset()),
                crc: header.crc,
            });
        }
        Ok(())
    }

    /// Appends batches for the quorum and returns the result as its next input. A full disk is not fatal.
    async fn try_append(&mut self, batches: Bytes) -> Result<Input, DriverError> {
        match self.append_batches(batches).await {
            Ok(()) => {
                self.record_write_result(true);
                Ok(Input::Appended { end: self.log.end() })
            }
            Err(DriverError::Append(AppendError::NoSpace(error))) => {
                self.record_write_result(false);
                if self.full.record(self.rt.now(), &error) {
                    warn!(%error, "cannot append to the metadata log: {}", error.shortage());
                }
                Ok(Input::AppendFailed)
            }
            Err(error) => Err(error),
        }
    }

    /// Truncates the log. The removed records were never committed, so they were never applied.
    async fn truncate(&mut self, to: Offset) -> Result<(), DriverError> {
        assert!(to >= self.controller.committed().end(), "truncation to {to} would remove committed records");
        info!(%to, end = %self.log.end(), "truncating the metadata log where it diverges from the leader's");
        // Lower the recovery point first, so that recovery validates the records written there later.
        let LogOffsets { name, recovery_point, log_start } = self.log_offsets();
        let lowered = LogOffsets { name, recovery_point: recovery_point.min(to), log_start };
        loop {
            self.check_dir()?;
            match self.checkpoints.record_durably(lowered.clone()).await {
                Ok(()) => break,
                Err(error) => self.wait_for_space(error).await?,
            }
        }
        self.check_dir()?;
        self.log.truncate(to).await.map_err(DriverError::Truncate)?;
        self.history.truncated(to);
        self.rt.report(Event::Truncated { partition: METADATA, end: self.log.end() });
        Ok(())
    }

    /// Frees a reserve file, or else sleeps, before retrying a write that failed because the disk is full.
    /// The quorum sends nothing until the write is done, so the node stalls. Fails on any other disk error,
    /// or if the node is stopping.
    async fn wait_for_space(&mut self, error: DiskError) -> Result<(), DriverError> {
        if !error.is_shortage() {
            return Err(DriverError::Disk(error));
        }
        if self.space.release_for(&error).await {
            return Ok(());
        }
        if self.full.record(self.rt.now(), &error) {
            warn!(%error, "{}; this node pauses its quorum participation until it can write", error.shortage());
        }
        self.record_write_result(false);
        let retry_at = self.rt.now() + DISK_FULL_RETRY_INTERVAL;
        tokio::select! { biased;
            () = self.stopping.notified() => Err(DriverError::Full(error)),
            () = self.rt.sleep_until(retry_at) => Ok(()),
        }
    }

    /// Records whether the last quorum write found disk space.
    pub(super) fn record_write_result(&self, written: bool) {
        let since = *self.stuck.load();
        if written && since.is_some() {
            self.stuck.publish(None);
        } else if !written && since.is_none() {
            self.stuck.publish(Some(self.rt.now()));
        }
    }

    /// Responds to another replica, adding the requested log records or snapshot bytes.
    async fn reply(&mut self, token: Token, mut response: Response) -> Result<(), DriverError> {
        let PendingRaftRequest { bytes_max, reply } =
            self.raft_requests.remove(&token).expect("each request gets one response");
        let bytes = match &mut response.body {
            Ok(ResponseBody::Records(records)) if records.from < self.log.end().0 && !reply.is_closed() => {
                let slice = self.log.slice(records.from, self.log.end().0, bytes_max, true);
                let read = slice.read().await;
                timestamps::uniform(read.map_err(|error| DriverError::Replay(ReplayError::Read(error)))?)
            }
            Ok(ResponseBody::SnapshotPiece(piece)) => match self.piece(piece, bytes_max).await? {
                Ok((bytes, size)) => {
                    piece.size = size;
                    bytes
                }
                Err(rejection) => {
                    response.body = Err(rejection);
                    Bytes::new()
                }
            },
            _ => Bytes::new(),
        };
        // The connection may have closed.
        let _ = reply.send(RaftReply { response, bytes, log_start: self.log.start() });
        Ok(())
    }

    /// Fsyncs the appended records. `None` if there were none.
    pub(super) async fn sync(&mut self) -> Result<Option<DurableEnd>, DriverError> {
        self.check_dir()?;
        let Some(ticket) = self.log.begin_sync() else { return Ok(None) };
        let done = ticket.run(self.rt.disk()).await.map_err(DriverError::Disk)?;
        let end = self.log.finish_sync(done);
        self.rt.report(Event::Synced { partition: METADATA, end });
        self.checkpoints.record(self.log_offsets());
        Ok(Some(end))
    }

    /// Applies a new high watermark to the controller, the pending responses and the metadata publisher.
    pub(super) async fn committed(&mut self, to: Offset) -> Result<(), DriverError> {
        self.rt.report(Event::HighWatermark { partition: METADATA, to });
        let mut replayed = 0;
        if self.controller.active().is_some() {
            let before = self.controller.committed().clone();
            self.controller.committed_to(to);
            accepted_losses::record(&self.applied.accepted_losses, &before, self.controller.committed());
            self.notify_leaderless();
        } else {
            let from = self.controller.committed().end().max(self.log.start());
            let (controller, accepted_losses) = (&mut self.controller, &self.applied.accepted_losses);
            let followed = log_replay::replay(&self.log, from, to, |batch| {
                let before = batch.has_unclean_election().then(|| controller.committed().clone());
                controller.follow(batch.base, &batch.records)?;
                controller.follow_to(batch.end);
                if let Some(before) = before {
                    accepted_losses::record(accepted_losses, &before, controller.committed());
                }
                replayed += batch.bytes;
                Ok(())
            });
            followed.await.map_err(DriverError::Replay)?;
        }
        self.snapshot_policy.committed(replayed, self.rt.now());
        self.pending.events(to).for_each(|event| self.rt.report(event));
        self.security_image.replace(|| self.applied.committed(self.controller.committed().clone()));
        self.pending.committed(to);
        if self.controller.active().is_some() {
            self.commits.notify_one();
        }
        if let Some(checker) = &mut self.replay_checker {
            checker.committed(&self.rt, self.controller.committed(), to);
        }
        Ok(())
    }

    /// Wakes the unclean recovery task if any partition has no leader.
    fn notify_leaderless(&self) {
        if self.controller.committed().partitions_without_leader().next().is_some() {
            self.leaderless.notify_one();
        }
    }

    /// Activates the controller and queues its activation records.
    fn become_active(&mut self, epoch: LeaderEpoch) {
        self.security_image.mark_loaded();
        let decision = self.controller.became_leader(self.rt.now(), epoch);
        self.notify_leaderless();
        if !decision.records.is_empty() {
            self.activation.push_back(decision);
        }
        self.activation.extend(self.extend_history(epoch));
        info!(%epoch, records = %self.log.end(), "became the active controller");
        self.applied.timeline.elected(self.settings.node_id, epoch);
        self.replay_checker =
            self.rt.checks_replay().then(|| ReplayChecker::new(self.controller.committed()));
    }
}
