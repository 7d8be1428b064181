//! Invariant I4: per producer and partition, acknowledged batches are in the log in send order.
//!
//! An idempotent producer ensures this with sequence numbers. A non-idempotent producer uses one connection
//! at a time and never resends a batch that may have been applied, and a broker handles a connection's
//! requests in order. So the invariant holds with any number of requests in flight. Unacknowledged batches
//! may be at any offset, because a broker may read a closed connection's bytes late.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::{Checker, Outcome, Report, Rule, Seen};
use crate::history::{Call, Reply};
use std::collections::BTreeMap;

const SEND_ORDER: Rule =
    Rule::new("send_order", "A producer's acknowledged records are stored in send order.");

/// For one producer and partition: the base offset of each acknowledged batch, by its first counter.
type Sends = BTreeMap<u64, Sent>;

#[derive(Clone, Copy)]
struct Sent {
    base: i64,
    era: u32,
}

/// The state of the `order` checker.
#[derive(Default)]
pub struct Order {
    sends: BTreeMap<(u32, TopicPartition), Sends>,
}

impl Checker for Order {
    identify!("order", "I4", [SEND_ORDER]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Done(operation, Outcome::Ok(Reply::Produced { base })) = seen else { return };
        let Call::Produce { topic, partition, values, .. } = &operation.call else { return };
        let Some(first) = values.first().filter(|_| *base >= 0 && context.binding(operation, topic)) else {
            return;
        };
        let era = context.era(topic);
        let tp = (topic.clone(), *partition);
        let sends = self.sends.entry((first.client, tp.clone())).or_default();
        // A leader that has skipped this batch or a later one cannot recognize a retry.
        if sends.range(first.counter..).any(|(_, sent)| context.leader_skipped(&tp, sent.base)) {
            return;
        }
        let before = sends.range(..first.counter).next_back();
        let after = sends.range(first.counter + 1..).next();
        for (counter, sent, later) in before
            .map(|(c, s)| (c, s, false))
            .into_iter()
            .chain(after.map(|(c, s)| (c, s, true)))
            .filter(|(_, sent, _)| sent.era == era)
        {
            report.evaluated(SEND_ORDER);
            if (sent.base > *base) != later {
                report.violation(format!(
                    "{topic}-{partition}: records of producer {} are out of order: {counter} is at \
                     offset {} and {} is at offset {base}",
                    first.client, sent.base, first.counter
                ));
            }
        }
        sends.insert(first.counter, Sent { base: *base, era });
    }
}

#[cfg(test)]
#[path = "order_test.rs"]
mod tests;
