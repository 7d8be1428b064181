//! The metadata quorum: the invariants of [`cluster`] hold under clock, network, disk and process faults, and
//! through voter changes.
//!
//! The model does not predict the votes of a voter without `quorum-state`.

mod cluster;
mod expected;
mod replica;
mod steady;
mod voter_changes;

use crate::check::Checked;
use crate::driver::{Kinds, Machine};
pub(crate) use cluster::Cluster;
use model::time::Duration;
use proptest::prelude::*;
use raft::{Failure, Input, Quorum, Timeouts};

/// One step of a test case. The numbers select among the existing replicas or messages.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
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
    /// The leaders are asked to add or remove a voter, if the voters are in the log.
    ToggleVoter(u8),
    /// The first replica is down while the others add or remove the second as a voter, append records and
    /// replace their logs with snapshots.
    FallBehind(u8, u8),
    /// This many milliseconds pass, in which all messages arrive at once.
    Run(u16),
    /// This many milliseconds pass, in which no replica runs.
    Skip(u16),
}

fn steps() -> Kinds<Step> {
    kinds![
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
        1 => (any::<u8>(), any::<bool>()).prop_map(|(replica, advance_start)| {
            Step::Snapshot(replica, advance_start)
        }),
        1 => any::<u8>().prop_map(Step::Wipe),
        1 => any::<u8>().prop_map(Step::Resign),
        1 => any::<u8>().prop_map(Step::FailAppend),
        2 => any::<u8>().prop_map(Step::Pause),
        8 => any::<u8>().prop_map(Step::ToggleVoter),
        1 => (any::<u8>(), any::<u8>()).prop_map(|(replica, voter)| Step::FallBehind(replica, voter)),
        1 => (0..3000u16).prop_map(Step::Run),
        1 => (0..10_000u16).prop_map(Step::Skip),
    ]
}

fn pick(cluster: &Cluster, replica: u8) -> usize {
    replica as usize % cluster.replicas.len()
}

fn apply(cluster: &mut Cluster, step: Step) -> Checked {
    match step {
        Step::Deliver(which, count) => (0..count).try_for_each(|_| cluster.deliver(which as usize))?,
        Step::Lose(which) => {
            if !cluster.network.is_empty() {
                let message =
                    cluster.network.remove(which as usize % cluster.network.len()).expect("in range");
                cluster.lost(message, Failure::TimedOut)?;
            }
        }
        Step::Wait(replica, ms) => {
            let deadline =
                cluster.replicas[pick(cluster, replica)].quorum.as_ref().and_then(Quorum::next_deadline);
            let by = Duration::from_millis(ms.into());
            cluster.wait_until(deadline.unwrap_or(cluster.now + by).min(cluster.now + by))?;
        }
        Step::Propose(replica, records) => {
            // Several replicas may consider themselves the leader.
            let leaders: Vec<usize> = (0..cluster.replicas.len()).filter(|at| cluster.leads(*at)).collect();
            if !leaders.is_empty() {
                cluster.propose(leaders[replica as usize % leaders.len()], records.into())?;
            }
        }
        Step::Sync(replica) => cluster.sync(pick(cluster, replica))?,
        Step::Crash(replica, kept) => cluster.crash(pick(cluster, replica), kept.into())?,
        Step::Restart(replica) => cluster.restart(pick(cluster, replica))?,
        Step::Link(from, to) => {
            let link = (pick(cluster, from), pick(cluster, to));
            if !cluster.partitioned.remove(&link) {
                cluster.partitioned.insert(link);
            }
        }
        Step::Isolate(replica) => {
            let at = cluster.leader().filter(|_| replica % 2 == 0).unwrap_or(pick(cluster, replica));
            cluster.isolate(at);
        }
        Step::Heal => cluster.partitioned.clear(),
        Step::Snapshot(replica, advance_start) => cluster.snapshot(pick(cluster, replica), advance_start)?,
        Step::ToggleVoter(_) if cluster.dynamic.is_none() => {}
        Step::ToggleVoter(replica) => cluster.toggle_on_all_leaders(pick(cluster, replica))?,
        Step::FallBehind(replica, voter) => fall_behind(cluster, replica, voter)?,
        Step::Run(ms) => cluster.run_for(Duration::from_millis(ms.into()))?,
        Step::Skip(ms) => cluster.wait_until(cluster.now + Duration::from_millis(ms.into()))?,
        // The model has no new directory IDs.
        Step::Wipe(_) if cluster.dynamic.is_some() => {}
        Step::Wipe(replica) => cluster.wipe(pick(cluster, replica))?,
        Step::Resign(replica) => {
            let at = pick(cluster, replica);
            cluster.input(at, Input::Resign)?;
            cluster.crash(at, 100)?;
        }
        Step::FailAppend(replica) => {
            let at = pick(cluster, replica);
            cluster.replicas[at].fail_append = true;
        }
        Step::Pause(replica) => {
            let at = pick(cluster, replica);
            if cluster.is_paused(at) { cluster.resume(at)? } else { cluster.pause(at) }
        }
    }
    Ok(())
}

fn fall_behind(cluster: &mut Cluster, replica: u8, voter: u8) -> Checked {
    cluster.run_for(Duration::ZERO)?;
    for step in [Step::Crash(replica, 100), Step::ToggleVoter(voter), Step::Propose(0, 1), Step::Run(0)] {
        apply(cluster, step)?;
    }
    (0..cluster.replicas.len()).try_for_each(|at| cluster.snapshot(at, true))?;
    cluster.restart(pick(cluster, replica))
}

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    voters: usize,
    is_dynamic: bool,
    /// Whether the voters were formatted: with a `quorum-state` file or, if they are dynamic, with a voter
    /// set.
    is_formatted: bool,
    timeouts: Timeouts,
    seed: u64,
}

impl Machine for Cluster {
    type Setup = Setup;
    type Operation = Step;

    const LENGTH_MAX: usize = 800;

    fn setup() -> BoxedStrategy<Setup> {
        let timeouts = [300..1200u64, 600..2400, 200..1200, 10..60, 100..800].prop_map(|ms| {
            let [election, fetch, election_backoff_max, backoff, park] = ms.map(Duration::from_millis);
            Timeouts { election, fetch, election_backoff_max, backoff, park }
        });
        let (is_dynamic, is_formatted) = (any::<bool>(), any::<bool>());
        fields!(Setup { voters: 1..6usize, is_dynamic, is_formatted, seed: any::<u64>(), timeouts }).boxed()
    }

    fn operations() -> Kinds<Step> {
        steps()
    }

    fn create(Setup { voters, is_dynamic, is_formatted, timeouts, seed }: Setup) -> Checked<Cluster> {
        let mut cluster = match is_dynamic {
            true => Cluster::dynamic(voters, !is_formatted, timeouts)?,
            false => Cluster::with(voters, voters + 1, is_formatted, None, timeouts)?,
        };
        cluster.rng_state = seed;
        Ok(cluster)
    }

    fn apply(&mut self, step: Step) -> Checked {
        apply(self, step)?;
        self.check_voters()
    }

    fn finish(&mut self) -> Checked {
        self.heal()?;
        self.check_voters()?;
        self.check_steady_state()
    }

    fn effects(&self) -> String {
        let replicas = self.replicas.iter().enumerate().map(|(at, it)| {
            (
                it.quorum.is_some(),
                self.is_paused(at),
                it.end(),
                it.durable,
                it.snapshot,
                it.disk,
                it.fail_append,
            )
        });
        format!("{:?}", (replicas.collect::<Vec<_>>(), &self.network, &self.partitioned))
    }
}

#[cfg(test)]
#[path = "failover_test.rs"]
mod failover;
#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
#[cfg(test)]
#[path = "replaced_disk_test.rs"]
mod replaced_disk;
#[cfg(test)]
#[path = "voter_changes_test.rs"]
mod voter_change_tests;
