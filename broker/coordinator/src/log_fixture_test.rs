//! Test fixture: a coordinator with the group `g`, a cluster with the topic `t`, a clock and a log.
//!
//! Every record is committed at once. After each step, the fixture checks that the log restores the group.

use crate::cluster_fixture::TestCluster;
use crate::{
    ClusterView, Commit, CommitOffset, Effects, GroupError, GroupRequest, GroupResponse, Groups, Settings,
    Token,
};
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionIndex, PartitionKey, Timestamp, Uuid};
use records::group::GroupRecord;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) struct Fixture {
    pub(crate) groups: Groups,
    pub(crate) cluster: TestCluster,
    pub(crate) log: Vec<GroupRecord>,
    pub(crate) responses: BTreeMap<Token, GroupResponse>,
    /// Prints the state that the log must restore.
    state: fn(&Groups, &TestCluster) -> String,
    now: Instant,
    requests: u64,
}

impl Fixture {
    /// The topic `t` has 4 partitions, and there is no assignment interval.
    pub(crate) fn with_state(state: fn(&Groups, &TestCluster) -> String) -> Fixture {
        let mut cluster = TestCluster::default();
        cluster.set_topic("t", 4);
        cluster.set_config("g", "consumer.assignment.interval.ms", "0");
        cluster.set_config("g", "streams.assignment.interval.ms", "0");
        cluster.set_config("g", "streams.initial.rebalance.delay.ms", "0");
        let groups = Groups::new(Settings::default());
        let mut fixture = Fixture {
            groups,
            cluster,
            log: Vec::new(),
            responses: BTreeMap::new(),
            state,
            now: Instant(0),
            requests: 0,
        };
        fixture.fail_over();
        fixture
    }

    pub(crate) fn send(&mut self, request: GroupRequest) -> Token {
        self.requests += 1;
        let (token, uuid) = (Token(self.requests), Uuid::from_random_bits(self.requests, self.requests));
        self.groups.set_cluster(Arc::new(self.cluster.clone()));
        let effects = self.groups.handle(token, request, self.now, self.wall(), uuid);
        self.apply(effects);
        token
    }

    pub(crate) fn call(&mut self, request: GroupRequest) -> GroupResponse {
        let token = self.send(request);
        self.responses.remove(&token).expect("an immediate response")
    }

    pub(crate) fn key(&self, index: i32) -> PartitionKey {
        PartitionKey { topic: self.cluster.topic("t").unwrap().id, index: PartitionIndex(index) }
    }

    /// A commit for one partition of `t`.
    pub(crate) fn commit(&self, member: &str, generation: i32, index: i32) -> Commit {
        let PartitionKey { topic: topic_id, index: partition } = self.key(index);
        let (offset, epoch) = (Offset(7), LeaderEpoch::UNKNOWN);
        let offsets = vec![CommitOffset {
            topic: "t".into(),
            topic_id,
            partition,
            offset,
            epoch,
            metadata: String::new(),
        }];
        Commit {
            group: "g".into(),
            member: member.into(),
            instance: None,
            generation,
            retention_ms: None,
            offsets,
        }
    }

    pub(crate) fn committed(&mut self, request: GroupRequest) -> Result<(), GroupError> {
        let GroupResponse::Committed(results) = self.call(request) else { panic!() };
        results[0]
    }

    pub(crate) fn advance(&mut self, time: Duration) {
        let until = self.now + time;
        while let Some(next) = self.groups.next_deadline().filter(|next| *next <= until) {
            self.now = self.now.max(next);
            let effects = self.groups.tick(self.now, self.wall());
            self.apply(effects);
        }
        self.now = until;
    }

    /// Commits an offset, and calls `visit` shortly before it expires. The retention period must then start
    /// again, also for a new coordinator.
    pub(crate) fn check_retention_after(&mut self, visit: impl FnOnce(&mut Fixture)) {
        let Settings { offsets_retention, expiry_check_every, .. } = Settings::default();
        assert_eq!(self.committed(GroupRequest::Commit(self.commit("", -1, 0))), Ok(()));
        self.advance(offsets_retention - expiry_check_every);
        visit(self);
        self.advance(2 * expiry_check_every);
        self.compact();
        self.fail_over();
        self.advance(offsets_retention - 3 * expiry_check_every);
        assert!(self.groups.by_id.get("g").is_some_and(|group| group.persisted.has_offsets()));
        self.advance(3 * expiry_check_every);
        assert!(self.groups.by_id.is_empty());
    }

    pub(crate) fn fail_over(&mut self) {
        self.groups = self.replayed();
        let effects = self.groups.loaded(self.now, self.wall());
        self.apply(effects);
    }

    /// Keeps the last record of each key, unless it is a tombstone.
    pub(crate) fn compact(&mut self) {
        let mut seen = BTreeSet::new();
        self.log.reverse();
        self.log.retain(|record| {
            let (key, value) = record.encode().unwrap();
            seen.insert(key) && value.is_some()
        });
        self.log.reverse();
    }

    fn replayed(&self) -> Groups {
        let mut groups = Groups::new(Settings::default());
        groups.set_cluster(Arc::new(self.cluster.clone()));
        self.log.iter().for_each(|record| groups.replay(record));
        assert_eq!(groups.unreadable_records(), 0);
        groups
    }

    fn apply(&mut self, effects: Effects) {
        let count = effects.records.len();
        self.log.extend(effects.records);
        self.groups.committed(count);
        self.responses.extend(effects.answers.into_iter().map(|it| (it.token, it.answer)));
        if count > 0 {
            assert_eq!(
                (self.state)(&self.replayed(), &self.cluster),
                (self.state)(&self.groups, &self.cluster),
                "the log restores the group"
            );
        }
    }

    fn wall(&self) -> Timestamp {
        Timestamp((self.now - Instant(0)).as_millis() as i64)
    }
}
