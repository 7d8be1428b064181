//! Invariant I128: once the faults have healed, each replica is in one log directory, which is the one that
//! the metadata names and the one that was last requested.
//!
//! The harness reads the directories and the metadata from the disks. A request does not count if the broker
//! has since restarted, had a disk fault or removed the replica. Nor does it if an earlier request for the
//! replica got no response, because the broker may handle that one later.

use super::{MoveOutcome, Observed, observed};
use crate::checkers::admin::balancing;
use crate::checkers::audits::{Audited, Observation};
use crate::checkers::support::faults::FaultKind;
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use crate::history::Note;
use balancer::{RUNNING_MOVES, RunningMove};
use model::{BrokerId, Instant, PartitionKey};
use records::metadata::MetadataRecord;
use runtime::Event;
use std::collections::BTreeMap;

pub const ONE_DIRECTORY: Rule =
    Rule::new("one_directory", "After the faults, each replica is in exactly one log directory.");
pub const RECORDED: Rule =
    Rule::new("recorded", "After the faults, the metadata names the directory of each replica in the ISR.");
pub const NO_FUTURE: Rule =
    Rule::new("no_future", "After the faults, all moves end, and no `-future` directory remains.");
pub const DESCRIBED: Rule = Rule::new(
    "described",
    "DescribeLogDirs lists each entry of `log.dirs`, and a replica at most once as current and once as future.",
);
const IN_TARGET: Rule = Rule::new(
    "in_target",
    "An accepted move ends in its target, unless a restart, a disk fault, another request or a move of \
     the balancer follows it.",
);

type Replica = (BrokerId, PartitionKey);

/// The state of the `replica_dirs` checker.
#[derive(Default)]
pub(crate) struct ReplicaDirs {
    /// The disk of each replica's last request if that was accepted, and when it was sent.
    accepted: BTreeMap<Replica, (usize, Instant)>,
    /// The number of each replica's requests that have no response.
    pending: BTreeMap<Replica, u32>,
    started_at: BTreeMap<BrokerId, Instant>,
    left_at: BTreeMap<Replica, Instant>,
}

impl Checker for ReplicaDirs {
    identify!("replica_dirs", "I128", [ONE_DIRECTORY, RECORDED, NO_FUTURE, DESCRIBED, IN_TARGET]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match (seen, observed(seen)) {
            (Seen::Note(Note::Starting { broker }), _) => {
                self.started_at.insert(BrokerId(*broker), context.now());
            }
            (Seen::Event { broker, event: Event::Left { partition } }, _) => {
                self.left_at.insert((*broker, *partition), context.now());
            }
            (Seen::Audited(audited), Some(&Observed::MoveRequested { broker, partition, disk, outcome })) => {
                let replica = (broker, partition);
                self.accepted.remove(&replica);
                let pending = self.pending.entry(replica).or_default();
                *pending =
                    if outcome == MoveOutcome::Pending { *pending + 1 } else { pending.saturating_sub(1) };
                if outcome == MoveOutcome::Accepted && *pending == 0 {
                    self.accepted.insert(replica, (disk, audited.began));
                }
            }
            (
                Seen::Audited(Audited {
                    what: Observation::Balancer(balancing::Observed::Committed(_, record)),
                    ..
                }),
                _,
            ) => {
                self.yield_to_balancer(record);
            }
            (_, Some(Observed::Compared(rule, violation))) => {
                report.evaluated(*rule);
                violation.iter().for_each(|what| report.violation(what));
            }
            (_, Some(Observed::MovesEnded)) => self.check_targets(context, report),
            _ => {}
        }
    }
}

impl ReplicaDirs {
    /// Forgets the requests for the replicas that the balancer moves between directories.
    fn yield_to_balancer(&mut self, record: &MetadataRecord) {
        if let MetadataRecord::Config(config) = record
            && config.name == RUNNING_MOVES
        {
            let listed = config.value.iter().flat_map(|value| value.split(','));
            for running in listed.filter_map(|it| it.trim().parse::<RunningMove>().ok()) {
                if running.is_between_directories() {
                    self.accepted.remove(&(BrokerId(running.from), running.partition));
                }
            }
        }
    }

    fn check_targets(&mut self, context: &Context, report: &mut Report) {
        for (replica @ (broker, partition), (target, sent)) in std::mem::take(&mut self.accepted) {
            let disk_faults = [FaultKind::DiskError, FaultKind::DataLoss];
            let is_interrupted = self.started_at.get(&broker).max(self.left_at.get(&replica)) >= Some(&sent)
                || context.conditions.faults.on_broker_since(broker, &disk_faults, sent);
            let Some(disk) = context.placement.disk(broker, partition).filter(|_| !is_interrupted) else {
                continue;
            };
            report.evaluated(IN_TARGET);
            if disk != target {
                report.violation(format!(
                    "{}: broker {broker} accepted a move to disk {target}, but the replica is on disk {disk}",
                    context.name(partition)
                ));
            }
        }
    }
}
