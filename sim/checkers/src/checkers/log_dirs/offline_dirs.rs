//! Invariant I129: a broker does not use an offline log directory, and continues with the others.
//!
//! A record that was committed before the failure may still be acknowledged. The rules for the other
//! directories apply only if [one disk fault is all that happens], and until that fault heals.
//!
//! [one disk fault is all that happens]: sim_scenario::scenario::Scenario::isolates_one_disk

use super::{Observed, observed};
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use crate::history::Note;
use crate::time::Duration;
use model::{BrokerId, Instant, Offset, PartitionEpoch, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

const UNUSED: Rule = Rule::new(
    "unused",
    "A broker writes nothing to an empty mount point, or to a directory that has been offline for 100 ms. It \
     acknowledges no further record from an offline directory.",
);
const ISOLATED: Rule = Rule::new(
    "isolated",
    "While one directory is failed, full or hung, the process runs, and the replicas in its other directories \
     keep their leaderships and stay in the ISR.",
);
const FAILS_OVER: Rule = Rule::new(
    "fails_over",
    "Within 10 s, the replicas in a failed directory leave each ISR that has another member.",
);
const NOT_CREATED: Rule =
    Rule::new("not_created", "A start without a disk creates none of its replicas in another directory.");

const FAILOVER: Duration = Duration::from_secs(10);
/// The time in which the controller learns the directory of a new replica.
const ASSIGNMENT: Duration = Duration::from_secs(1);

/// The state of the `offline_dirs` checker.
#[derive(Default)]
pub(crate) struct OfflineDirs {
    /// When each disk of a running process went offline.
    offline: BTreeMap<(BrokerId, usize), Instant>,
    /// The high watermark of each replica, until its directory went offline.
    committed: BTreeMap<(BrokerId, PartitionKey), Offset>,
    /// The disk on which each replica was first opened, and when.
    created: BTreeMap<(BrokerId, PartitionKey), (usize, Instant)>,
    /// The disk with the scenario's only fault, while that lasts.
    isolated: Option<(BrokerId, usize)>,
    /// The latest ISR of each partition, and the leader that has last reported one.
    isrs: BTreeMap<PartitionKey, (PartitionEpoch, Vec<BrokerId>)>,
    leaders: BTreeMap<PartitionKey, BrokerId>,
}

impl Checker for OfflineDirs {
    identify!("offline_dirs", "I129", [UNUSED, ISOLATED, FAILS_OVER, NOT_CREATED]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if !context.conditions.settings.has_several_disks() {
            return;
        }
        match (seen, observed(seen)) {
            (Seen::Event { broker, event }, _) => {
                self.check_unused(*broker, event, context, report);
                self.check_isolated(*broker, event, context, report);
            }
            (
                Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }),
                _,
            ) => {
                self.offline.retain(|(id, _), _| id.0 != *broker);
                if let Some((_, disk)) = self.isolated.take_if(|(id, _)| id.0 == *broker) {
                    report.violation(format!(
                        "broker {broker} has exited, although only disk {disk} has a fault"
                    ));
                }
            }
            (_, Some(&Observed::Offline { broker, disk })) => {
                report.evaluated(UNUSED);
                self.offline.entry((broker, disk)).or_insert(context.now());
            }
            (_, Some(&Observed::Placed { broker, partition, disk: Some(disk) }))
                if context.conditions.starts_without_one_disk =>
            {
                self.check_not_created((broker, partition), disk, context, report);
            }
            (_, Some(Observed::OfflineWrite { broker, path })) => {
                report.violation(format!("broker {broker} wrote to {path} in an offline directory"));
            }
            (_, Some(&Observed::DiskFault { broker, disk })) if context.conditions.isolates_one_disk => {
                if let Some(healed) = std::mem::replace(&mut self.isolated, disk.map(|disk| (broker, disk))) {
                    report.evaluated(ISOLATED);
                    self.check_failover(healed, context, report);
                }
            }
            _ => {}
        }
    }
}

impl OfflineDirs {
    fn check_unused(&mut self, broker: BrokerId, event: &Event, context: &Context, report: &mut Report) {
        let is_offline = |partition| {
            let disk = context.placement.disk(broker, partition);
            disk.is_some_and(|disk| self.offline.contains_key(&(broker, disk)))
        };
        let (partition, what) = match *event {
            Event::HighWatermark { partition, to } if !is_offline(partition) => {
                self.committed.insert((broker, partition), to);
                return;
            }
            Event::Appended { partition, .. } if is_offline(partition) => (partition, "appended"),
            Event::Acknowledged { partition, end, .. }
                if is_offline(partition) && self.committed.get(&(broker, partition)) < Some(&end) =>
            {
                (partition, "acknowledged")
            }
            _ => return,
        };
        let name = context.name(partition);
        report.violation(format!("{name}: broker {broker} {what} records in an offline directory"));
    }

    fn check_not_created(
        &mut self,
        (broker, partition): (BrokerId, PartitionKey),
        disk: usize,
        context: &Context,
        report: &mut Report,
    ) {
        let (first, created) = *self.created.entry((broker, partition)).or_insert((disk, context.now()));
        report.evaluated_if(self.offline.keys().any(|(id, _)| *id == broker), NOT_CREATED);
        if disk != first && self.offline.get(&(broker, first)).is_some_and(|at| *at >= created + ASSIGNMENT) {
            let name = context.name(partition);
            report
                .violation(format!("{name}: broker {broker} created it again, while disk {first} is absent"));
        }
    }

    fn check_isolated(&mut self, broker: BrokerId, event: &Event, context: &Context, report: &mut Report) {
        let healthy_replica = |partition| {
            let (faulty, disk) = self.isolated?;
            (!context.placement.may_be_on(disk, faulty, partition)).then_some(faulty)
        };
        let (partition, faulty, lost) = match event {
            Event::BecameLeader { partition, .. } if *partition != METADATA => {
                let faulty = healthy_replica(*partition).filter(|faulty| *faulty != broker);
                let previous = self.leaders.insert(*partition, broker);
                (partition, faulty.filter(|_| previous == faulty), "leadership")
            }
            Event::IsrWritten { partition, partition_epoch, members, .. }
            | Event::InSync { partition, partition_epoch, members, .. }
                if self.isrs.get(partition).is_none_or(|(known, _)| known < partition_epoch) =>
            {
                let faulty = healthy_replica(*partition).filter(|faulty| !members.contains(faulty));
                let previous = self.isrs.insert(*partition, (*partition_epoch, members.clone()));
                let was_member = |faulty: &BrokerId| previous.is_some_and(|(_, isr)| isr.contains(faulty));
                (partition, faulty.filter(was_member), "place in the ISR")
            }
            _ => return,
        };
        if let Some(faulty) = faulty {
            let name = context.name(*partition);
            report.violation(format!("{name}: broker {faulty} lost its {lost} to a fault of another disk"));
        }
    }

    fn check_failover(&self, (broker, disk): (BrokerId, usize), context: &Context, report: &mut Report) {
        if self.offline.get(&(broker, disk)).is_none_or(|since| context.now() < *since + FAILOVER) {
            return;
        }
        let on_disk = self.isrs.iter().filter(|(key, _)| context.placement.disk(broker, **key) == Some(disk));
        for (partition, (_, isr)) in on_disk {
            report.evaluated(FAILS_OVER);
            if isr.len() > 1 && isr.contains(&broker) {
                let name = context.name(*partition);
                report.violation(format!("{name}: broker {broker} is in the ISR with a failed directory"));
            }
        }
    }
}
