//! One member of a group. It follows the protocol, but also tries requests with wrong epochs.

use super::super::{Client, Session};
use super::classic::Classic;
use super::heartbeats::{Heartbeat, Response};
use super::warmups::Warmups;
use super::{Group, Subscription, streams};
use crate::workload::{code, coordinators};
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use protocol::messages::offset_commit::OffsetCommitRequest;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::membership::{CommitResult, Observed, Partition, Partitions};
use sim_scenario::scenario::MEMBER_SESSION_MS_MIN;
use std::collections::BTreeMap;

const LEAVE_EPOCH: i32 = -1;
const STATIC_LEAVE_EPOCH: i32 = -2;
/// The first OffsetCommit version with member epochs.
const MEMBER_EPOCHS_FROM: i16 = 9;
/// The distance to an epoch that no group reaches in a run.
const FUTURE_EPOCHS: i32 = 100_000;

pub(crate) struct Member {
    group: Group,
    id: String,
    instance: Option<String>,
    /// 0 while the member has to join.
    pub(super) epoch: i32,
    classic: Option<Classic>,
    pub(super) subscription: Subscription,
    /// The coordinator's latest assignment.
    pub(super) assigned: Partitions,
    /// The assigned partitions, and those that the member has yet to release.
    pub(super) owned: Partitions,
    warmups: Warmups,
    /// The epoch in which the member last got each partition.
    got_in: BTreeMap<Partition, i32>,
    /// The last partition that the member has released, and the epoch that it then had.
    released: Option<(Partition, i32)>,
    /// Whether the next heartbeat must have all fields, or the owned partitions.
    sends_all: bool,
    sends_owned: bool,
    /// When the member sent the last successful heartbeat after which it had nothing to release.
    reconciled_at: Option<Instant>,
    coordinator: Option<Session>,
}

impl Member {
    pub(in super::super) fn new(
        group: Group,
        id: String,
        instance: Option<String>,
        subscription: Subscription,
    ) -> Member {
        Member {
            group,
            id,
            instance: instance.filter(|_| matches!(group, Group::Consumer | Group::Mixed)),
            classic: None,
            got_in: BTreeMap::new(),
            epoch: 0,
            subscription,
            assigned: Partitions::new(),
            owned: Partitions::new(),
            warmups: Warmups::default(),
            released: None,
            sends_all: true,
            sends_owned: true,
            reconciled_at: None,
            coordinator: None,
        }
    }

    pub(super) fn id(&self) -> &str {
        &self.id
    }

    pub(in super::super) fn assignment(&self) -> &Partitions {
        &self.assigned
    }

    /// Makes a new member use the classic protocol, if its group has such members.
    pub(super) fn prefer_classic(&mut self) {
        if self.group == Group::Mixed {
            (self.classic, self.instance) = (Some(Classic::default()), None);
        }
    }

    pub(in super::super) fn subscribe(&mut self, subscription: Subscription) {
        self.subscription = Subscription { process: self.subscription.process.clone(), ..subscription };
        self.sends_all = true;
    }

    pub(super) fn disconnect(&mut self) {
        self.coordinator = None;
    }

    /// Sends a heartbeat, and returns whether it succeeded.
    pub(in super::super) async fn heartbeat(&mut self, client: &mut Client) -> bool {
        self.send(client, self.epoch).await
    }

    /// Sends a heartbeat and ignores its response. The coordinator must accept the next one in the old epoch.
    pub(in super::super) async fn ignore_response(&mut self, client: &mut Client) {
        if !self.sends_all && self.classic.is_none() {
            self.release();
            self.exchange(client, self.epoch).await;
            self.heartbeat(client).await;
        }
    }

    /// Sends a heartbeat and a commit in an epoch that the member has never had. Both must fail.
    pub(in super::super) async fn try_future_epoch(&mut self, client: &mut Client) {
        if self.sends_all || self.classic.is_some() {
            return;
        }
        let (began, epoch) = (client.true_now(), self.epoch + FUTURE_EPOCHS);
        let mut has_succeeded = self.exchange(client, epoch).await.is_some_and(|(_, it)| it.error_code == 0);
        if let Some(partition) = self.any_active(client) {
            has_succeeded |= self.send_commit(client, partition, epoch).await == CommitResult::Acknowledged;
        }
        if has_succeeded {
            self.report(client, began, Observed::Invalid(format!("could use the future epoch {epoch}")));
        }
    }

    /// Gives up the partitions that are no longer assigned. The next heartbeat reports that.
    pub(in super::super) fn release(&mut self) {
        if let Some(partition) = self.owned.difference(&self.assigned).find(|it| !streams::is_replica(it)) {
            self.released = self.classic.is_none().then(|| (partition.clone(), self.epoch));
        }
        self.sends_owned |= self.owned != self.assigned;
        self.owned = self.assigned.clone();
    }

    /// Leaves the group. A static member may leave its partitions to its successor.
    pub(in super::super) async fn leave(&mut self, client: &mut Client, returns: bool) {
        self.assigned.clear();
        self.release();
        let epoch = if returns && self.instance.is_some() { STATIC_LEAVE_EPOCH } else { LEAVE_EPOCH };
        self.send(client, epoch).await;
    }

    /// Commits for an owned partition, in the current epoch or in that of its assignment (KIP-1251).
    pub(super) async fn commit(&mut self, client: &mut Client) {
        let Some(partition) = self.any_active(client) else { return };
        let epoch = if client.stream.chance(300_000) { self.got_in[&partition] } else { self.epoch };
        if self.send_commit(client, partition, epoch).await == CommitResult::Rejected {
            self.report_if_healthy(client);
        }
    }

    /// Commits for a released partition, with the epoch from before the release.
    pub(super) async fn commit_stale(&mut self, client: &mut Client) {
        if let Some((partition, epoch)) = self.released.clone() {
            self.send_commit(client, partition, epoch).await;
        }
    }

    /// A random partition for which the member may commit.
    fn any_active(&self, client: &mut Client) -> Option<Partition> {
        let active = self.owned.iter().filter(|it| self.group != Group::Share && !streams::is_replica(it));
        client.stream.pick(&Vec::from_iter(active)).copied().cloned()
    }

    /// What no other member may have while this one has these partitions.
    fn exclusive(&self, partitions: &Partitions) -> Partitions {
        match self.group {
            Group::Consumer | Group::Mixed => partitions.clone(),
            Group::Share => Partitions::new(),
            Group::Streams => streams::exclusive(partitions, &self.subscription.process),
        }
    }

    async fn session(&mut self, client: &mut Client) -> Option<Session> {
        match self.coordinator.take() {
            Some(session) => Some(session),
            None => coordinators::session(client, self.group.id()).await,
        }
    }

    /// Sends a heartbeat. Returns the time of the request, and the response.
    async fn exchange(&mut self, client: &mut Client, epoch: i32) -> Option<(Instant, Response)> {
        let mut session = self.session(client).await?;
        // A failed heartbeat leaves the flag set.
        let sends_all =
            (std::mem::replace(&mut self.sends_all, true) || self.classic.is_some()) && epoch >= 0;
        self.warmups.advance(&self.owned);
        let heartbeat = Heartbeat {
            member: &self.id,
            instance: self.instance.as_deref(),
            epoch,
            subscription: sends_all.then_some(&self.subscription),
            owned: (sends_all || self.sends_owned && epoch > 0).then_some(&self.owned),
            warmups: &self.warmups,
        };
        let began = client.true_now();
        self.report(client, began, Observed::Sending { owned: self.exclusive(&self.owned) });
        let response = match &mut self.classic {
            Some(classic) => classic.send(&heartbeat, client, &mut session).await,
            None => heartbeat.send(self.group, client, &mut session).await,
        };
        match response {
            Some(_) => self.coordinator = Some(session),
            None => self.report(client, began, Observed::Lost),
        }
        Some((began, response?))
    }

    async fn send(&mut self, client: &mut Client, epoch: i32) -> bool {
        let Some((began, response)) = self.exchange(client, epoch).await else { return false };
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => self.accepted(client, began, response),
            ErrorCode::UnknownMemberId
            | ErrorCode::FencedMemberEpoch
            | ErrorCode::FencedInstanceId
            | ErrorCode::GroupIdNotFound => self.fenced(client, response.error_code),
            ErrorCode::UnreleasedInstanceId => {}
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress => self.disconnect(),
            _ => {
                let what = format!("a heartbeat of {} got {}", self.id, code(response.error_code));
                client.observed(began, Observation::Unexpected(what));
            }
        }
        !self.sends_all
    }

    fn accepted(&mut self, client: &Client, began: Instant, Response { epoch, assigned, .. }: Response) {
        if epoch != self.epoch || assigned.as_ref().is_some_and(|assigned| *assigned != self.assigned) {
            client.recorder().remark(format!("{} is in epoch {epoch}, and got {assigned:?}", self.id));
        }
        let accepted = Observed::Accepted {
            instance: self.instance.clone(),
            epoch,
            epochs_restart: self.group == Group::Mixed,
            assigned: assigned.as_ref().map(|it| self.exclusive(it)),
        };
        self.report(client, began, accepted);
        (self.epoch, self.sends_all, self.sends_owned) = (epoch, false, assigned.is_some());
        if let Some(assigned) = assigned {
            for observed in streams::observe_roles(client, &self.id, &assigned) {
                self.report(client, began, observed);
            }
            self.got_in.extend(assigned.difference(&self.owned).map(|partition| (partition.clone(), epoch)));
            self.owned.extend(assigned.iter().cloned());
            self.assigned = assigned;
        }
        if self.owned == self.assigned && self.classic.is_none() {
            self.reconciled_at = Some(began);
        }
    }

    /// Gives up all partitions, so that the next heartbeat joins again.
    fn fenced(&mut self, client: &Client, error_code: i16) {
        client.recorder().remark(format!("{} got {}", self.id, code(error_code)));
        self.report_if_healthy(client);
        (self.epoch, self.released, self.reconciled_at) = (0, None, None);
        (self.assigned, self.owned) = Default::default();
    }

    /// Reports that the coordinator has rejected the member, unless one of its timeouts may have expired.
    fn report_if_healthy(&self, client: &Client) {
        let is_recent = |at: &Instant| client.true_now() < *at + Duration::from_millis(MEMBER_SESSION_MS_MIN);
        if let Some(at) = self.reconciled_at.filter(is_recent) {
            self.report(client, at, Observed::Fenced);
        }
    }

    async fn send_commit(&mut self, client: &mut Client, partition: Partition, epoch: i32) -> CommitResult {
        let Some(mut session) = self.session(client).await else { return CommitResult::Unknown };
        let id = self.classic.as_ref().map_or(&self.id, |classic| &classic.member_id);
        session.raise_version::<OffsetCommitRequest>(MEMBER_EPOCHS_FROM);
        // Offsets need not exist. Random ones tell the commits apart.
        let (began, offset) = (client.true_now(), client.stream.below(1 << 40) as i64);
        let (group, topic, index) = (self.group.id(), partition.0.as_str(), partition.1);
        let code =
            coordinators::commit_offset(client, &mut session, group, (id, epoch), topic, index, offset);
        let result = match code.await.map(ErrorCode::from_code) {
            Some(ErrorCode::None) => CommitResult::Acknowledged,
            Some(ErrorCode::UnknownMemberId | ErrorCode::StaleMemberEpoch | ErrorCode::IllegalGeneration) => {
                CommitResult::Rejected
            }
            _ => CommitResult::Unknown,
        };
        self.report(client, began, Observed::Commit { epoch, partition, offset, result });
        self.coordinator = (result != CommitResult::Unknown).then_some(session);
        result
    }

    fn report(&self, client: &Client, began: Instant, observed: Observed) {
        client.observed(began, Observation::Membership(self.id.clone(), observed));
    }
}
