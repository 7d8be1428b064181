//! One member of a consumer group. It follows the protocol, but also tries stale commits.

use super::super::{Client, Session};
use super::heartbeats::{Heartbeat, Response};
use super::{Group, Subscription};
use crate::checkers::audits::Observation;
use crate::checkers::membership::{CommitResult, Observed, Partition, Partitions};
use crate::checkers::support::conditions::MS;
use crate::scenario::MEMBER_SESSION_MS_MIN;
use crate::workload::{code, coordinators};
use protocol::ErrorCode;
use protocol::messages::offset_commit::OffsetCommitRequest;

const LEAVE_EPOCH: i32 = -1;
const STATIC_LEAVE_EPOCH: i32 = -2;
/// The first OffsetCommit version with member epochs.
const MEMBER_EPOCHS_FROM: i16 = 9;

pub(crate) struct Member {
    group: Group,
    id: String,
    instance: Option<String>,
    /// 0 while the member has to join.
    epoch: i32,
    pub(super) subscription: Subscription,
    /// The coordinator's latest assignment.
    pub(super) assigned: Partitions,
    /// The assigned partitions, and those that the member has yet to release.
    pub(super) owned: Partitions,
    /// The last partition that the member has released, and the epoch that it then had.
    released: Option<(Partition, i32)>,
    /// Whether the next heartbeat must have all fields, or the owned partitions.
    sends_all: bool,
    sends_owned: bool,
    /// When the member sent the last successful heartbeat after which it had nothing to release.
    reconciled_at: Option<u64>,
    coordinator: Option<Session>,
}

impl Member {
    pub(super) fn new(
        group: Group,
        id: String,
        instance: Option<String>,
        subscription: Subscription,
    ) -> Member {
        Member {
            group,
            id,
            instance,
            epoch: 0,
            subscription,
            assigned: Partitions::new(),
            owned: Partitions::new(),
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

    pub(super) fn subscribe(&mut self, subscription: Subscription) {
        (self.subscription, self.sends_all) = (subscription, true);
    }

    pub(super) fn disconnect(&mut self) {
        self.coordinator = None;
    }

    /// Sends a heartbeat, and returns whether it succeeded.
    pub(super) async fn heartbeat(&mut self, client: &mut Client) -> bool {
        self.send(client, self.epoch).await
    }

    /// Gives up the partitions that are no longer assigned. The next heartbeat reports that.
    pub(super) fn release(&mut self) {
        if let Some(partition) = self.owned.difference(&self.assigned).next() {
            self.released = Some((partition.clone(), self.epoch));
            (self.owned, self.sends_owned) = (self.assigned.clone(), true);
        }
    }

    /// Leaves the group. A static member may leave its partitions to its successor.
    pub(super) async fn leave(&mut self, client: &mut Client, returns: bool) {
        self.assigned.clear();
        self.release();
        let epoch = if returns && self.instance.is_some() { STATIC_LEAVE_EPOCH } else { LEAVE_EPOCH };
        self.send(client, epoch).await;
    }

    /// Commits for an owned partition.
    pub(super) async fn commit(&mut self, client: &mut Client) {
        if let Some(partition) = client.stream.pick(&Vec::from_iter(&self.owned)) {
            self.send_commit(client, (*partition).clone(), self.epoch).await;
        }
    }

    /// Commits for a released partition, with the epoch from before the release.
    pub(super) async fn commit_stale(&mut self, client: &mut Client) {
        if let Some((partition, epoch)) = self.released.clone() {
            self.send_commit(client, partition, epoch).await;
        }
    }

    async fn session(&mut self, client: &mut Client) -> Option<Session> {
        match self.coordinator.take() {
            Some(session) => Some(session),
            None => coordinators::session(client, self.group.id()).await,
        }
    }

    async fn send(&mut self, client: &mut Client, epoch: i32) -> bool {
        let Some(mut session) = self.session(client).await else { return false };
        // A failed heartbeat leaves the flag set.
        let sends_all = std::mem::replace(&mut self.sends_all, true) && epoch >= 0;
        let heartbeat = Heartbeat {
            member: &self.id,
            instance: self.instance.as_deref(),
            epoch,
            subscription: sends_all.then_some(&self.subscription),
            owned: (sends_all || self.sends_owned && epoch > 0).then_some(&self.owned),
        };
        let began = client.true_now();
        self.report(client, began, Observed::Sending { owned: self.owned.clone() });
        let Some(response) = heartbeat.send(self.group, client, &mut session).await else {
            self.report(client, began, Observed::Lost);
            return false;
        };
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => self.accepted(client, began, response),
            ErrorCode::UnknownMemberId
            | ErrorCode::FencedMemberEpoch
            | ErrorCode::FencedInstanceId
            | ErrorCode::GroupIdNotFound => self.fenced(client, response.error_code),
            ErrorCode::UnreleasedInstanceId => {}
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress => return false,
            _ => {
                let what = format!("a heartbeat of {} got {}", self.id, code(response.error_code));
                client.observed(began, Observation::Unexpected(what));
            }
        }
        self.coordinator = Some(session);
        !self.sends_all
    }

    fn accepted(&mut self, client: &Client, began: u64, Response { epoch, assigned, .. }: Response) {
        if epoch != self.epoch || assigned.as_ref().is_some_and(|assigned| *assigned != self.assigned) {
            client.recorder().remark(format!("{} is in epoch {epoch}, and got {assigned:?}", self.id));
        }
        let instance = self.instance.clone();
        self.report(client, began, Observed::Accepted { instance, epoch, assigned: assigned.clone() });
        (self.epoch, self.sends_all, self.sends_owned) = (epoch, false, assigned.is_some());
        if let Some(assigned) = assigned {
            self.owned.extend(assigned.iter().cloned());
            self.assigned = assigned;
        }
        if self.owned == self.assigned {
            self.reconciled_at = Some(began);
        }
    }

    /// Gives up all partitions, so that the next heartbeat joins again.
    fn fenced(&mut self, client: &Client, error_code: i16) {
        client.recorder().remark(format!("{} got {}", self.id, code(error_code)));
        let is_recent = |at: &u64| client.true_now() < at + MEMBER_SESSION_MS_MIN * MS;
        if let Some(at) = self.reconciled_at.take().filter(is_recent) {
            self.report(client, at, Observed::Fenced);
        }
        (self.epoch, self.released) = (0, None);
        (self.assigned, self.owned) = Default::default();
    }

    async fn send_commit(&mut self, client: &mut Client, partition: Partition, epoch: i32) {
        let Some(mut session) = self.session(client).await else { return };
        session.raise_version::<OffsetCommitRequest>(MEMBER_EPOCHS_FROM);
        // Offsets need not exist. Random ones tell the commits apart.
        let (began, offset) = (client.true_now(), client.stream.below(1 << 40) as i64);
        let committed = (partition.0.as_str(), partition.1, offset);
        let code =
            coordinators::commit_offset(client, &mut session, self.group.id(), (&self.id, epoch), committed);
        let result = match code.await.map(ErrorCode::from_code) {
            Some(ErrorCode::None) => CommitResult::Acknowledged,
            Some(ErrorCode::UnknownMemberId | ErrorCode::StaleMemberEpoch) => CommitResult::Rejected,
            _ => CommitResult::Unknown,
        };
        self.report(client, began, Observed::Commit { epoch, partition, offset, result });
        self.coordinator = (result != CommitResult::Unknown).then_some(session);
    }

    fn report(&self, client: &Client, began: u64, observed: Observed) {
        client.observed(began, Observation::Membership(self.id.clone(), observed));
    }
}
