//! Members that follow the protocol, under lost responses, failovers and changes of topics and configs.

use super::fixture::*;
use super::*;
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

const MEMBERS: [&str; 5] = ["a1", "a2", "b1", "b2", "c1"];

#[derive(Clone, Debug)]
enum Step {
    Heartbeat { member: usize, is_lost: bool },
    Revoke(usize),
    Leave(usize),
    FailOver,
    Resize(i32),
    Standbys(usize),
}

#[derive(Default)]
struct Thread {
    epoch: i32,
    running: Tasks,
    assigned: Tasks,
}

fn step() -> impl Strategy<Value = Step> {
    let member = || 0..MEMBERS.len();
    prop_oneof![
        12 => (member(), prop::bool::weighted(0.2)).prop_map(|(member, is_lost)| Step::Heartbeat { member, is_lost }),
        6 => member().prop_map(Step::Revoke),
        1 => member().prop_map(Step::Leave),
        1 => Just(Step::FailOver),
        1 => (0..7).prop_map(Step::Resize),
        1 => (0..3usize).prop_map(Step::Standbys),
    ]
}

fn apply(fixture: &mut Fixture, threads: &mut BTreeMap<usize, Thread>, step: Step) {
    match step {
        Step::Heartbeat { member, is_lost } => {
            let (id, thread) = (MEMBERS[member], threads.entry(member).or_default());
            let request =
                if thread.epoch == 0 { join(id) } else { owning(id, thread.epoch, thread.running.clone()) };
            let reply = send(fixture, request).expect("a member that follows the protocol is not fenced");
            if !is_lost {
                thread.epoch = reply.epoch;
                thread.assigned = reply.assignment.unwrap_or_else(|| thread.assigned.clone());
                thread.running.extend(thread.assigned.clone());
            }
        }
        Step::Revoke(member) => drop(threads.entry(member).and_modify(|it| it.running = it.assigned.clone())),
        Step::Leave(member) => {
            assert_eq!(send(fixture, beat(MEMBERS[member], -1)).is_ok(), threads.remove(&member).is_some());
        }
        Step::FailOver => {
            fixture.compact();
            fixture.fail_over();
        }
        Step::Resize(partitions) => {
            fixture.cluster.set_topic("t", partitions);
            fixture.cluster.set_topic("log", partitions);
        }
        Step::Standbys(count) => {
            fixture.cluster.set_config("g", "streams.num.standby.replicas", &count.to_string())
        }
    }
    let (mut active, mut in_process) = (BTreeSet::new(), BTreeSet::new());
    for (member, thread) in threads {
        for (role, task) in &thread.running {
            assert!(*role != Role::Active || active.insert(task), "{task:?} is active twice");
            assert!(in_process.insert((&MEMBERS[*member][..1], task)), "a process has {task:?} twice");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn tasks_have_one_owner_and_the_group_converges(steps in prop::collection::vec(step(), 0..80)) {
        let (mut fixture, mut threads) = (coordinator(1), BTreeMap::new());
        let rounds = (0..MEMBERS.len()).cycle().take(5 * MEMBERS.len());
        let rounds = rounds.flat_map(|member| [Step::Heartbeat { member, is_lost: false }, Step::Revoke(member)]);
        for step in steps.into_iter().chain([Step::Resize(6), Step::Standbys(1)]).chain(rounds) {
            apply(&mut fixture, &mut threads, step);
        }
        prop_assert_eq!(described(&fixture).state, "Stable");
        prop_assert_eq!(threads.values().map(|thread| thread.running.len()).sum::<usize>(), 12);
    }
}
