//! Property test: a cleanly elected leader has all committed records under any sequence of broker failures
//! and reassignments, and a reassignment completes once all brokers are up.
//!
//! The model has one partition, and each replica is a record count. The leader commits what the whole ISR
//! has, provided that the ISR is large enough. Brokers fail with or without data loss. A leader that is not
//! marked as recovering must have all committed records. A removed replica loses its records, and its removal
//! must leave `min.insync.replicas` complete copies, or as many as there were before.

use super::{Election, ElectionRules, LogComparison, Target, change};
use crate::fixture::cluster_id;
use crate::image::ClusterImage;
use crate::image::topic::{LeaderRecovery, Partition};
use crate::partitions::reassignment::Assignment;
use model::{BrokerId, DirectoryId, PartitionIndex, PartitionKey, TopicId, Uuid};
use proptest::prelude::*;
use records::metadata::{MetadataRecord, PartitionRecord, TopicRecord};
use std::collections::BTreeSet;
use std::sync::Arc;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The leader appends a record, and the ISR members in the mask replicate it.
    Produce(u8),
    /// All ISR members catch up.
    Replicate,
    /// The leader removes a replica from the ISR. `Expand` adds one that has caught up.
    Shrink(i32),
    Expand(i32),
    /// A broker is fenced without losing records.
    Fence(i32),
    /// A broker restarts after losing this number of records.
    Lost(i32, i64),
    Unfence(i32),
    ElectPreferred,
    /// Reassigns the partition to the brokers in the mask, with the given broker first.
    Reassign(u8, i32),
    Cancel,
    /// Sets `min.insync.replicas`.
    SetMinIsr(usize),
}

/// All brokers. The partition starts on the first four.
const BROKERS: std::ops::Range<i32> = 0..6;
const REPLICAS: std::ops::Range<i32> = 0..4;

struct Model {
    image: ClusterImage,
    key: PartitionKey,
    rules: ElectionRules,
    available: BTreeSet<BrokerId>,
    ends: [i64; 6],
    committed: i64,
    /// The replicas that the partition must have at the end.
    target_replicas: BTreeSet<BrokerId>,
}

impl Model {
    fn new(rules: ElectionRules) -> Model {
        let key = PartitionKey { topic: TopicId(Uuid::from_random_bits(1, 1)), index: PartitionIndex(0) };
        let mut model = Model {
            image: ClusterImage::new(cluster_id()),
            key,
            rules,
            available: BROKERS.map(BrokerId).collect(),
            ends: [0; 6],
            committed: 0,
            target_replicas: REPLICAS.map(BrokerId).collect(),
        };
        model.replay(TopicRecord { name: "t".to_owned(), topic_id: key.topic.0 }.into());
        let record = PartitionRecord {
            partition_id: 0,
            topic_id: key.topic.0,
            replicas: REPLICAS.collect(),
            isr: REPLICAS.collect(),
            leader: 0,
            leader_epoch: 0,
            partition_epoch: 0,
            ..Default::default()
        };
        model.replay(record.into());
        model
    }

    fn replay(&mut self, record: MetadataRecord) {
        let end = self.image.end();
        self.image.replay(end, &record).unwrap();
    }

    fn partition(&self) -> Arc<Partition> {
        self.image.partition(self.key).unwrap().clone()
    }

    fn end(&self, id: BrokerId) -> i64 {
        self.ends[id.0 as usize]
    }

    fn change(&mut self, target: Target) {
        let before = self.partition();
        let lost = target.lost;
        let may_lead = |id: BrokerId| self.available.contains(&id);
        if let Some(record) = change(self.key, &before, target, self.rules, &may_lead) {
            self.replay(record.into());
        }
        let after = self.partition();
        after.assert_invariants();
        self.check_copies(&before, &after);
        assert!(after.leader.is_none_or(|leader| self.available.contains(&leader)));
        assert!(
            after.isr.len() < self.rules.min_isr.min(after.replication_factor()) || after.elr.is_empty(),
            "the ELR is empty at or above the minimum ISR"
        );
        if after.leader.is_none() {
            assert!(
                !after.isr.iter().chain(&after.elr).any(|id| self.available.contains(id)),
                "an eligible replica was not elected"
            );
        }
        let Some(leader) = after.leader.filter(|_| after.leader_epoch != before.leader_epoch) else { return };
        if after.recovery == LeaderRecovery::Recovered {
            assert!(self.end(leader) >= self.committed, "leader {leader} lacks committed records: {after:?}");
        } else {
            let known = before.isr.iter().chain(&before.elr).filter(|id| Some(**id) != lost);
            assert_eq!(known.count(), 0, "unclean election despite a complete replica: {before:?}");
            // The election was marked as unclean, so the model accepts the loss.
            self.committed = self.committed.min(self.end(leader));
            let mut target = Target::of_partition(&after, Election::Online);
            target.recovery = LeaderRecovery::Recovered;
            self.change(target);
        }
        // Followers truncate to the leader's log end.
        let end = self.end(leader);
        self.ends.iter_mut().for_each(|other| *other = end.min(*other));
    }

    /// Checks that removing replicas leaves enough copies of the committed records.
    fn check_copies(&mut self, before: &Partition, after: &Partition) {
        let copies = |partition: &Partition| partition.isr.len() + partition.elr.len();
        let removed = before.replicas.iter().filter(|id| !after.is_replica(**id));
        if removed.clone().next().is_some() {
            let promised = self.rules.min_isr.min(after.replication_factor());
            assert!(copies(after) >= copies(before).min(promised), "{before:?} became {after:?}");
        }
        removed.for_each(|id| self.ends[id.0 as usize] = 0);
    }

    fn reassign(&mut self, assignment: Assignment) {
        let mut target = Target { assignment, ..Target::of_partition(&self.partition(), Election::Online) };
        target.isr.retain(|id| target.assignment.replicas.contains(id));
        self.change(target);
    }

    /// Brings all brokers back and adds all replicas to the ISR.
    fn settle(&mut self) {
        BROKERS.for_each(|id| self.apply(Step::Unfence(id)));
        let replicas = self.partition().replicas.clone();
        replicas.iter().for_each(|id| self.apply(Step::Expand(id.0)));
        let partition = self.partition();
        assert!(!partition.is_moving(), "{partition:?}");
        assert_eq!(partition.replicas.iter().copied().collect::<BTreeSet<_>>(), self.target_replicas);
        assert_eq!(partition.isr.len(), partition.replicas.len());
    }

    fn commit(&mut self) {
        let partition = self.partition();
        if partition.leader.is_some()
            && partition.isr.len() >= self.rules.min_isr.min(partition.replication_factor())
        {
            let least = partition.isr.iter().map(|id| self.end(*id)).min().unwrap();
            self.committed = self.committed.max(least);
        }
    }

    fn apply(&mut self, step: Step) {
        let partition = self.partition();
        let mut target = Target::of_partition(&partition, Election::Online);
        match (step, partition.leader) {
            (Step::Produce(mask), Some(leader)) => {
                self.ends[leader.0 as usize] += 1;
                let end = self.end(leader);
                let gets = |id: &&BrokerId| mask & (1 << id.0) != 0 && self.available.contains(id);
                for id in partition.isr.iter().filter(gets).copied().collect::<Vec<_>>() {
                    self.ends[id.0 as usize] = end;
                }
            }
            (Step::Replicate, Some(leader)) => {
                let end = self.end(leader);
                partition.isr.iter().for_each(|id| self.ends[id.0 as usize] = end);
            }
            (Step::Shrink(id), Some(leader)) if leader.0 != id => {
                target.isr.retain(|member| member.0 != id);
                self.change(target);
            }
            (Step::Expand(id), Some(leader))
                if self.available.contains(&BrokerId(id)) && partition.is_replica(BrokerId(id)) =>
            {
                self.ends[id as usize] = self.end(leader);
                if !target.isr.contains(&BrokerId(id)) {
                    target.isr.push(BrokerId(id));
                }
                self.change(target);
            }
            (Step::Fence(id), _) => {
                self.available.remove(&BrokerId(id));
                target.isr.retain(|member| member.0 != id);
                self.change(target);
            }
            (Step::Lost(id, records), _) => {
                self.available.remove(&BrokerId(id));
                self.ends[id as usize] = (self.ends[id as usize] - records).max(0);
                target.isr.retain(|member| member.0 != id);
                target.lost = Some(BrokerId(id));
                self.change(target);
            }
            (Step::Unfence(id), leader) => {
                self.available.insert(BrokerId(id));
                if leader.is_none() {
                    target.compared = LogComparison::Best(None);
                    self.change(target);
                }
            }
            (Step::Reassign(mask, first), _) => {
                let mut brokers: Vec<_> =
                    BROKERS.filter(|id| mask & (1 << id) != 0 || *id == first).collect();
                brokers.sort_unstable_by_key(|id| (*id != first, *id));
                self.target_replicas = brokers.iter().copied().map(BrokerId).collect();
                let brokers: Vec<_> =
                    brokers.into_iter().map(|id| (BrokerId(id), DirectoryId::UNASSIGNED)).collect();
                self.reassign(Assignment::towards(&partition, &brokers, self.rules.min_isr));
            }
            (Step::Cancel, _) => {
                let before = Assignment::of(&partition).cancelled();
                if before.keeps_enough(&partition, self.rules.min_isr) {
                    self.target_replicas = before.replicas.iter().copied().collect();
                    self.reassign(before);
                }
            }
            (Step::SetMinIsr(min_isr), _) => {
                self.rules.min_isr = min_isr;
                self.change(target);
            }
            (Step::ElectPreferred, _) => {
                target.election = Election::Preferred;
                self.change(target);
            }
            _ => {}
        }
        self.commit();
    }
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        3 => any::<u8>().prop_map(Step::Produce),
        2 => Just(Step::Replicate),
        1 => BROKERS.prop_map(Step::Shrink),
        4 => BROKERS.prop_map(Step::Expand),
        2 => BROKERS.prop_map(Step::Fence),
        1 => (BROKERS, 0..3i64).prop_map(|(id, records)| Step::Lost(id, records)),
        4 => BROKERS.prop_map(Step::Unfence),
        1 => Just(Step::ElectPreferred),
        2 => (any::<u8>(), BROKERS).prop_map(|(mask, first)| Step::Reassign(mask, first)),
        1 => Just(Step::Cancel),
        1 => (1..4usize).prop_map(Step::SetMinIsr),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1000, ..ProptestConfig::default() })]

    #[test]
    fn clean_leaders_have_committed_records_and_reassignments_complete(
        min_isr in 1..5usize,
        steps in prop::collection::vec(step(), 1..60),
    ) {
        let mut model = Model::new(ElectionRules { elr: true, min_isr, unclean: false });
        for step in steps {
            model.apply(step);
        }
        model.settle();
    }
}
