//! I13: whoever is in sync has everything that is committed, in stable storage where the topic promises that.
//!
//! A leader tells who is in sync, and how far it has committed; each replica tells how far its log goes, and how far it is
//! synced. What a machine without power or with an empty disk had is not asked for: it leaves the ISR before it comes back.
//!
//! Looked at when a leader commits, when it says who is in sync, where all that was ever committed counts, also what it does
//! not know of yet, and when one of those that are in sync cuts its log.
//!
//! The controller elects by what it has written itself, of which the leader may hear late. So whatever a leader commits before it
//! does must be on those as well whom the controller has taken in.
//!
//! Who has set its log aside, and begins anew, must not be one of those. What is said in earlier epochs is of the log that it had.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Seen};
use crate::history::Note;
use ::runtime::Event;
use model::{BrokerId, LeaderEpoch, Offset, PartitionEpoch, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};

/// A replica's log, as far as it was told of.
#[derive(Clone, Copy, Default)]
struct Ends {
    log: Offset,
    synced: Offset,
}

/// See the file's header.
#[derive(Default)]
pub struct InSync {
    replicas: BTreeMap<(i32, PartitionKey), Ends>,
    members: BTreeMap<PartitionKey, Account>,
    written: BTreeMap<PartitionKey, Written>,
    /// How far any leader has committed, and in which era.
    committed: BTreeMap<PartitionKey, (Offset, u32)>,
    /// Replicas whose logs were set aside.
    left: BTreeSet<(i32, PartitionKey)>,
    /// Those that have begun anew since, and in which epoch.
    anew: BTreeMap<(i32, PartitionKey), LeaderEpoch>,
    /// Brokers that have lost what they had synced: their disks lied, or were replaced.
    robbed: BTreeSet<i32>,
}

/// Who is in sync, in the words of the leader of the latest epoch. Who learns late that it led before says so, and nothing
/// that it does counts any more.
struct Account {
    epoch: LeaderEpoch,
    partition_epoch: PartitionEpoch,
    leader: i32,
    members: BTreeSet<i32>,
    /// Those of them that have lost what they had, as their leader is yet to hear.
    without: BTreeSet<i32>,
}

/// Who is in sync, in the words of the controller.
struct Written {
    epoch: LeaderEpoch,
    partition_epoch: PartitionEpoch,
    /// Without those that have lost what they had since: they are to leave.
    members: BTreeSet<i32>,
}

impl Checker for InSync {
    fn name(&self) -> &'static str {
        "in_sync"
    }

    fn invariant(&self) -> &'static str {
        "I13"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Seen::Note(Note::DiskLied { broker } | Note::Wiped { broker }) = seen {
            self.robbed.insert(*broker);
        }
        match seen {
            Seen::Note(Note::PowerLost { broker } | Note::Wiped { broker }) => {
                self.replicas.retain(|(of, _), _| of != broker);
                for account in self.members.values_mut().filter(|account| account.members.contains(broker)) {
                    account.without.insert(*broker);
                }
                for written in self.written.values_mut() {
                    written.members.remove(broker);
                }
            }
            Seen::Event { broker, event } => self.event(*broker, event, context, report),
            _ => {}
        }
    }
}

impl InSync {
    fn event(&mut self, broker: i32, event: &Event, context: &Context, report: &mut Report) {
        match event {
            Event::Recovered { partition, end, .. } => {
                self.replicas.insert((broker, *partition), Ends { log: end.0, synced: Offset::ZERO });
            }
            Event::BecameFollower { partition, epoch, .. } | Event::BecameLeader { partition, epoch }
                if self.left.remove(&(broker, *partition)) =>
            {
                self.begins_anew(broker, *partition, *epoch, context, report);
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
                *ends = Ends { log: end.0, synced: ends.synced.min(end.0) };
                self.cut(broker, *partition, end.0, context, report);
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
                let mut without = before.map(|before| &before.without & &members).unwrap_or_default();
                // Whoever leads has what counts: `complete_leader` sees to that.
                without.remove(&broker);
                let (epoch, partition_epoch) = (*epoch, *partition_epoch);
                let account = Account { epoch, partition_epoch, leader: broker, members, without };
                self.told(*partition, &account, context, report);
                self.members.insert(*partition, account);
            }
            Event::IsrWritten { partition, epoch, partition_epoch, members } => {
                let known = self.written.get(partition);
                if known.is_none_or(|known| known.partition_epoch < *partition_epoch) {
                    let (epoch, partition_epoch, members) = (*epoch, *partition_epoch, ids(members));
                    self.written.insert(*partition, Written { epoch, partition_epoch, members });
                }
            }
            Event::HighWatermark { partition, to } => {
                self.committed(broker, *partition, *to, context, report)
            }
            _ => {}
        }
    }

    /// How far all leaders so far have committed, as far as it binds.
    fn bound(&self, partition: PartitionKey, context: &Context) -> Offset {
        let era = context.era_by_id(partition);
        let known = self.committed.get(&partition).filter(|(_, of)| Some(*of) == era);
        known.map_or(Offset::ZERO, |(to, _)| *to)
    }

    /// How far a replica has what its topic promises; `None` while nothing is known of it.
    fn has(&self, broker: i32, partition: PartitionKey, durable: bool) -> Option<Offset> {
        let ends = self.replicas.get(&(broker, partition))?;
        Some(if durable { ends.synced } else { ends.log })
    }

    /// A broker has set aside what it had of a partition, and has a replica of it again.
    fn begins_anew(
        &mut self,
        broker: i32,
        partition: PartitionKey,
        epoch: LeaderEpoch,
        context: &Context,
        report: &mut Report,
    ) {
        self.anew.insert((broker, partition), epoch);
        let bound = self.bound(partition, context);
        let end = self.has(broker, partition, false).unwrap_or_default();
        let written = self.written.get(&partition).filter(|written| written.epoch >= epoch);
        if end < bound && written.is_some_and(|written| written.members.contains(&broker)) {
            report.violation(format!(
                "{}: broker {broker}, which is in sync, begins anew with a log that ends at {end}; {bound} was committed",
                context.name(partition)
            ));
        }
    }

    /// Whether what is said of a replica in an epoch is of the log that it has now.
    fn is_meant(&self, broker: i32, partition: PartitionKey, epoch: LeaderEpoch) -> bool {
        self.anew.get(&(broker, partition)).is_none_or(|anew| *anew <= epoch)
    }

    /// A leader says who is in sync.
    fn told(&self, partition: PartitionKey, account: &Account, context: &Context, report: &mut Report) {
        let Some(durable) = context.durable_by_id(partition) else { return };
        let bound = self.bound(partition, context);
        let meant = |member: &&i32| self.is_meant(**member, partition, account.epoch);
        for member in account.members.difference(&account.without).filter(meant) {
            if let Some(has) = self.has(*member, partition, durable).filter(|has| *has < bound) {
                report.violation(format!(
                    "{}: broker {} counts broker {member} as in sync, which has {}up to {has}; {bound} was committed",
                    context.name(partition),
                    account.leader,
                    if durable { "synced " } else { "" }
                ));
            }
        }
    }

    /// A broker has cut its log.
    fn cut(&self, broker: i32, partition: PartitionKey, end: Offset, context: &Context, report: &mut Report) {
        let Some(account) = self.members.get(&partition) else { return };
        if !self.is_meant(broker, partition, account.epoch) {
            return;
        }
        let bound = self.bound(partition, context);
        if end < bound && account.members.contains(&broker) && !account.without.contains(&broker) {
            report.violation(format!(
                "{}: broker {broker}, which is in sync, cuts its log at {end}; {bound} was committed",
                context.name(partition)
            ));
        }
    }

    /// A broker says how far is committed.
    fn committed(
        &mut self,
        broker: i32,
        partition: PartitionKey,
        to: Offset,
        context: &Context,
        report: &mut Report,
    ) {
        let (Some(account), Some(durable)) = (self.members.get(&partition), context.durable_by_id(partition))
        else {
            return;
        };
        if account.leader != broker {
            return;
        }
        // A page cache is gone with the power; what was synced is not, where the disk is true.
        let counts = |member: &&i32| {
            self.is_meant(**member, partition, account.epoch)
                && (durable && !self.robbed.contains(*member) || !account.without.contains(*member))
        };
        for member in account.members.iter().filter(counts) {
            let Some(has) = self.has(*member, partition, durable).filter(|has| *has < to) else { continue };
            report.violation(format!(
                "{}: broker {broker} commits up to {to}; broker {member}, which is in sync, has {}up to {has}",
                context.name(partition),
                if durable { "synced " } else { "" }
            ));
        }
        let newer = |written: &&Written| {
            written.epoch == account.epoch && written.partition_epoch > account.partition_epoch
        };
        let written = self.written.get(&partition).filter(newer);
        for member in written.iter().flat_map(|written| written.members.difference(&account.members)) {
            let Some(has) = self.has(*member, partition, durable).filter(|has| *has < to) else { continue };
            report.violation(format!(
                "{}: broker {broker} commits up to {to}; broker {member}, which the controller has taken into the ISR, \
                 has {}up to {has}",
                context.name(partition),
                if durable { "synced " } else { "" }
            ));
        }
        let era = context.era_by_id(partition).unwrap_or_default();
        let committed = self.committed.entry(partition).or_insert((to, era));
        *committed = if committed.1 == era { (committed.0.max(to), era) } else { (to, era) };
    }
}

fn ids(members: &[BrokerId]) -> BTreeSet<i32> {
    members.iter().map(|id| id.0).collect()
}

#[cfg(test)]
#[path = "in_sync_test.rs"]
mod tests;
