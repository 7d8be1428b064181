//! Draws the faults of a seed from what a run without faults has shown.
//!
//! One fault can hide another: the redelivery after a rebalance replaces a record that a kill has lost. So a
//! seed takes its faults from one row, and most rows have one kind. Consecutive seeds take the rows in turn,
//! and each spreads its faults over the whole run.

use crate::fault::Fault;
use crate::fault::Kind::{self, *};
use crate::fault::Trigger::{self, *};
use crate::findings::Results;
use records::batch::crc32c;
use serde::{Deserialize, Serialize};
use sim_runtime::random::Stream;
use std::collections::{BTreeMap, BTreeSet};

/// The longest time that the application gets for a fetch before it is killed.
const AFTER_FETCH_MS_MAX: u64 = 200;
/// A run gets a further fault for each such period that it lasts.
const SECONDS_PER_FAULT: u64 = 30;
/// It gets a further lost response, which costs little time, for this many requests.
const REQUESTS_PER_LOST_RESPONSE: u64 = 40;

/// A profile has the progress at this many occurrences of each trigger.
const PROGRESS_MAX: usize = 4096;

/// What a run has shown of an application.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Profile {
    /// How often each trigger has occurred.
    pub triggers: BTreeMap<Trigger, u32>,
    /// The sum of the highest offsets that the application had seen at each of those times.
    pub progress: BTreeMap<Trigger, Vec<u64>>,
    /// How many of the joins were to share or streams groups, which the simulator's own member cannot join.
    pub other_joins: u32,
    /// The group, the topic and the partition of each input that the services read once they had started.
    pub inputs: BTreeSet<(String, String, i32)>,
    pub seconds: u64,
    /// How long a further run should wait for services that have fetched all records to commit them.
    pub commit_wait_ms: Option<u64>,
    /// The number of records in each topic that the services write.
    pub output_records: BTreeMap<String, u64>,
    /// What they have written there, if later runs compare theirs with it.
    pub results: Results,
    /// The tests that the command has announced.
    pub tests: BTreeMap<String, Profile>,
}

struct Row {
    /// Each kind with its triggers, of which the most promising is first.
    kinds: &'static [(Kind, &'static [Trigger])],
    /// The faults of each kind in a short run.
    count: u64,
    /// Whether they should outlast the clients' timeouts.
    is_long: bool,
    /// Whether they should hit the first requests.
    is_at_start: bool,
}

const fn row(count: u64, kinds: &'static [(Kind, &'static [Trigger])]) -> Row {
    Row { kinds, count, is_long: false, is_at_start: false }
}

const WRITES: &[Trigger] = &[Produce, EndTxn, OffsetCommit, TxnOffsetCommit, Fetch];
const COMMITS: &[Trigger] = &[TxnOffsetCommit, OffsetCommit, EndTxn, ShareAcknowledge];
const BEFORE_COMMIT: &[Trigger] = &[Fetch, TxnOffsetCommit, OffsetCommit, EndTxn, ShareAcknowledge, Produce];
const AROUND_COMMIT: &[Trigger] =
    &[OffsetCommitResponse, EndTxnResponse, OffsetCommit, EndTxn, ShareAcknowledge, Fetch, TxnOffsetCommit];
/// The first of them precedes the group's first commit.
const DURING_WORK: &[Trigger] =
    &[OffsetCommit, EndTxn, OffsetCommitResponse, Fetch, Produce, ShareAcknowledge];

const AT_START: &[(Kind, &[Trigger])] = &[
    (KillBroker, &[Connect, Metadata, InitProducerId]),
    (MoveCoordinator, &[SyncGroup, JoinGroup, InitProducerId]),
    (CutNetwork, &[OffsetFetch, Metadata, JoinGroup]),
    // A program may take an empty poll for the end of a topic.
    (CutNetwork, &[Fetch]),
    (RegistryDown, &[Registry]),
];

/// Ten seeds try all of them.
const ROWS: [Row; 10] = [
    row(3, &[(LoseResponse, WRITES)]),
    row(3, &[(KillInstance, DURING_WORK), (KillApp, AROUND_COMMIT)]),
    row(2, &[(PowerLoss, &[Produce, EndTxnResponse, OffsetCommit, Fetch])]),
    row(2, &[(Rebalance, &[Fetch, OffsetCommit, TxnOffsetCommit])]),
    Row { is_long: true, ..row(1, &[(CutNetwork, WRITES), (RegistryDown, &[Registry])]) },
    row(2, &[(PauseInstance, BEFORE_COMMIT), (PauseApp, BEFORE_COMMIT), (ExpireMember, BEFORE_COMMIT)]),
    row(
        1,
        &[
            (StopInstance, &[Fetch, Produce, OffsetCommit]),
            (AddInstance, BEFORE_COMMIT),
            (AddPartitions, &[Produce, Fetch]),
        ],
    ),
    Row { is_at_start: true, ..row(1, AT_START) },
    row(
        1,
        &[
            (MoveLeader, &[Produce, Fetch]),
            (MoveCoordinator, COMMITS),
            (CutNetwork, &[EndTxnResponse, ProduceResponse, OffsetCommitResponse, Fetch]),
            (KillBroker, &[ProduceResponse, EndTxn, Fetch]),
            (RestartBroker, WRITES),
            (Throttle, &[Produce]),
            (SlowNetwork, &[Produce, Fetch]),
        ],
    ),
    row(2, &[(IsolateInstance, WRITES)]),
];

impl Profile {
    /// Counts an occurrence. A test's profile has no progress.
    pub(crate) fn add(&mut self, trigger: Trigger, is_other_join: bool, progress: Option<u64>) {
        let count = self.triggers.entry(trigger).or_default();
        (*count, self.other_joins) =
            (count.saturating_add(1), self.other_joins.saturating_add(is_other_join.into()));
        if *count as usize <= PROGRESS_MAX {
            self.progress.entry(trigger).or_default().extend(progress);
        }
    }

    /// The sum of the highest offsets that the application had seen at the request of this fault.
    ///
    /// Clients batch differently in each run, and above all after a fault. So a drawn fault is also due once
    /// a run has got further than that, even if it has had fewer requests.
    pub(crate) fn progress_at(&self, fault: &Fault) -> Option<u64> {
        self.progress.get(&fault.trigger()?)?.get(fault.nth as usize - 1).copied()
    }

    fn count(&self, trigger: Trigger) -> u64 {
        self.triggers.get(&trigger).map_or(0, |count| u64::from(*count))
    }

    /// The kinds of a row that can hit the application, each with the triggers that occur.
    fn usable(&self, row: &Row, kinds: &[Kind]) -> Vec<(Kind, Vec<Trigger>)> {
        let has_target = |kind| match kind {
            Rebalance => self.count(JoinGroup) > u64::from(self.other_joins),
            ExpireMember => self.count(JoinGroup) > 0,
            _ => true,
        };
        let occurs = |kind, on| Fault::new(kind, on, 1).trigger().is_some_and(|it| self.count(it) > 0);
        let allowed = row.kinds.iter().filter(|(kind, _)| kinds.contains(kind) && has_target(*kind));
        allowed
            .map(|&(kind, all)| (kind, Vec::from_iter(all.iter().copied().filter(|on| occurs(kind, *on)))))
            .filter(|(_, triggers)| !triggers.is_empty())
            .collect()
    }

    /// The faults of a seed, from these kinds. The longest lasts `outage_ms`.
    pub fn draw(&self, seed: u64, kinds: &[Kind], outage_ms: u64) -> Vec<Fault> {
        self.draw_from(0, seed, kinds, outage_ms)
    }

    /// The faults of each test that can meet any. They depend on its name, and not on the other tests.
    ///
    /// A kill of the command starts its suite again, so there are none with such kinds.
    pub fn draw_for_tests(&self, seed: u64, kinds: &[Kind], outage_ms: u64) -> BTreeMap<String, Vec<Fault>> {
        let tests = self.tests.iter().filter(|_| !kinds.contains(&KillApp)).map(|(name, test)| {
            (name.clone(), test.draw_from(crc32c(name.as_bytes()) as usize, seed, kinds, outage_ms))
        });
        tests.filter(|(_, faults)| !faults.is_empty()).collect()
    }

    /// Seed 0 takes `first_row`, so that each run of a suite has all rows, and only some long outages.
    fn draw_from(&self, first_row: usize, seed: u64, kinds: &[Kind], outage_ms: u64) -> Vec<Fault> {
        let rows = ROWS.iter().map(|row| (row, self.usable(row, kinds)));
        let rows = Vec::from_iter(rows.filter(|(_, usable)| !usable.is_empty()));
        let Some(round) = seed.checked_div(rows.len() as u64) else { return Vec::new() };
        let turn = (seed % rows.len() as u64) as usize + first_row % rows.len();
        let ((row, usable), mut faults) = (&rows[turn % rows.len()], Vec::new());
        for (kind, triggers) in usable {
            let mut stream = Stream::new(seed, &format!("application/{kind}"));
            let further = match kind {
                LoseResponse => {
                    (self.count(triggers[0]) / REQUESTS_PER_LOST_RESPONSE).min(5 + self.seconds / 3)
                }
                _ if row.is_long => 0,
                _ => self.seconds / SECONDS_PER_FAULT / usable.len() as u64,
            };
            let count = row.count + further;
            for part in 0..count {
                let on = triggers[(round.wrapping_add(part) % triggers.len() as u64) as usize];
                let is_first = part == 0 && round == 0 && (row.count > 1 || row.is_at_start);
                // Requests merge after a fault, so the last ones may not occur again.
                let all = self.count(on) - self.count(on) / 20;
                let (after, last) = (all * part / count, all * (part + 1) / count);
                let nth = if is_first { 1 } else { stream.between(after + 1, last.max(after + 1)) };
                let ms = match (kind, on) {
                    (KillApp | KillInstance | StopInstance, Fetch) => {
                        Some(stream.between(1, AFTER_FETCH_MS_MAX))
                    }
                    _ => row.is_long.then_some(outage_ms),
                };
                faults.push(Fault { ms, ..Fault::new(*kind, on, nth as u32) });
            }
        }
        faults
    }
}

#[cfg(test)]
#[path = "plan_prop.rs"]
mod properties;
