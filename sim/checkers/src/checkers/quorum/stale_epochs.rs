//! Invariant I20: a node that acts in a stale epoch changes nothing.
//!
//! * Metadata quorum: a batch is first written by the leader of its epoch, while it is still the leader.
//!   Other nodes append only what that leader wrote, and each offset is written once per epoch.
//! * Brokers: metadata records about a broker's state or its producer ID blocks carry the epoch of its
//!   current registration. Broker epochs increase.
//!
//! The checker cannot detect a controller that accepts an old incarnation's heartbeat as current, because the
//! resulting record has the current epoch. `one_log` checks the epochs of partitions and producers.

use super::committed::METADATA;
use crate::checkers::context::Context;
use crate::checkers::{Batch, Checker, Metadata, Report, Rule, Seen};
use crate::history::Note;
use model::{BrokerId, LeaderEpoch, Offset, Uuid};
use records::metadata::MetadataRecord;
use runtime::Event;
use std::collections::BTreeMap;

const BATCHES: Rule = Rule::new(
    "batches",
    "A metadata batch was first written by the leader of its epoch, while it was the leader.",
);
const BROKER_EPOCHS: Rule = Rule::new(
    "broker_epochs",
    "Broker epochs increase, and a record about a broker has the epoch of its current registration.",
);

/// The state of the `stale_epochs` checker.
#[derive(Default)]
pub struct StaleEpochs {
    /// The epoch that each broker leads now.
    leading: BTreeMap<BrokerId, LeaderEpoch>,
    /// The leader of each epoch.
    leaders: BTreeMap<LeaderEpoch, BrokerId>,
    /// The batches written, by epoch and base offset.
    written: BTreeMap<(LeaderEpoch, Offset), Batch>,
}

impl Checker for StaleEpochs {
    identify!("stale_epochs", "I20", [BATCHES, BROKER_EPOCHS]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        match seen {
            Seen::Event { broker, event } => self.event(*broker, event, report),
            Seen::Replayed { broker, metadata, .. } => {
                for batch in &metadata.batches {
                    // The epoch's leader may have died between the write and its event.
                    let own = self.leaders.get(&batch.epoch) == Some(broker);
                    self.check_batch(*broker, *batch, own, report);
                }
                check_registrations(*broker, metadata, report);
            }
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                self.leading.remove(&BrokerId(*broker));
            }
            _ => {}
        }
    }
}

impl StaleEpochs {
    fn event(&mut self, broker: BrokerId, event: &Event, report: &mut Report) {
        match event {
            Event::BecameLeader { partition: METADATA, epoch } => {
                self.leading.insert(broker, *epoch);
                self.leaders.entry(*epoch).or_insert(broker);
            }
            Event::Resigned { partition: METADATA, .. }
            | Event::BecameFollower { partition: METADATA, .. } => {
                self.leading.remove(&broker);
            }
            Event::Appended { partition: METADATA, epoch, base, end, crc } => {
                let batch = Batch { base: *base, end: end.0, epoch: *epoch, crc: *crc };
                let leads = self.leading.get(&broker) == Some(epoch);
                self.check_batch(broker, batch, leads, report);
            }
            _ => {}
        }
    }

    /// Checks a batch in a broker's log. `own` is whether the broker may have written it as leader.
    fn check_batch(&mut self, broker: BrokerId, batch: Batch, own: bool, report: &mut Report) {
        let Batch { epoch, base, .. } = batch;
        report.evaluated(BATCHES);
        match self.written.get(&(epoch, base)) {
            Some(written) if *written == batch => {}
            Some(written) => report.violation(format!(
                "broker {broker} has {batch:?}, but {written:?} was written at that offset in the same \
                 epoch"
            )),
            None if own => _ = self.written.insert((epoch, base), batch),
            None => {
                let leader = self.leaders.get(&epoch).map(|id| id.0);
                report.violation(format!(
                    "broker {broker} has {batch:?}, which the leader of epoch {epoch} ({leader:?}) did \
                     not write"
                ));
            }
        }
    }
}

/// Checks the broker epochs in a metadata log, starting from its first snapshot if the log does not start at
/// 0.
fn check_registrations(broker: BrokerId, metadata: &Metadata, report: &mut Report) {
    let first = metadata.snapshots.iter().find(|snapshot| snapshot.end >= metadata.start);
    let first = first.filter(|_| metadata.start > Offset::ZERO);
    let (from, base) = first.map_or((metadata.start, &[][..]), |first| (first.end, &first.records));
    if first.is_none() && metadata.start > Offset::ZERO {
        return;
    }
    let end = metadata.batches.last().map_or(from, |last| last.end.max(from));
    let Some(later_records) = metadata.between(from, end) else { return };
    let mut registered: BTreeMap<i32, (i64, Uuid)> = BTreeMap::new();
    let records = base.iter().map(|record| (from, record)).chain(later_records);
    for (offset, record) in records {
        let (id, epoch) = match record {
            MetadataRecord::RegisterBroker(record) => {
                let now = (record.broker_epoch, record.incarnation_id);
                let before = registered.insert(record.broker_id, now);
                // A broker that got no response registers again with the same incarnation ID.
                if before.is_some_and(|before| before.0 >= now.0 && before != now) {
                    report.violation(format!(
                        "broker {broker}, offset {offset}: broker {} is registered in epoch {}, after {before:?}",
                        record.broker_id, record.broker_epoch
                    ));
                }
                continue;
            }
            MetadataRecord::FenceBroker(record) => (record.id, record.epoch),
            MetadataRecord::UnfenceBroker(record) => (record.id, record.epoch),
            MetadataRecord::BrokerRegistrationChange(record) => (record.broker_id, record.broker_epoch),
            MetadataRecord::UnregisterBroker(record) => (record.broker_id, record.broker_epoch),
            MetadataRecord::ProducerIds(record) if record.broker_id >= 0 => {
                (record.broker_id, record.broker_epoch)
            }
            _ => continue,
        };
        report.evaluated(BROKER_EPOCHS);
        if registered.get(&id).map(|(epoch, _)| *epoch) != Some(epoch) {
            report.violation(format!(
                "broker {broker}, offset {offset}: {record:?} has a stale broker epoch; the current \
                 registration is {:?}",
                registered.get(&id)
            ));
        }
        if matches!(record, MetadataRecord::UnregisterBroker(_)) {
            registered.remove(&id);
        }
    }
}

#[cfg(test)]
#[path = "stale_epochs_test.rs"]
mod tests;
