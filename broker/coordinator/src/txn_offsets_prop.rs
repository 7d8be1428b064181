//! Compares the coordinator with a model that reads offsets directly from the log, while plain commits,
//! transactions, deletions, compaction and failovers interleave.

use super::*;
use crate::fixture::{TOPIC, commit, member};
use crate::{
    DeleteOffsets, FetchOffsets, GroupRequest, GroupResponse, OutgoingResponse, Settings, Token, When,
};
use model::{Instant, PartitionIndex, Uuid};
use proptest::prelude::*;

const GROUPS: [&str; 2] = ["g", "h"];
const PARTITIONS: i32 = 2;
const PRODUCERS: i64 = 3;
const WALL: Timestamp = Timestamp(1_700_000_000_000);

#[derive(Clone, Debug)]
enum Step {
    Commit(&'static str, i32),
    TxnCommit(ProducerId, &'static str, i32),
    Marker(ProducerId, bool),
    DeleteOffset(&'static str, i32),
    DeleteGroup(&'static str),
    DeleteTopic,
    /// Commits this many more records of the log.
    Replicate(usize),
    /// Fails over to a coordinator that has this many of the uncommitted records.
    FailOver(usize),
    /// Compacts the log, and fails over.
    Compact,
}

fn step() -> impl Strategy<Value = Step> {
    let group = || prop::sample::select(&GROUPS[..]);
    let producer = || (0..PRODUCERS).prop_map(ProducerId);
    prop_oneof![
        3 => (group(), 0..PARTITIONS).prop_map(|(group, partition)| Step::Commit(group, partition)),
        8 => (producer(), group(), 0..PARTITIONS).prop_map(|(id, group, at)| Step::TxnCommit(id, group, at)),
        6 => (producer(), prop::bool::weighted(0.7)).prop_map(|(id, commits)| Step::Marker(id, commits)),
        1 => (group(), 0..PARTITIONS).prop_map(|(group, partition)| Step::DeleteOffset(group, partition)),
        1 => group().prop_map(Step::DeleteGroup),
        1 => Just(Step::DeleteTopic),
        5 => (0..8usize).prop_map(Step::Replicate),
        1 => (0..8usize).prop_map(Step::FailOver),
        1 => Just(Step::Compact),
    ]
}

/// One record of the log.
#[derive(Clone, Debug)]
enum Entry {
    /// An offset or a tombstone, with its producer if it is in a transaction.
    Offset(Option<ProducerId>, OffsetCommitKey, Option<OffsetCommitValue>),
    Marker(ProducerId, bool),
}

/// Whether the record at `at` takes effect, or `None` if its transaction is open.
fn outcome(log: &[Entry], at: usize) -> Option<bool> {
    let Entry::Offset(Some(producer), ..) = &log[at] else { return Some(true) };
    log[at..].iter().find_map(|entry| match entry {
        Entry::Marker(ended, commits) if ended == producer => Some(*commits),
        _ => None,
    })
}

/// The model: a partition's last offset that has taken effect, and whether an open transaction has written
/// one since the last tombstone.
fn model(log: &[Entry], group: &str, partition: i32) -> (Option<i64>, bool) {
    let (mut offset, mut pending) = (None, false);
    for (at, entry) in log.iter().enumerate() {
        let Entry::Offset(_, key, value) = entry else { continue };
        if (key.group.as_str(), key.partition) != (group, partition) {
            continue;
        }
        match (outcome(log, at), value) {
            (_, None) => (offset, pending) = (None, false),
            (Some(true), Some(value)) => offset = Some(value.offset),
            (Some(false), _) => {}
            (None, _) => pending = true,
        }
    }
    (offset, pending)
}

struct Harness {
    groups: Groups,
    log: Vec<Entry>,
    /// The number of committed records.
    committed: usize,
    /// The length of the log when this coordinator loaded it.
    inherited: usize,
    /// Each commit has another offset.
    next_offset: i64,
}

impl Harness {
    fn new() -> Harness {
        let groups = Groups::new(Settings::default());
        let mut harness = Harness { groups, log: Vec::new(), committed: 0, inherited: 0, next_offset: 0 };
        harness.load();
        harness
    }

    fn load(&mut self) {
        self.groups = Groups::new(Settings::default());
        for (at, entry) in self.log.iter().cloned().enumerate() {
            let committed = at < self.committed;
            match entry {
                Entry::Offset(Some(producer), key, value) => {
                    self.groups.replay_pending(producer, key, value.unwrap(), committed)
                }
                Entry::Offset(None, key, value) if committed => {
                    self.groups.replay(&GroupRecord::Offset(key, value))
                }
                Entry::Offset(None, key, value) => {
                    self.groups.replay_uncommitted(&GroupRecord::Offset(key, value))
                }
                Entry::Marker(producer, commits) => self.groups.replay_marker(producer, commits, committed),
            }
        }
        self.inherited = self.log.len();
        assert_eq!(self.groups.loaded(Instant(0), WALL).records, []);
    }

    fn request(&mut self, request: GroupRequest) -> OutgoingResponse {
        let mut effects = self.groups.handle(Token(0), request, Instant(0), WALL, Uuid::ZERO);
        for record in effects.records {
            let GroupRecord::Offset(key, value) = record else { panic!("{record:?}") };
            self.log.push(Entry::Offset(None, key, value));
        }
        effects.answers.pop().expect("a response")
    }

    fn next_commit(&mut self, group: &str, partition: i32) -> Commit {
        self.next_offset += 1;
        commit(member(group, "", -1), partition, self.next_offset)
    }

    /// Sends a deletion, which must leave these groups and partitions without offsets of either kind.
    fn delete(&mut self, request: GroupRequest, groups: &[&str], partitions: std::ops::Range<i32>) {
        self.request(request);
        for (group, partition) in
            groups.iter().flat_map(|group| partitions.clone().map(move |at| (group, at)))
        {
            assert_eq!(model(&self.log, group, partition), (None, false));
        }
    }

    fn apply(&mut self, step: &Step) {
        match *step {
            Step::Commit(group, partition) => {
                let commit = self.next_commit(group, partition);
                self.request(GroupRequest::Commit(commit));
            }
            Step::TxnCommit(producer, group, partition) => {
                let commit = self.next_commit(group, partition);
                let mut decision = self.groups.decide_txn_commit(producer, &commit, WALL);
                let Some(GroupRecord::Offset(key, Some(value))) = decision.records.pop() else { panic!() };
                self.log.push(Entry::Offset(Some(producer), key.clone(), Some(value.clone())));
                self.groups.replay_pending(producer, key, value, false);
            }
            Step::Marker(producer, commits) => {
                self.log.push(Entry::Marker(producer, commits));
                self.groups.replay_marker(producer, commits, false);
            }
            Step::DeleteOffset(group, partition) => {
                let partitions = vec![("t".to_owned(), PartitionIndex(partition))];
                let request = GroupRequest::DeleteOffsets(DeleteOffsets { group: group.into(), partitions });
                self.delete(request, &[group], partition..partition + 1);
            }
            Step::DeleteGroup(group) => {
                self.delete(GroupRequest::Delete(group.into()), &[group], 0..PARTITIONS)
            }
            Step::DeleteTopic => self.delete(
                GroupRequest::TopicsDeleted([("t".to_owned(), TOPIC)].into()),
                &GROUPS,
                0..PARTITIONS,
            ),
            Step::Replicate(records) => {
                let records = records.min(self.log.len() - self.committed);
                self.groups.committed(records);
                self.committed += records;
            }
            Step::FailOver(kept) => {
                self.log.truncate(self.committed + kept);
                self.load();
            }
            Step::Compact => {
                let before = self.fetch_all();
                self.compact();
                self.load();
                assert_eq!(self.fetch_all(), before, "compaction changes no offset");
            }
        }
    }

    /// Removes the aborted and the replaced records below the last stable offset, as the log cleaner does.
    fn compact(&mut self) {
        let committed = &self.log[..self.committed];
        let stable = (0..committed.len()).take_while(|at| outcome(committed, *at).is_some()).count();
        let effective_key = |at: usize| match &committed[at] {
            Entry::Offset(_, key, _) if outcome(committed, at) == Some(true) => Some(key),
            _ => None,
        };
        let is_kept = |at: usize| {
            at >= stable
                || matches!(committed[at], Entry::Marker(..))
                || effective_key(at)
                    .is_some_and(|key| (at + 1..stable).all(|later| effective_key(later) != Some(key)))
        };
        let kept: Vec<Entry> =
            (0..self.log.len()).filter(|at| is_kept(*at)).map(|at| self.log[at].clone()).collect();
        self.committed -= self.log.len() - kept.len();
        self.log = kept;
    }

    /// The time of the response, the offset, and whether it is unstable.
    fn fetch(&mut self, group: &str, partition: i32, stable: bool) -> (When, (Option<i64>, bool)) {
        let topics = Some(vec![("t".to_owned(), TOPIC, vec![PartitionIndex(partition)])]);
        let fetch = FetchOffsets { group: group.into(), member: None, topics, stable };
        let response = self.request(GroupRequest::Fetch(fetch));
        let GroupResponse::Offsets(Ok(offsets)) = &response.answer else { panic!("{:?}", response.answer) };
        let unstable = stable && !self.groups.unstable(group, offsets).is_empty();
        (response.when, (offsets[0].1[0].1.as_ref().map(|found| found.offset.0), unstable))
    }

    fn fetch_all(&mut self) -> Vec<(When, (Option<i64>, bool))> {
        keys().map(|(group, partition)| self.fetch(group, partition, true)).collect()
    }

    fn check(&mut self) {
        for (group, partition) in keys() {
            let latest = model(&self.log, group, partition);
            assert_eq!(self.fetch(group, partition, true), (When::Committed, latest));
            let (when, (offset, _)) = self.fetch(group, partition, false);
            if when == When::Committed {
                assert!(self.committed < self.inherited, "only inherited records make a fetch wait");
                assert_eq!(offset, latest.0);
                continue;
            }
            // The previous coordinator may have returned the offset that results from the inherited records.
            for end in [self.committed, self.committed.max(self.inherited)] {
                assert_eq!(offset, model(&self.log[..end], group, partition).0);
            }
        }
        self.groups.audit();
    }
}

fn keys() -> impl Iterator<Item = (&'static str, i32)> {
    GROUPS.into_iter().flat_map(|group| (0..PARTITIONS).map(move |partition| (group, partition)))
}

proptest! {
    #[test]
    fn offsets_are_those_of_the_log(steps in prop::collection::vec(step(), 1..60)) {
        let mut harness = Harness::new();
        for step in &steps {
            harness.apply(step);
            harness.check();
        }
        for producer in 0..PRODUCERS {
            harness.apply(&Step::Marker(ProducerId(producer), true));
            harness.check();
        }
        prop_assert_eq!((harness.groups.memory.pending, harness.groups.transactions.len()), (0, 0));
    }
}
