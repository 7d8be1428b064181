//! Tests of share groups through the coordinator's interface: membership, assignments and reloads.

use super::*;
use crate::cluster_fixture::TestCluster;
use crate::{GroupError, GroupRequest, GroupResponse, Groups, Settings, Token};
use model::time::Duration;
use model::{Instant, PartitionIndex, PartitionKey, Timestamp, Uuid};
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use records::group::GroupRecord;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

struct Fixture {
    groups: Groups,
    cluster: TestCluster,
    log: Vec<GroupRecord>,
    now: Instant,
    /// The epoch that each member has received.
    epochs: BTreeMap<u8, i32>,
    /// The partitions whose initialization has succeeded.
    has_state: BTreeSet<PartitionKey>,
}

impl Fixture {
    fn new() -> Fixture {
        let (groups, mut cluster) = (Groups::new(Settings::default()), TestCluster::default());
        cluster.set_topic("a", 2);
        let (log, epochs, has_state) = Default::default();
        let mut fixture = Fixture { groups, cluster, log, now: Instant(0), epochs, has_state };
        fixture.reload(false);
        fixture
    }

    fn reload(&mut self, compact: bool) {
        if compact {
            let mut seen = BTreeSet::new();
            self.log.reverse();
            self.log.retain(|record| seen.insert(record.encode().unwrap().0));
            self.log.reverse();
        }
        self.groups = Groups::new(Settings::default());
        self.log.iter().for_each(|record| self.groups.replay(record));
        self.groups.set_cluster(Arc::new(self.cluster.clone()));
        assert!(self.groups.loaded(self.now, Timestamp(0)).records.is_empty());
    }

    fn send(&mut self, request: GroupRequest) -> GroupResponse {
        self.groups.set_cluster(Arc::new(self.cluster.clone()));
        let mut effects = self.groups.handle(Token(0), request, self.now, Timestamp(0), Uuid::ZERO);
        self.groups.committed(effects.records.len());
        self.log.extend(effects.records);
        effects.answers.pop().unwrap().answer
    }

    fn share(&mut self, request: ShareRequest) -> ShareResponse {
        let GroupResponse::Share(response) = self.send(GroupRequest::Share("g".into(), request)) else {
            panic!()
        };
        response
    }

    fn heartbeat(
        &mut self,
        id: u8,
        epoch: i32,
        topics: Option<&[&str]>,
    ) -> Result<ShareMembership, GroupError> {
        let topics = topics.map(|names| names.iter().map(|name| name.to_string()).collect());
        let request = ShareHeartbeat { member: id.to_string(), epoch, topics, ..ShareHeartbeat::default() };
        match self.share(ShareRequest::Heartbeat(request)) {
            ShareResponse::Membership(membership) => {
                for (topic, indexes) in membership.assignment.iter().flatten() {
                    let key = |index: &i32| PartitionKey { topic: *topic, index: PartitionIndex(*index) };
                    assert!(indexes.iter().all(|index| self.has_state.contains(&key(index))));
                }
                let work = membership.work.iter().flat_map(|work| &work.partitions);
                let assigned: Vec<_> =
                    self.describe().members.into_iter().flat_map(|it| it.assignment).collect();
                for key in work {
                    let is_in_use =
                        assigned.iter().any(|it| it.0 == key.topic && it.1.contains(&key.index.0));
                    assert!(!is_in_use, "the state of {key} is erased while it is assigned");
                }
                self.epochs.insert(id, membership.epoch);
                self.epochs.retain(|_, epoch| *epoch > 0);
                Ok(membership)
            }
            ShareResponse::Rejected(rejection) => Err(rejection.error),
            other => panic!("{other:?}"),
        }
    }

    fn perform(&mut self, work: StateWork) -> ShareResponse {
        self.has_state.extend(&work.partitions);
        self.share(ShareRequest::Done { work, failed: BTreeSet::new() })
    }

    fn describe(&mut self) -> ShareDescription {
        let ShareResponse::Described(description) = self.share(ShareRequest::Describe) else { panic!() };
        description
    }

    fn wait(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.now = self.now + Duration::from_secs(1);
            let records = self.groups.tick(self.now, Timestamp(0)).records;
            self.groups.committed(records.len());
            self.log.extend(records);
        }
    }
}

proptest! {
    #[test]
    fn the_assignor_is_balanced_and_keeps_its_result(
        count in 1..12i32,
        previous in vec(btree_set(0..14i32, 0..5), 1..30),
        rotation in 0..20usize,
    ) {
        let partitions: Vec<i32> = (0..count).collect();
        let assign = |from: &[BTreeSet<i32>]| assignor::assign(&partitions, &Vec::from_iter(from.iter().map(Some)), rotation);
        let assigned = assign(&previous);
        let of_members: BTreeSet<usize> = assigned.iter().map(BTreeSet::len).collect();
        let (min, max) = (*of_members.first().unwrap(), *of_members.last().unwrap());
        prop_assert!(min >= 1 && max - min <= 1, "{assigned:?}");
        for at in &partitions {
            let members = assigned.iter().filter(|it| it.contains(at)).count();
            prop_assert_eq!(members, previous.len().div_ceil(partitions.len()), "{:?}", assigned);
        }
        prop_assert_eq!(assign(&assigned), assigned);
    }
}

#[test]
fn only_the_latest_attempt_initializes_a_partition() {
    let mut it = Fixture::new();
    let first = it.heartbeat(1, 0, Some(&["a"])).unwrap().work.unwrap();
    assert_eq!(it.heartbeat(2, 0, Some(&["a"])).unwrap().work, None);
    it.wait(11);
    let second = it.heartbeat(1, it.epochs[&1], None).unwrap().work.unwrap();
    assert_eq!(it.perform(first), ShareResponse::Done(false));
    assert!(it.describe().initialized.is_empty());
    assert_eq!(it.perform(second), ShareResponse::Done(true));
    assert_eq!(it.describe().initialized.len(), 1);
}

#[test]
fn state_is_not_created_again_while_its_deletion_may_be_in_progress() {
    let mut it = Fixture::new();
    let work = it.heartbeat(1, 0, Some(&["a"])).unwrap().work.unwrap();
    it.perform(work.clone());
    it.heartbeat(1, -1, None).unwrap();
    assert!(matches!(it.share(ShareRequest::DeleteState(None)), ShareResponse::Work(_)));
    // The previous coordinator may still be sending the deletion.
    it.reload(false);
    for request in [ShareRequest::Reset(work.partitions.clone()), ShareRequest::DeleteState(None)] {
        assert!(
            matches!(it.share(request), ShareResponse::Rejected(it) if it.error == GroupError::DeletionInProgress)
        );
    }
    assert_eq!(it.heartbeat(1, 0, Some(&["a"])).unwrap().work, None);
    it.wait(11);
    assert_eq!(it.heartbeat(1, it.epochs[&1], None).unwrap().work.unwrap().partitions, work.partitions);
}

#[test]
fn members_are_fenced_limited_and_expired() {
    let mut it = Fixture::new();
    it.cluster.set_config("", "group.share.max.size", "1");
    assert_eq!(it.heartbeat(1, 3, None), Err(GroupError::GroupIdNotFound));
    assert_eq!(it.heartbeat(1, 0, None), Err(GroupError::InvalidRequest));
    let epoch = it.heartbeat(1, 0, Some(&["a"])).unwrap().epoch;
    assert_eq!(it.heartbeat(1, epoch + 1, None), Err(GroupError::FencedMemberEpoch));
    assert_eq!(it.heartbeat(2, 0, Some(&["a"])), Err(GroupError::GroupMaxSizeReached));
    it.wait(46);
    assert_eq!(it.heartbeat(1, epoch, None), Err(GroupError::UnknownMemberId));
}

#[test]
fn only_an_empty_group_is_reset_or_deleted() {
    let mut it = Fixture::new();
    let work = it.heartbeat(1, 0, Some(&["a"])).unwrap().work.unwrap();
    it.perform(work.clone());
    for request in [ShareRequest::Reset(work.partitions.clone()), ShareRequest::DeleteState(None)] {
        assert!(
            matches!(it.share(request), ShareResponse::Rejected(it) if it.error == GroupError::NonEmptyGroup)
        );
    }
    it.heartbeat(1, -1, None).unwrap();
    let ShareResponse::Work(reset) = it.share(ShareRequest::Reset(work.partitions.clone())) else { panic!() };
    assert!(reset.epoch > work.epoch && reset.partitions == work.partitions);
    let ShareResponse::Work(delete) = it.share(ShareRequest::DeleteState(None)) else { panic!() };
    assert!(delete.deletes && delete.partitions == work.partitions);
    assert_eq!(it.send(GroupRequest::Delete("g".into())), GroupResponse::Deleted(Ok(())));
    it.reload(true);
    assert!(matches!(it.share(ShareRequest::Describe), ShareResponse::Rejected(_)));
}

#[test]
fn state_at_the_share_coordinator_counts_towards_the_metadata_limit() {
    let mut fixture = Fixture::new();
    fixture.groups.limit_metadata(100_000, 0);
    let epoch = fixture.heartbeat(0, 0, Some(&["b"])).unwrap().epoch;
    fixture.cluster.set_topic("b", 1_000);
    assert!(fixture.heartbeat(0, epoch, None).unwrap().work.is_none());
    assert_eq!(fixture.heartbeat(1, 0, Some(&["b"])).err(), Some(GroupError::MetadataLimitReached));
}
