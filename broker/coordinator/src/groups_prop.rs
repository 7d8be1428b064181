//! Property test of the group protocol under consumer, network and coordinator failures.
//!
//! Consumers crash, restart and leave. Requests are duplicated and delayed. The log commits with a delay. A
//! new coordinator has all committed records and possibly more, but may know of only some that they are
//! committed. After every step:
//!
//! * no request gets two responses, and the log matches the coordinator's persisted state;
//! * a partition has one owner per generation;
//! * a member of an earlier generation cannot commit;
//! * acknowledged offsets, and offsets in immediate OffsetFetch responses, are committed in the log.
//!
//! Once the faults stop, the group is stable within the rebalance timeout, every partition is assigned, and
//! every request gets a response.

use super::*;
use crate::consumer::{Consumer, PARTITIONS, Phase, REBALANCE_TIMEOUT, SESSION_TIMEOUT};
use crate::fixture::{Fixture, commit, member};
use crate::{DeleteOffsets, List, Member};
use model::PartitionIndex;
use model::time::Duration;
use proptest::prelude::*;

/// One step of a test case.
#[derive(Clone, Debug)]
enum Step {
    /// A consumer takes its next protocol step.
    Act(usize),
    /// A consumer crashes without leaving the group.
    Crash(usize),
    /// A consumer starts, unless it is running.
    Start(usize),
    Leave(usize),
    Commit(usize),
    /// An earlier request arrives again.
    Duplicate(u16),
    /// Time advances by this many milliseconds.
    Advance(u64),
    /// This fraction of the uncommitted records is committed, in 255ths.
    Write(u8),
    /// A new coordinator takes over. It keeps the fraction `kept` of the uncommitted records, and knows that
    /// the fraction `known` of the committed ones is committed. Both are in 255ths.
    FailOver {
        kept: u8,
        known: u8,
    },
    /// A client commits without being a member.
    StandaloneCommit {
        group: usize,
        partition: i32,
        keep: Option<i64>,
    },
    Describe(usize),
    Delete(usize),
    DeleteOffsets(usize),
    TopicDeleted,
}

/// The consumers' group, and a group without members.
const GROUPS: [&str; 2] = ["g", "alone"];

/// Number of consumers. The first `STATIC` of them are static members.
const CONSUMERS: usize = 5;
const STATIC: usize = 2;

fn step() -> impl Strategy<Value = Step> {
    let (consumer, group) = (0..CONSUMERS, 0..GROUPS.len());
    prop_oneof![
        40 => consumer.clone().prop_map(Step::Act),
        2 => consumer.clone().prop_map(Step::Crash),
        4 => consumer.clone().prop_map(Step::Start),
        1 => consumer.clone().prop_map(Step::Leave),
        6 => consumer.prop_map(Step::Commit),
        3 => any::<u16>().prop_map(Step::Duplicate),
        10 => (0..4_000u64).prop_map(Step::Advance),
        1 => (0..100_000u64).prop_map(Step::Advance),
        10 => any::<u8>().prop_map(Step::Write),
        1 => any::<(u8, u8)>().prop_map(|(kept, known)| Step::FailOver { kept, known }),
        2 => (group.clone(), 0..3i32, prop::option::of(0..200_000i64))
            .prop_map(|(group, partition, keep)| Step::StandaloneCommit { group, partition, keep }),
        1 => group.clone().prop_map(Step::Describe),
        1 => group.clone().prop_map(Step::Delete),
        1 => group.prop_map(Step::DeleteOffsets),
        1 => Just(Step::TopicDeleted),
    ]
}

/// The consumers and their coordinator.
struct Harness {
    fixture: Fixture,
    cooperative: bool,
    consumers: Vec<Option<Consumer>>,
    /// All requests sent so far.
    requests: Vec<GroupRequest>,
    /// OffsetCommit requests without a response yet, with their offsets.
    commits: Vec<(Token, i64)>,
    /// The last offset sent. Each commit uses the next one.
    next_offset: i64,
}

impl Harness {
    fn new(cooperative: bool) -> Harness {
        let settings = Settings {
            // Short enough for some offsets to expire during the test.
            offsets_retention: Duration::from_secs(90),
            expiry_check_every: Duration::from_secs(20),
            ..Settings::default()
        };
        Harness {
            fixture: Fixture::new(settings),
            cooperative,
            consumers: vec![None; CONSUMERS],
            requests: Vec::new(),
            commits: Vec::new(),
            next_offset: 0,
        }
    }

    fn apply(&mut self, step: &Step) {
        match step {
            Step::Act(at) => self.act(*at),
            Step::Crash(at) => self.consumers[*at] = None,
            Step::Start(at) => {
                let instance = (*at < STATIC).then(|| format!("instance-{at}"));
                let cooperative = self.cooperative;
                self.consumers[*at].get_or_insert_with(|| Consumer::new(instance, cooperative));
            }
            Step::Leave(at) => {
                if let Some(consumer) = self.consumers[*at].take() {
                    let identity = consumer.identity();
                    let members = vec![(identity.member, identity.instance)];
                    self.send(GroupRequest::Leave(Leave { group: identity.group, members }));
                }
            }
            Step::Commit(at) => {
                let Some(consumer) = &self.consumers[*at] else { return };
                let identity = consumer.identity();
                self.commit(identity, i32::from(PARTITIONS) - 1, None);
            }
            Step::Duplicate(which) => {
                if let Some(request) =
                    self.requests.get(usize::from(*which) % self.requests.len().max(1)).cloned()
                {
                    self.send(request);
                }
            }
            Step::Advance(ms) => self.fixture.advance(Duration::from_millis(*ms)),
            Step::Write(fraction) => self.fixture.commit(self.up_to(*fraction)),
            Step::FailOver { kept, known } => {
                let known = self.fixture.committed * usize::from(*known) / 255;
                self.fixture.take_over(self.up_to(*kept), known);
            }
            Step::StandaloneCommit { group, partition, keep } => {
                self.commit(member(GROUPS[*group], "", -1), *partition, *keep);
            }
            Step::Describe(group) => {
                self.send(GroupRequest::Describe(GROUPS[*group].into()));
                self.send(GroupRequest::List(List { states: vec!["stable".into()], types: vec![] }));
            }
            Step::Delete(group) => {
                self.send(GroupRequest::Delete(GROUPS[*group].into()));
            }
            Step::DeleteOffsets(group) => {
                let partitions = vec![("t".into(), PartitionIndex(0)), ("t".into(), PartitionIndex(1))];
                self.send(GroupRequest::DeleteOffsets(DeleteOffsets {
                    group: GROUPS[*group].into(),
                    partitions,
                }));
            }
            Step::TopicDeleted => {
                self.send(GroupRequest::TopicsDeleted(self.fixture.groups.topics()));
                assert_eq!(
                    self.fixture.groups.topics(),
                    Topics::new(),
                    "no offsets of deleted topics remain"
                );
            }
        }
    }

    /// The log position that includes this fraction of the uncommitted records, in 255ths.
    fn up_to(&self, fraction: u8) -> usize {
        let open = self.fixture.log.len() - self.fixture.committed;
        self.fixture.committed + open * usize::from(fraction) / 255
    }

    fn send(&mut self, request: GroupRequest) -> Token {
        self.requests.push(request.clone());
        self.fixture.send(request)
    }

    fn commit(&mut self, identity: Member, partition: i32, retention_ms: Option<i64>) {
        self.next_offset += 1;
        let before = self.fixture.log.len();
        let stale =
            identity.group == "g" && (0..self.fixture.latest_generation).contains(&identity.generation);
        let commit = Commit { retention_ms, ..commit(identity, partition, self.next_offset) };
        let token = self.send(GroupRequest::Commit(commit));
        assert!(
            !stale || self.fixture.log.len() == before,
            "a member of an earlier generation cannot commit"
        );
        self.commits.push((token, self.next_offset));
    }

    fn act(&mut self, at: usize) {
        let Some(consumer) = &mut self.consumers[at] else { return };
        if !consumer.step(&mut self.fixture, &mut self.requests) {
            return;
        }
        let assigned: Vec<u8> = consumer.owned.iter().copied().collect();
        let has_it = |record: &GroupRecord| {
            let GroupRecord::Group(_, Some(value)) = record else { return false };
            let mut members = value.members.iter();
            let member = members.find(|member| member.member_id == consumer.identity().member);
            value.generation == consumer.generation
                && member.is_some_and(|member| member.assignment == assigned)
        };
        assert!(
            self.fixture.log[..self.fixture.committed].iter().any(has_it),
            "an assignment is sent only after it is committed"
        );
    }

    /// Checks the invariants that hold after every step.
    fn check(&mut self) {
        self.fixture.check_log();
        self.fixture.check_unstable_fetch(&GROUPS);
        self.fixture.groups.audit();
        self.check_owners();
        for (token, offset) in std::mem::take(&mut self.commits) {
            match self.fixture.take_response(token) {
                Some(GroupResponse::Committed(results)) if results == [Ok(())] => {
                    let has_it = |record: &GroupRecord| matches!(record, GroupRecord::Offset(_, Some(value)) if value.offset == offset);
                    let committed = &self.fixture.log[..self.fixture.committed];
                    assert!(committed.iter().any(has_it), "an acknowledged offset is committed");
                }
                None if self.fixture.is_pending(token) => self.commits.push((token, offset)),
                _ => {}
            }
        }
    }

    /// Checks that a partition has one owner per generation. A returning static member counts as the same
    /// owner.
    fn check_owners(&self) {
        let mut owners: BTreeMap<(i32, u8), &String> = BTreeMap::new();
        for record in &self.fixture.log {
            let GroupRecord::Group(_, value) = record else { continue };
            // A recreated group restarts its generation numbers.
            let Some(value) = value else {
                owners.clear();
                continue;
            };
            for member in &value.members {
                let name = member.group_instance_id.as_ref().unwrap_or(&member.member_id);
                for partition in &member.assignment {
                    let owner = owners.entry((value.generation, *partition)).or_insert(name);
                    assert_eq!(
                        *owner, name,
                        "partition {partition} has one owner in generation {}",
                        value.generation
                    );
                }
            }
        }
    }

    /// Runs all consumers without faults until the group must be stable.
    fn settle(&mut self) {
        let until = self.fixture.now + SESSION_TIMEOUT + REBALANCE_TIMEOUT;
        while self.fixture.now < until {
            for at in (0..CONSUMERS).cycle().take(3 * CONSUMERS) {
                self.act(at);
                self.fixture.commit(self.fixture.log.len());
            }
            self.fixture.advance(Duration::from_secs(1));
        }
        let running = self.consumers.iter().flatten().filter(|consumer| consumer.phase != Phase::Fenced);
        let running: Vec<&Consumer> = running.collect();
        let Some(first) = running.first() else { return };
        for consumer in &running {
            assert_eq!(consumer.phase, Phase::Consuming, "{consumer:?}");
            assert_eq!(consumer.generation, first.generation, "all consumers are in the same generation");
        }
        let mut read: Vec<u8> = running.iter().flat_map(|consumer| consumer.owned.iter().copied()).collect();
        read.sort_unstable();
        assert_eq!(read, (0..PARTITIONS).collect::<Vec<u8>>(), "every partition is assigned exactly once");
    }
}

proptest! {
    #[test]
    fn group_invariants_hold_under_faults(
        steps in prop::collection::vec(step(), 1..150),
        cooperative: bool,
        settled: bool,
    ) {
        let mut harness = Harness::new(cooperative);
        for at in 0..3 {
            harness.apply(&Step::Start(at));
        }
        if settled {
            harness.settle();
        }
        for step in &steps {
            harness.apply(step);
            harness.check();
        }
        harness.settle();
        harness.check();
        // With no further requests, every delayed request gets its response once all timeouts have expired.
        harness.fixture.advance(Duration::from_secs(600));
        harness.check();
        prop_assert_eq!(&harness.fixture.waiting, &BTreeSet::new());
    }
}
