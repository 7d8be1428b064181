//! Which client is rejected when group metadata reaches its limit.

use crate::{Client, GroupError, GroupRequest, GroupResponse, Groups, Join, Member, Settings, Sync, Token};
use bytes::Bytes;
use model::{Instant, Timestamp, Uuid};

const LIMIT: usize = 16 << 20;

struct Fixture {
    groups: Groups,
    now: Instant,
    requests: u64,
}

impl Fixture {
    fn new() -> Fixture {
        let mut groups = Groups::new(Settings::default());
        groups.loaded(Instant(0), Timestamp(0));
        groups.limit_metadata(LIMIT, 0);
        Fixture { groups, now: Instant(0), requests: 0 }
    }

    fn send(&mut self, request: GroupRequest) -> Option<GroupResponse> {
        self.requests += 1;
        let (token, random_uuid) =
            (Token(self.requests), Uuid::from_random_bits(self.requests, self.requests));
        let effects = self.groups.handle(token, request, self.now, Timestamp(0), random_uuid);
        effects.answers.into_iter().find(|outgoing| outgoing.token == token).map(|outgoing| outgoing.answer)
    }

    fn is_rejected(&mut self, join: Join) -> bool {
        let response = self.send(GroupRequest::Join(join));
        matches!(response, Some(GroupResponse::Joined(Err(rejected))) if rejected.refusal == GroupError::MetadataLimitReached)
    }

    /// Joins new groups until one is rejected. Returns the number of accepted joins.
    fn flood(&mut self, client: &str, bytes: usize, id_first: bool) -> usize {
        let join = |n| Join { id_first, ..join(&format!("{client}-{n}"), client, bytes) };
        (0..).take_while(|n| !self.is_rejected(join(*n))).count()
    }

    fn advance(&mut self, seconds: u64) -> Vec<GroupResponse> {
        let (until, mut responses) = (Instant(self.now.0 + seconds * 1_000_000_000), Vec::new());
        while let Some(next) = self.groups.next_deadline().filter(|next| *next <= until) {
            self.now = self.now.max(next);
            responses
                .extend(self.groups.tick(self.now, Timestamp(0)).answers.into_iter().map(|one| one.answer));
        }
        self.now = until;
        responses
    }

    /// The only member of a new group, before its SyncGroup.
    fn leader(&mut self, group: &str, bytes: usize) -> Member {
        assert!(!self.is_rejected(join(group, "app", bytes)));
        let Some(GroupResponse::Joined(Ok(joined))) = self.advance(3).pop() else {
            panic!("no JoinGroup response")
        };
        Member { group: group.into(), member: joined.member, instance: None, generation: joined.generation }
    }

    fn sync(&mut self, member: &Member, bytes: usize) -> Result<(), GroupError> {
        let assignments = vec![(member.member.clone(), Bytes::from(vec![0; bytes]))];
        let sync = Sync { who: member.clone(), protocol_type: None, protocol: None, assignments };
        let Some(GroupResponse::Synced(synced)) = self.send(GroupRequest::Sync(sync)) else {
            panic!("no SyncGroup response")
        };
        synced.map(drop)
    }
}

fn join(group: &str, client: &str, bytes: usize) -> Join {
    Join {
        group: group.into(),
        member: String::new(),
        instance: None,
        client: Client { id: client.into(), host: "/127.0.0.1".into() },
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 10_000,
        protocol_type: "consumer".into(),
        protocols: vec![("range".into(), Bytes::from(vec![0; bytes]))],
        id_first: false,
        can_skip_assignment: false,
    }
}

#[test]
fn large_members_stop_at_half_the_limit_and_an_ordinary_member_of_the_same_client_joins() {
    let mut fixture = Fixture::new();
    assert_eq!(fixture.flood("app", 900_000, false), 9);
    assert!(fixture.groups.metadata_bytes() <= LIMIT / 2);
    assert!(!fixture.is_rejected(join("g", "app", 200)));
}

#[test]
fn a_client_with_many_small_members_or_pending_ids_is_rejected_before_other_clients() {
    for id_first in [false, true] {
        let mut fixture = Fixture::new();
        fixture.groups.limit_metadata(4 * LIMIT, 3 * LIMIT);
        assert!(fixture.flood("flood", 10, id_first) > 1000);
        let used = fixture.groups.metadata_bytes();
        assert!(used <= LIMIT / 2, "{used}");
        assert!(fixture.is_rejected(join("rejected", "flood", 10)));
        assert_eq!(fixture.groups.metadata_bytes(), used, "a rejected join leaves no group");
        assert!(!fixture.is_rejected(join("g", "app", 200)));
    }
}

#[test]
fn a_large_assignment_is_rejected_like_a_large_member() {
    let mut fixture = Fixture::new();
    let (large, small) = (fixture.leader("large", 10), fixture.leader("small", 10));
    fixture.groups.limit_metadata(LIMIT, LIMIT / 2);
    assert_eq!(fixture.sync(&large, 500_000), Err(GroupError::MetadataLimitReached));
    assert_eq!(fixture.sync(&small, 500), Ok(()));
}

#[test]
fn an_existing_group_rebalances_at_the_limit() {
    let mut fixture = Fixture::new();
    let leader = fixture.leader("g", 100_000);
    assert_eq!(fixture.sync(&leader, 100_000), Ok(()));
    fixture.groups.limit_metadata(LIMIT, LIMIT);
    assert!(!fixture.is_rejected(Join { member: leader.member.clone(), ..join("g", "app", 100_000) }));
    assert_eq!(fixture.sync(&Member { generation: 2, ..leader }, 100_000), Ok(()));
}

#[test]
fn expired_members_and_groups_release_all_their_bytes() {
    let mut fixture = Fixture::new();
    fixture.flood("app", 900_000, false);
    fixture.advance(20);
    assert!(fixture.groups.metadata_bytes() < 100_000);
    fixture.advance(600);
    assert_eq!(fixture.groups.metadata_bytes(), 0);
}

#[test]
fn subscription_of_a_member_that_has_left_counts_until_the_next_generation() {
    let mut fixture = Fixture::new();
    let leader = fixture.leader("g", 900_000);
    // The rebalance waits for this client.
    assert!(!fixture.is_rejected(Join { id_first: true, ..join("g", "app", 10) }));
    fixture
        .send(GroupRequest::Leave(crate::Leave { group: "g".into(), members: vec![(leader.member, None)] }));
    assert!(fixture.groups.metadata_bytes() > 900_000);
    fixture.advance(30);
    assert!(fixture.groups.metadata_bytes() < 10_000);
}
