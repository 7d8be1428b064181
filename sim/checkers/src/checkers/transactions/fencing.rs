//! Invariant I64: a fenced producer changes nothing. The coordinator gives out each epoch once and each
//! producer ID to one transactional ID.
//!
//! A producer is fenced once InitProducerId has returned a later epoch for its transactional ID. Only
//! requests that were first sent after that count, because a broker may acknowledge a retry as a duplicate.

use super::{Observed, ProducerEpoch, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use model::Instant;
use std::collections::BTreeMap;

const UNIQUE_EPOCH: Rule = Rule::new(
    "unique_epoch",
    "Each epoch is given out once and can be fenced. A producer id belongs to one transactional ID.",
);
const FENCED: Rule = Rule::new("fenced", "A fenced producer writes and commits nothing.");

/// The state of the `fencing` checker.
#[derive(Default)]
pub struct Fencing {
    /// The client that got each epoch, and when.
    granted: BTreeMap<ProducerEpoch, (String, Instant)>,
    /// The transactional ID of each producer ID.
    owners: BTreeMap<i64, String>,
    /// The successful InitProducerId requests of each transactional ID.
    inits: BTreeMap<String, Vec<Init>>,
}

struct Init {
    began: Instant,
    ended: Instant,
    producer: ProducerEpoch,
}

impl Checker for Fencing {
    identify!("fencing", "I64", [UNIQUE_EPOCH, FENCED]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((client, began, observed)) = observed(seen) else { return };
        match observed {
            Observed::Granted { id, producer, fences } => {
                report.evaluated(UNIQUE_EPOCH);
                if let Some((other, _)) = self.granted.insert(*producer, (client.to_string(), context.now()))
                {
                    report.violation(format!("{client} got {producer}, which {other} got before"));
                }
                if let Some(other) = self.owners.insert(producer.id, id.clone()).filter(|other| other != id) {
                    report.violation(format!("{id} has {producer}, whose ID belongs to {other}"));
                }
                // The coordinator needs the last epoch to fence the producer.
                if !(0..i16::MAX).contains(&producer.epoch) {
                    report.violation(format!("{client} got {producer}, which cannot be fenced"));
                }
                if *fences {
                    let init = Init { began, ended: context.now(), producer: *producer };
                    self.inits.entry(id.clone()).or_default().push(init);
                }
            }
            Observed::Accepted { transaction: name, api } => {
                let transaction = &context.transactions.transactions[name];
                let producer = transaction.producer;
                let Some((_, granted)) = self.granted.get(&producer) else { return };
                report.evaluated(FENCED);
                let is_later = |init: &Init| match init.producer.id == producer.id {
                    true => init.producer.epoch > producer.epoch,
                    false => init.began > *granted,
                };
                let mut inits = self.inits.get(&transaction.id).into_iter().flatten();
                if let Some(init) = inits.find(|init| init.ended < began && is_later(init)) {
                    report.violation(format!(
                        "{api} of {name} was accepted with {producer}, after {} got {}",
                        transaction.id, init.producer
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "fencing_test.rs"]
mod tests;
