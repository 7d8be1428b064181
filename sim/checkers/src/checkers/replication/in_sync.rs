//! Invariant I13: every ISR member has all committed records, and has fsynced them if the topic is durable.
//!
//! Leaders report the ISR and the high watermark; each replica reports its log end offset and durable end
//! offset. A broker that lost power or its disk is exempt, because it leaves the ISR before it returns.
//!
//! The check runs when a leader advances the high watermark, when an ISR member truncates its log, and when a
//! leader reports the ISR. The last case covers everything ever committed, even if that leader does not know
//! of it yet.
//!
//! The controller elects from the ISR that it has written, and the leader may learn of that ISR late. So
//! records that the leader commits in the meantime must also be on the replicas that the controller has
//! added.
//!
//! A replica that has given up its log and restarts from a shorter one must not be in that ISR. Reports
//! from earlier epochs refer to its old log.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;
use model::{BrokerId, LeaderEpoch, Offset, PartitionEpoch, PartitionKey};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

const MEMBERS: Rule =
    Rule::new("members", "An ISR member has all committed records, fsynced in a durable topic.");
const COMMIT: Rule = Rule::new("commit", "A leader commits only what every member of its ISR has.");
const PENDING_MEMBERS: Rule = Rule::new(
    "pending_members",
    "A leader also waits for a replica that the controller has added to the ISR without its knowledge.",
);
const TRUNCATION: Rule = Rule::new("truncation", "An ISR member truncates no committed record.");
const RECREATED_LOG: Rule = Rule::new("recreated_log", "A replica that recreates its log is not in the ISR.");

/// A replica's reported log end offset and durable end offset.
#[derive(Clone, Copy, Default)]
struct ReplicaOffsets {
    log: Offset,
    synced: Offset,
}

/// The state of the `in_sync` checker.
#[derive(Default)]
pub struct InSync {
    replicas: BTreeMap<(BrokerId, PartitionKey), ReplicaOffsets>,
    members: BTreeMap<PartitionKey, LeaderIsr>,
    written: BTreeMap<PartitionKey, ControllerIsr>,
    /// Replicas whose logs were removed or given up as corrupt.
    left: BTreeSet<(BrokerId, PartitionKey)>,
    /// Replicas that have been recreated since, and the leader epoch in which they were.
    recreated: BTreeMap<(BrokerId, PartitionKey), LeaderEpoch>,
}

/// The ISR as reported by the leader of the latest epoch. Late reports from earlier leaders are ignored.
struct LeaderIsr {
    epoch: LeaderEpoch,
    partition_epoch: PartitionEpoch,
    leader: BrokerId,
    members: BTreeSet<BrokerId>,
    /// Members that have lost data, although the leader does not know it yet.
    lost_data: BTreeSet<BrokerId>,
}

/// The ISR as written by the controller.
struct ControllerIsr {
    epoch: LeaderEpoch,
    partition_epoch: PartitionEpoch,
    /// The members, excluding those that have since lost data and must leave the ISR.
    members: BTreeSet<BrokerId>,
}

impl Checker for InSync {
    identify!("in_sync", "I13", [MEMBERS, COMMIT, PENDING_MEMBERS, TRUNCATION, RECREATED_LOG]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Note(Note::PowerLost { broker } | Note::Wiped { broker }) => {
                self.replicas.retain(|(id, _), _| id.0 != *broker);
                for isr in self.members.values_mut().filter(|isr| isr.members.contains(&BrokerId(*broker))) {
                    isr.lost_data.insert(BrokerId(*broker));
                }
                for written in self.written.values_mut() {
                    written.members.remove(&BrokerId(*broker));
                }
            }
            Seen::Event { broker, event } => self.event(*broker, event, context, report),
            _ => {}
        }
    }
}

impl InSync {
    fn event(&mut self, broker: BrokerId, event: &Event, context: &Context, report: &mut Report) {
        match event {
            Event::Recovered { partition, end, .. } => {
                self.replicas
                    .insert((broker, *partition), ReplicaOffsets { log: end.0, synced: Offset::ZERO });
            }
            Event::BecameFollower { partition, epoch, .. } | Event::BecameLeader { partition, epoch }
                if self.left.remove(&(broker, *partition)) =>
            {
                self.check_recreated(broker, *partition, *epoch, context, report);
            }
            Event::Appended { partition, end, .. } => {
                self.replicas.entry((broker, *partition)).or_default().log = end.0;
            }
            Event::Left { partition } => {
                self.replicas.remove(&(broker, *partition));
                self.left.insert((broker, *partition));
            }
            Event::Truncated { partition, end } => {
                let ends = self.replicas.entry((broker, *partition)).or_default();
                *ends = ReplicaOffsets { log: end.0, synced: ends.synced.min(end.0) };
                self.check_truncation(broker, *partition, end.0, context, report);
            }
            Event::Synced { partition, end } => {
                self.replicas.entry((broker, *partition)).or_default().synced = end.0;
            }
            Event::InSync { partition, epoch, partition_epoch, members } => {
                let before = self.members.get(partition);
                if before.is_some_and(|before| before.epoch > *epoch) {
                    return;
                }
                let members = ids(members);
                let mut lost_data = before.map(|before| &before.lost_data & &members).unwrap_or_default();
                // The leader's log is authoritative; `records_kept` checks it.
                lost_data.remove(&broker);
                let (epoch, partition_epoch) = (*epoch, *partition_epoch);
                let isr = LeaderIsr { epoch, partition_epoch, leader: broker, members, lost_data };
                self.check_isr(*partition, &isr, context, report);
                self.members.insert(*partition, isr);
            }
            Event::IsrWritten { partition, epoch, partition_epoch, members } => {
                let known = self.written.get(partition);
                if known.is_none_or(|known| known.partition_epoch < *partition_epoch) {
                    let (epoch, partition_epoch, members) = (*epoch, *partition_epoch, ids(members));
                    self.written.insert(*partition, ControllerIsr { epoch, partition_epoch, members });
                }
            }
            Event::HighWatermark { partition, to } => {
                self.committed(broker, *partition, *to, context, report)
            }
            _ => {}
        }
    }

    /// A replica's durable end offset if `durable`, otherwise its log end offset; `None` if it has reported
    /// nothing.
    fn end_offset(&self, broker: BrokerId, partition: PartitionKey, durable: bool) -> Option<Offset> {
        let ends = self.replicas.get(&(broker, partition))?;
        Some(if durable { ends.synced } else { ends.log })
    }

    /// Checks a replica that was recreated after its log was removed.
    fn check_recreated(
        &mut self,
        broker: BrokerId,
        partition: PartitionKey,
        epoch: LeaderEpoch,
        context: &Context,
        report: &mut Report,
    ) {
        self.recreated.insert((broker, partition), epoch);
        let bound = context.records.committed_end(partition);
        let end = self.end_offset(broker, partition, false).unwrap_or_default();
        let written = self.written.get(&partition).filter(|written| written.epoch >= epoch);
        report.evaluated_if(end < bound, RECREATED_LOG);
        if end < bound && written.is_some_and(|written| written.members.contains(&broker)) {
            report.violation(format!(
                "{}: ISR member {broker} recreated its log with end offset {end}, but records up to \
                 {bound} were committed",
                context.name(partition)
            ));
        }
    }

    /// Whether a report from `epoch` refers to the replica's current log, of which no fault has changed a
    /// file.
    fn refers_to_current_log(
        &self,
        replica: (BrokerId, PartitionKey),
        epoch: LeaderEpoch,
        context: &Context,
    ) -> bool {
        self.recreated.get(&replica).is_none_or(|recreated_in| *recreated_in <= epoch)
            && !context.records.has_lost_files(replica.0, replica.1)
    }

    /// Checks the ISR that a leader reports.
    fn check_isr(&self, partition: PartitionKey, isr: &LeaderIsr, context: &Context, report: &mut Report) {
        let Some(durable) = context.durable_by_id(partition) else { return };
        let bound = context.records.committed_end(partition);
        let is_current =
            |member: &&BrokerId| self.refers_to_current_log((**member, partition), isr.epoch, context);
        for member in isr.members.difference(&isr.lost_data).filter(is_current) {
            report.evaluated(MEMBERS);
            if let Some(has) = self.end_offset(*member, partition, durable).filter(|has| *has < bound) {
                report.violation(format!(
                    "{}: leader {} has broker {member} in the ISR, which has {}up to {has}, but \
                     records up to {bound} were committed",
                    context.name(partition),
                    isr.leader,
                    if durable { "synced " } else { "" }
                ));
            }
        }
    }

    /// Checks a truncation.
    fn check_truncation(
        &self,
        broker: BrokerId,
        partition: PartitionKey,
        end: Offset,
        context: &Context,
        report: &mut Report,
    ) {
        let Some(isr) = self.members.get(&partition) else { return };
        if !self.refers_to_current_log((broker, partition), isr.epoch, context) {
            return;
        }
        let bound = context.records.committed_end(partition);
        report.evaluated_if(isr.members.contains(&broker) && !isr.lost_data.contains(&broker), TRUNCATION);
        if end < bound && isr.members.contains(&broker) && !isr.lost_data.contains(&broker) {
            report.violation(format!(
                "{}: ISR member {broker} truncated its log to {end}, but records up to {bound} were \
                 committed",
                context.name(partition)
            ));
        }
    }

    /// Checks a new high watermark.
    fn committed(
        &mut self,
        broker: BrokerId,
        partition: PartitionKey,
        to: Offset,
        context: &Context,
        report: &mut Report,
    ) {
        let (Some(isr), Some(durable)) = (self.members.get(&partition), context.durable_by_id(partition))
        else {
            return;
        };
        if isr.leader != broker {
            return;
        }
        // A power loss discards the page cache, but fsynced data survives.
        let counts = |member: &&BrokerId| {
            self.refers_to_current_log((**member, partition), isr.epoch, context)
                && (durable || !isr.lost_data.contains(*member))
        };
        for member in isr.members.iter().filter(counts) {
            report.evaluated(COMMIT);
            let Some(has) = self.end_offset(*member, partition, durable).filter(|has| *has < to) else {
                continue;
            };
            report.violation(format!(
                "{}: broker {broker} committed up to {to}, but ISR member {member} has {}up to {has}",
                context.name(partition),
                if durable { "synced " } else { "" }
            ));
        }
        let newer = |written: &&ControllerIsr| {
            written.epoch == isr.epoch && written.partition_epoch > isr.partition_epoch
        };
        let written = self.written.get(&partition).filter(newer);
        for member in written.iter().flat_map(|written| written.members.difference(&isr.members)) {
            report.evaluated(PENDING_MEMBERS);
            let Some(has) = self.end_offset(*member, partition, durable).filter(|has| *has < to) else {
                continue;
            };
            report.violation(format!(
                "{}: broker {broker} committed up to {to}, but broker {member}, which the controller \
                 added to the ISR, has {}up to {has}",
                context.name(partition),
                if durable { "synced " } else { "" }
            ));
        }
    }
}

fn ids(members: &[BrokerId]) -> BTreeSet<BrokerId> {
    members.iter().copied().collect()
}

#[cfg(test)]
#[path = "in_sync_test.rs"]
mod tests;
