//! Generates candidates that each simplify one value of a scenario: a number becomes its minimum or moves
//! halfway there, and a choice becomes its simplest option. Repeating this until no candidate fails halves
//! every number as far as possible.
//!
//! The pass criteria (resource budgets and the quiesce time) are never changed.

use crate::scenario::liveness::Outage;
use crate::scenario::partition::BlockedLink;
use crate::scenario::settings::RunSettings;
use crate::scenario::transactions::{LATEST_VERSION, TransactionalClient};
use crate::scenario::{Action, ClientKind, Codec, Scenario, Trigger};
use sim_runtime::disk::DiskParams;
use sim_runtime::net::NetParams;
use std::collections::BTreeMap;

/// Minimum value size. A value must hold the producer number and a counter to be unique.
const VALUE_BYTES_MIN: u32 = 10;

/// All scenarios that differ from this one in one simpler value, each with that value's name.
pub fn simpler(scenario: &Scenario) -> Vec<(String, Scenario)> {
    let mut edits = Edits { scenario, found: Vec::new() };
    edits.settings();
    edits.replace("net", |s| &mut s.net, [NetParams::default()]);
    edits.replace("scheduler", |s| &mut s.scheduler, [None]);
    edits.liveness();
    edits.transactions();
    edits.replace("disk", |s| &mut s.disk, [DiskParams::default()]);
    edits.lower("shards", |s| &mut s.brokers.shards, 1);
    edits.replace("formatted", |s| &mut s.brokers.formatted, [false]);
    edits.replace("first_offset", |s| &mut s.extremes.first_offset, [0]);
    edits.lower("downtime_h", |s| &mut s.extremes.downtime_h, 0);
    edits.lower("duration_ms", |s| &mut s.duration_ms, 1);
    for (index, topic) in scenario.topology.topics.iter().enumerate() {
        edits.lower("partitions", move |s| &mut s.topology.topics[index].partitions, 1);
        edits.configs(&topic.configs, move |s| &mut s.topology.topics[index].configs);
    }
    edits.configs(&scenario.brokers.configs, |s| &mut s.brokers.configs);
    edits.replace("unreachable", |s| &mut s.brokers.unreachable, [Vec::new()]);
    for index in 0..scenario.clients.len() {
        edits.client(index);
    }
    for index in 0..scenario.faults.len() {
        edits.fault(index);
    }
    edits.found
}

type Configs = BTreeMap<String, String>;

struct Edits<'a> {
    scenario: &'a Scenario,
    found: Vec<(String, Scenario)>,
}

/// A number that can be lowered.
trait Number: Copy + PartialOrd {
    fn half_way(self, floor: Self) -> Self;
}

macro_rules! numbers {
    ($($number:ty)*) => {
        $(impl Number for $number {
            fn half_way(self, floor: $number) -> $number {
                floor + (self - floor) / 2
            }
        })*
    };
}

numbers!(u32 u64 i32);

/// The accessor of a field of the client at `$index`.
macro_rules! client_field {
    ($index:ident, $kind:ident, $field:ident) => {
        move |s: &mut Scenario| match &mut s.clients[$index].kind {
            ClientKind::$kind { $field, .. } => $field,
            other => panic!("{other:?} is not the expected client kind"),
        }
    };
}

impl Edits<'_> {
    /// Adds a candidate for each of `values`, which are ordered simplest first.
    fn replace<T: PartialEq>(
        &mut self,
        what: &str,
        field: impl Fn(&mut Scenario) -> &mut T,
        values: impl IntoIterator<Item = T>,
    ) {
        for value in values {
            let mut edited = self.scenario.clone();
            let place = field(&mut edited);
            if *place != value {
                *place = value;
                self.found.push((what.to_string(), edited));
            }
        }
    }

    /// Adds candidates with the field at `floor` and halfway to it.
    fn lower<T: Number>(&mut self, what: &str, field: impl Fn(&mut Scenario) -> &mut T, floor: T) {
        let mut own = self.scenario.clone();
        let value = *field(&mut own);
        if value <= floor {
            return;
        }
        self.replace(what, &field, [floor]);
        let half = value.half_way(floor);
        if half > floor {
            self.replace(what, &field, [half]);
        }
    }

    /// Lowers each numeric config to 1 and to half. A value that the broker rejects does not count as the
    /// failure.
    fn configs(&mut self, configs: &Configs, place: impl Fn(&mut Scenario) -> &mut Configs + Copy) {
        for (key, value) in configs {
            let Ok(value) = value.parse::<u64>() else { continue };
            for lower in [1, value / 2].into_iter().filter(|lower| (1..value).contains(lower)) {
                let text = lower.to_string();
                self.replace(key, |s| place(s).get_mut(key).expect("the key is still present"), [text]);
            }
        }
    }

    /// Adds candidates without the first half of the links, without the second half, and without each link.
    fn links(&mut self, place: impl Fn(&mut Scenario) -> &mut Vec<BlockedLink>) {
        let links = place(&mut self.scenario.clone()).clone();
        let half = links.len() / 2;
        let halves = [links[half..].to_vec(), links[..half].to_vec()].into_iter().filter(|_| half > 1);
        let without = |at: usize| [&links[..at], &links[at + 1..]].concat();
        self.replace("links", place, halves.chain((0..links.len()).map(without)));
    }

    /// Resets each setting to its default, and halves each number.
    fn settings(&mut self) {
        let (settings, defaults) = (self.scenario.settings, RunSettings::default().fields());
        for (name, value) in settings.changed() {
            let values = [Some(defaults[&name].clone()), value.as_u64().map(|number| (number / 2).into())];
            let simpler = values.into_iter().filter_map(|value| settings.with(&name, value?).ok());
            self.replace(&name, |s| &mut s.settings, simpler);
        }
    }

    fn liveness(&mut self) {
        let Some(phase) = &self.scenario.liveness else { return };
        macro_rules! of {
            ($field:ident) => {
                |s: &mut Scenario| &mut s.liveness.as_mut().expect("the phase is still present").$field
            };
        }
        self.replace("liveness", |s| &mut s.liveness, [None]);
        self.lower("after_ms", of!(after_ms), 0);
        self.replace("controller", of!(controller), [None]);
        if let Outage::Links(_) = phase.outage {
            self.links(|s| match s.liveness.as_mut().map(|phase| &mut phase.outage) {
                Some(Outage::Links(links)) => links,
                other => panic!("{other:?} has no links"),
            });
        }
    }

    fn client(&mut self, index: usize) {
        self.lower("burst", move |s| &mut s.clients[index].burst, 1);
        match &self.scenario.clients[index].kind {
            ClientKind::Producer { .. } => {
                self.lower("in_flight", client_field!(index, Producer, in_flight), 1);
                self.lower("partitions of a request", client_field!(index, Producer, partitions), 1);
                self.lower("batch_records", client_field!(index, Producer, batch_records), 1);
                self.lower("value_bytes", client_field!(index, Producer, value_bytes), VALUE_BYTES_MIN);
                self.lower("broken_ppm", client_field!(index, Producer, broken_ppm), 0);
                self.replace("codecs", client_field!(index, Producer, codecs), [vec![Codec::None]]);
            }
            ClientKind::Writer { .. } => {
                self.lower("in_flight", client_field!(index, Writer, in_flight), 1);
                self.lower("unanswered", client_field!(index, Writer, unanswered), 1);
                self.lower("batch_bytes", client_field!(index, Writer, batch_bytes), 1);
                self.lower("value_bytes", client_field!(index, Writer, value_bytes), VALUE_BYTES_MIN);
                self.replace("codec", client_field!(index, Writer, codec), [Codec::None]);
            }
            ClientKind::DuplicateProducer { .. } => self.duplicate_producer(index),
            ClientKind::Reader { .. } => {
                self.lower("partitions of a reader", client_field!(index, Reader, partitions), 1);
                self.lower("poll_records", client_field!(index, Reader, poll_records), 1);
            }
            ClientKind::TruncationDetector { .. } => {
                self.lower("polls", client_field!(index, TruncationDetector, polls), 1)
            }
            ClientKind::Consumer { .. } => {
                self.lower("polls", client_field!(index, Consumer, polls), 1);
                self.lower("partitions of a consumer", client_field!(index, Consumer, partitions), 1);
            }
            ClientKind::Creator { .. } => {
                self.lower("topics", client_field!(index, Creator, topics), 1);
                self.lower("deletes_percent", client_field!(index, Creator, deletes_percent), 0);
                self.lower("grows_percent", client_field!(index, Creator, grows_percent), 0);
            }
            ClientKind::Hostile { tricks } => {
                let alone: Vec<_> = tricks.iter().map(|trick| vec![*trick]).collect();
                if alone.len() > 1 {
                    self.replace("tricks", client_field!(index, Hostile, tricks), alone);
                }
            }
            ClientKind::Member { .. } => {
                self.replace("cooperative", client_field!(index, Member, cooperative), [false]);
                self.replace("named", client_field!(index, Member, named), [false]);
                self.lower("poll_records", client_field!(index, Member, poll_records), 1);
                self.replace("commit_polls", client_field!(index, Member, commit_polls), [1]);
            }
            ClientKind::Reassigner { .. } => {
                self.lower("cancels_percent", client_field!(index, Reassigner, cancels_percent), 0)
            }
            ClientKind::Staller { .. } => {
                self.lower("connections", client_field!(index, Staller, connections), 1);
                self.replace("reconnects", client_field!(index, Staller, reconnects), [false]);
            }
            ClientKind::Transactional(TransactionalClient::Producer(_)) => self.transactional_producer(index),
            ClientKind::OffsetMonitor { .. }
            | ClientKind::Transactional(_)
            | ClientKind::Administrator(_)
            | ClientKind::Probe { .. }
            | ClientKind::Auditor { .. }
            | ClientKind::ZombieCommitter
            | ClientKind::TopicRecreator
            | ClientKind::Setter { .. }
            | ClientKind::Lister
            | ClientKind::ConfigAdmin
            | ClientKind::Deleter => {}
        }
    }

    fn duplicate_producer(&mut self, index: usize) {
        self.lower("unanswered", client_field!(index, DuplicateProducer, unanswered), 1);
        self.replace("first_sequence", client_field!(index, DuplicateProducer, first_sequence), [0]);
        self.replace("epoch", client_field!(index, DuplicateProducer, epoch), [0]);
        self.lower("late_percent", client_field!(index, DuplicateProducer, late_percent), 1);
        self.lower("batch_records", client_field!(index, DuplicateProducer, batch_records), 1);
        self.lower("value_bytes", client_field!(index, DuplicateProducer, value_bytes), VALUE_BYTES_MIN);
    }

    fn transactional_producer(&mut self, index: usize) {
        macro_rules! of {
            ($field:ident) => {
                move |s: &mut Scenario| match &mut s.clients[index].kind {
                    ClientKind::Transactional(TransactionalClient::Producer(producer)) => {
                        &mut producer.$field
                    }
                    other => panic!("{other:?} is not a transactional producer"),
                }
            };
        }
        self.lower("records of a transaction", of!(records), 1);
        self.replace("abort_percent", of!(abort_percent), [0]);
        self.replace("stall_percent", of!(stall_percent), [0]);
        self.replace("late_percent", of!(late_percent), [0]);
        self.replace("library", of!(library), [false]);
    }

    fn transactions(&mut self) {
        if self.scenario.transactions.is_none() {
            return;
        }
        macro_rules! of {
            ($field:ident) => {
                |s: &mut Scenario| &mut s.transactions.as_mut().expect("the table is still present").$field
            };
        }
        if !self.scenario.clients.iter().any(|client| matches!(client.kind, ClientKind::Transactional(_))) {
            self.replace("transactions", |s| &mut s.transactions, [None]);
        }
        self.replace("first_epoch", of!(first_epoch), [0]);
        self.replace("transaction.version", of!(version), [LATEST_VERSION]);
    }

    fn fault(&mut self, index: usize) {
        let fault = &self.scenario.faults[index];
        self.lower("fault duration", move |s| s.faults[index].action.duration_ms_mut(), 1);
        if let Action::Partition { .. } = fault.action {
            self.links(move |s| match &mut s.faults[index].action {
                Action::Partition { partition, .. } => &mut partition.links,
                other => panic!("{other:?} has no links"),
            });
        }
        macro_rules! of {
            ($field:ident) => {
                move |s: &mut Scenario| match &mut s.faults[index].trigger {
                    Trigger::Event { $field, .. } => $field,
                    Trigger::At(_) => panic!("the trigger is not an event trigger"),
                }
            };
        }
        if let Trigger::Event { .. } = fault.trigger {
            self.replace("since", of!(since), [None]);
            self.replace("during", of!(during), [None]);
            self.lower("from_ms", of!(from_ms), 0);
            self.lower("nth", of!(nth), 1);
            self.lower("after_us", of!(after_us), 0);
        }
    }
}

#[cfg(test)]
#[path = "simplify_test.rs"]
mod tests;
