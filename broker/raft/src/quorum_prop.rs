//! Property test: the invariants of [`crate::cluster`] hold under arbitrary clock, network, disk and process
//! faults.

use crate::cluster::Cluster;
use crate::effect::Failure;
use crate::{Input, Quorum};
use model::time::Duration;
use proptest::prelude::*;

/// One step of a test case. The numbers select among the existing replicas or messages.
#[derive(Clone, Copy, Debug)]
enum Step {
    /// Several messages arrive, possibly overtaking older ones.
    Deliver(u8, u8),
    /// A message is lost, and the requester gets a timeout.
    Lose(u8),
    /// Time advances to a replica's next deadline, but by at most this many milliseconds.
    Wait(u8, u16),
    /// A leader gets a proposal.
    Propose(u8, u8),
    /// A replica's log is fsynced.
    Sync(u8),
    /// A process crashes, and keeps this percentage of its unsynced records.
    Crash(u8, u8),
    /// A process restarts.
    Restart(u8),
    /// One directed link is partitioned or restored.
    Link(u8, u8),
    /// A replica is partitioned from all others. Even numbers select the leader, if there is one.
    Isolate(u8),
    /// All links are restored.
    Heal,
    /// A replica takes a snapshot at its high watermark, and may advance its log start offset.
    Snapshot(u8, bool),
    /// A stopped replica's disk is replaced, if the quorum can tolerate that.
    Wipe(u8),
    /// A process resigns and then exits.
    Resign(u8),
    /// The next append fails.
    FailAppend(u8),
    /// A process is paused or resumed.
    Pause(u8),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        30 => (any::<u8>(), 1..12u8).prop_map(|(which, count)| Step::Deliver(which, count)),
        2 => any::<u8>().prop_map(Step::Lose),
        12 => (any::<u8>(), 0..600u16).prop_map(|(replica, ms)| Step::Wait(replica, ms)),
        8 => (any::<u8>(), 1..8u8).prop_map(|(replica, records)| Step::Propose(replica, records)),
        16 => any::<u8>().prop_map(Step::Sync),
        3 => (any::<u8>(), any::<u8>()).prop_map(|(replica, kept)| Step::Crash(replica, kept)),
        4 => any::<u8>().prop_map(Step::Restart),
        1 => (any::<u8>(), any::<u8>()).prop_map(|(from, to)| Step::Link(from, to)),
        2 => any::<u8>().prop_map(Step::Isolate),
        2 => Just(Step::Heal),
        1 => (any::<u8>(), any::<bool>()).prop_map(|(replica, advance_start)| Step::Snapshot(replica, advance_start)),
        1 => any::<u8>().prop_map(Step::Wipe),
        1 => any::<u8>().prop_map(Step::Resign),
        1 => any::<u8>().prop_map(Step::FailAppend),
        2 => any::<u8>().prop_map(Step::Pause),
    ]
}

fn pick(cluster: &Cluster, replica: u8) -> usize {
    replica as usize % cluster.replicas.len()
}

fn apply(cluster: &mut Cluster, step: Step) {
    match step {
        Step::Deliver(which, count) => (0..count).for_each(|_| cluster.deliver(which as usize)),
        Step::Lose(which) => {
            if !cluster.network.is_empty() {
                let message =
                    cluster.network.remove(which as usize % cluster.network.len()).expect("in range");
                cluster.lost(message, Failure::TimedOut);
            }
        }
        Step::Wait(replica, ms) => {
            let deadline =
                cluster.replicas[pick(cluster, replica)].quorum.as_ref().and_then(Quorum::next_deadline);
            let by = Duration::from_millis(ms.into());
            cluster.wait_until(deadline.unwrap_or(cluster.now + by).min(cluster.now + by));
        }
        Step::Propose(replica, records) => {
            // Several replicas may consider themselves the leader.
            let leaders: Vec<usize> = (0..cluster.replicas.len()).filter(|at| cluster.leads(*at)).collect();
            if !leaders.is_empty() {
                cluster.propose(leaders[replica as usize % leaders.len()], records.into());
            }
        }
        Step::Sync(replica) => cluster.sync(pick(cluster, replica)),
        Step::Crash(replica, kept) => cluster.crash(pick(cluster, replica), kept.into()),
        Step::Restart(replica) => cluster.restart(pick(cluster, replica)),
        Step::Link(from, to) => {
            let link = (pick(cluster, from), pick(cluster, to));
            if !cluster.partitioned.remove(&link) {
                cluster.partitioned.insert(link);
            }
        }
        Step::Isolate(replica) => {
            let at = cluster.leader().filter(|_| replica % 2 == 0).unwrap_or(pick(cluster, replica));
            for other in 0..cluster.replicas.len() {
                cluster.partitioned.extend([(at, other), (other, at)]);
            }
        }
        Step::Heal => cluster.partitioned.clear(),
        Step::Snapshot(replica, advance_start) => cluster.snapshot(pick(cluster, replica), advance_start),
        Step::Wipe(replica) => cluster.wipe(pick(cluster, replica)),
        Step::Resign(replica) => {
            let at = pick(cluster, replica);
            cluster.input(at, Input::Resign);
            cluster.crash(at, 100);
        }
        Step::FailAppend(replica) => {
            let at = pick(cluster, replica);
            cluster.replicas[at].fail_append = true;
        }
        Step::Pause(replica) => {
            let at = pick(cluster, replica);
            if cluster.is_paused(at) { cluster.resume(at) } else { cluster.pause(at) }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 20_000, ..ProptestConfig::default() })]

    #[test]
    fn quorum_converges_and_loses_no_committed_record(
        voters in 1..6usize,
        formatted in any::<bool>(),
        seed in any::<u64>(),
        steps in prop::collection::vec(step(), 0..800),
    ) {
        let mut cluster = Cluster::new(voters, formatted);
        cluster.rng_state = seed;
        for step in steps {
            apply(&mut cluster, step);
        }
        cluster.heal();
    }

    #[test]
    fn voter_changes_lose_no_committed_record(
        voters in 1..4usize,
        starts_static in any::<bool>(),
        seed in any::<u64>(),
        steps in prop::collection::vec((step(), prop::option::weighted(0.2, any::<u8>())), 0..800),
    ) {
        let mut cluster = Cluster::dynamic(voters, starts_static);
        cluster.rng_state = seed;
        for (step, toggled) in steps {
            match step {
                // The model has no new directory IDs.
                Step::Wipe(_) => cluster.run_for(Duration::from_secs(3)),
                step => apply(&mut cluster, step),
            }
            if let Some(replica) = toggled {
                cluster.toggle_on_all_leaders(pick(&cluster, replica));
            }
        }
        cluster.heal();
    }
}
