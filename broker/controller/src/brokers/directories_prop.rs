//! Property: whatever happens to directories, no prefix of the log has a leader or an ISR member in an
//! offline one, and a partition is leaderless only while none of its eligible replicas is available.

use crate::fixture::{Fixture, disk};
use crate::partitions::election::may_lead;
use crate::partitions::reassignment::Assignment;
use crate::{ClusterImage, Partition};
use model::{BrokerId, PartitionKey};
use proptest::prelude::*;

#[derive(Clone, Debug)]
enum Step {
    Heartbeat { offline: Vec<u64>, want_fence: bool, want_shutdown: bool },
    Amend(Vec<u64>),
    Restart(Vec<u64>, bool),
    Assign(usize, u64),
    CatchUp(usize),
}

fn step() -> impl Strategy<Value = Step> {
    let disks = |min| proptest::sample::subsequence(vec![0, 1, 2], min..=3);
    let rarely = || proptest::bool::weighted(0.15);
    prop_oneof![
        4 => (disks(0), rarely(), rarely())
            .prop_map(|(offline, want_fence, want_shutdown)| Step::Heartbeat { offline, want_fence, want_shutdown }),
        3 => disks(1).prop_map(Step::Amend),
        1 => (disks(1), any::<bool>()).prop_map(|(disks, is_clean)| Step::Restart(disks, is_clean)),
        4 => (0..3usize, 0..3u64).prop_map(|(at, index)| Step::Assign(at, index)),
        4 => (0..3usize).prop_map(Step::CatchUp),
    ]
}

fn run(fixture: &mut Fixture, keys: &[PartitionKey], id: i32, step: Step) {
    match step {
        Step::Heartbeat { offline, want_fence, want_shutdown } => {
            fixture.heartbeat_with(id, |request| {
                (request.want_fence, request.want_shutdown) = (want_fence, want_shutdown);
                request.offline_directories = offline.iter().map(|index| disk(id, *index)).collect();
            });
        }
        Step::Amend(disks) => assert_eq!(fixture.epoch_of(id), fixture.amend(id, &disks)),
        Step::Restart(disks, is_clean) => fixture.restart_with(id, &disks, is_clean),
        Step::Assign(at, index) => {
            let is_replica = fixture.image().partition(keys[at]).unwrap().is_replica(BrokerId(id));
            assert_eq!(fixture.assign(id, keys[at], disk(id, index)).is_ok(), is_replica);
        }
        Step::CatchUp(at) if fixture.image().partition(keys[at]).unwrap().leader.is_some() => {
            // The controller may reject the replica.
            let _ = fixture.expand_isr(keys[at], id);
        }
        Step::CatchUp(_) => {}
    }
    fixture.commit();
}

fn members_are_online(image: &ClusterImage, partition: &Partition) -> bool {
    let is_online = |id: &BrokerId| image.broker(*id).unwrap().has_online(partition.directory(*id));
    partition.isr.iter().chain(&partition.leader).all(is_online)
}

proptest! {
    #[test]
    fn offline_replicas_never_lead(steps in proptest::collection::vec((1..=3, step()), 1..60)) {
        let mut fixture = Fixture::with_disks(&[1, 2, 3]);
        let keys = [
            fixture.create_on("a", &[1, 2, 3], &[("min.insync.replicas", "2")]),
            fixture.create_on("b", &[2, 3], &[("unclean.leader.election.enable", "true")]),
            fixture.create_on("c", &[1], &[]),
        ];
        let (mut prefix, start) = (fixture.replayed(), fixture.log.len());
        for (id, step) in steps {
            run(&mut fixture, &keys, id, step);
            for key in fixture.image().partitions_without_leader() {
                let partition = fixture.image().partition(key).unwrap();
                let available = may_lead(fixture.image(), &Assignment::of(partition));
                prop_assert!(!partition.elr.iter().copied().any(available), "{partition:?}");
            }
        }
        for (offset, record) in &fixture.log[start..] {
            prefix.replay(*offset, record).unwrap();
            prop_assert!(prefix.brokers().all(|broker| !broker.directories.is_empty()));
            for key in keys {
                prop_assert!(members_are_online(&prefix, prefix.partition(key).unwrap()), "after {record:?}");
            }
        }
    }
}
