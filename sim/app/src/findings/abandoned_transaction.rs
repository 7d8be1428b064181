//! `abandoned_transaction`: a producer wrote in a transaction and never sent EndTxn.
//!
//! A crash leaves a transaction open in any application. That is a mistake only if the transaction then
//! blocks consumers for long, and a service has started again with another transactional ID.

use super::transactions::{Transaction, Transactions};
use super::{Finding, Step};
use crate::bridge::COMMAND;

/// With such a timeout, an application relies on the coordinator to abort, as Kafka Streams does (KIP-447).
const SHORT_TIMEOUTS_MS: std::ops::RangeInclusive<i32> = 1..=30_000;

const REMEDY: &str = "Commit or abort the transaction on every path, including errors and shutdown. Until it \
                      ends or transaction.timeout.ms passes, it blocks consumers with \
                      isolation.level=read_committed.";
const REMEDY_AFTER_KILL: &str = "Use the same transactional.id after a restart and initialize transactions at \
                                 startup, which aborts the old transaction, or lower transaction.timeout.ms. Otherwise it blocks consumers with \
                                 isolation.level=read_committed until transaction.timeout.ms passes.";

pub(super) fn findings(transactions: &Transactions, last_kill: Step) -> Vec<Finding> {
    let findings = transactions.by_id.iter().filter_map(|(id, state)| {
        let (transaction, result, remedy) = match (&state.fenced, state.open.as_ref()) {
            (Some(fenced), _) => (fenced, "A new producer with that ID aborted it", REMEDY),
            (None, Some(open)) if open.began < last_kill => {
                let service = open.origin.owner.filter(|owner| owner.instance != COMMAND);
                let lacks_successor = service.is_some_and(|it| {
                    transactions.latest_users.get(&it.instance).is_none_or(|latest| *latest == it)
                });
                if lacks_successor || SHORT_TIMEOUTS_MS.contains(&state.timeout_ms) {
                    return None;
                }
                (open, "The application was killed, and no later producer used that ID", REMEDY_AFTER_KILL)
            }
            (None, open) => (open?, "The application ended first", REMEDY),
        };
        let what = format!(
            "{} in a transaction of transactional ID {id:?}, and never committed or aborted it. {result}.",
            first_write(transaction)?
        );
        let topic = transaction.first_offsets.keys().next().map(|partition| partition.topic.clone());
        Some(Finding { topic, ..transaction.origin.finding("abandoned_transaction", &what, remedy) })
    });
    findings.collect()
}

fn first_write(transaction: &Transaction) -> Option<String> {
    if let Some((partition, offset)) = transaction.first_offsets.first_key_value() {
        return Some(format!("wrote to {partition} from offset {offset}"));
    }
    let (partition, group) = transaction.commits.keys().next()?;
    Some(format!("sent an offset of group {group:?} for {partition}"))
}

#[cfg(test)]
#[path = "abandoned_transaction_test.rs"]
mod tests;
