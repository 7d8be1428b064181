//! I5, and I20 for producers: in a log, each sequence number of a producer epoch appears once, in ascending
//! order, and no batch follows one from a later producer epoch.
//!
//! Checked from the disk whenever a process starts. A batch that was sent twice must be stored once, whether
//! or not it was acknowledged. No producer sends a batch after its ID has expired.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use model::{Offset, ProducerId};
use std::collections::BTreeMap;

const ASCENDING: Rule = Rule::new(
    "ascending",
    "A log has each sequence number of a producer epoch once and in order, and no batch of a stale \
     producer epoch.",
);

/// A batch of an idempotent producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sequenced {
    /// Offset of its first record.
    pub base: Offset,
    /// The producer ID.
    pub producer: ProducerId,
    /// The producer epoch.
    pub epoch: i16,
    /// The sequence number of its first record.
    pub first: i32,
    /// The sequence number of its last record; less than `first` if the sequence wrapped at `i32::MAX`.
    pub last: i32,
}

/// The state of the `sequences` checker.
#[derive(Default)]
pub struct Sequences;

impl Checker for Sequences {
    identify!("sequences", "I5", [ASCENDING]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Replayed { broker, logs, .. } = seen else { return };
        for (key, log) in *logs {
            let mut latest: BTreeMap<ProducerId, Sequenced> = BTreeMap::new();
            let tp = context.topic(*key).map(|topic| (topic.to_owned(), key.index.0));
            let was_skipped =
                |batch: &Sequenced| tp.as_ref().is_some_and(|tp| context.leader_skipped(tp, batch.base.0));
            for batch in &log.sequenced {
                let before = latest.insert(batch.producer, *batch).filter(|it| !was_skipped(it));
                report.evaluated_if(before.is_some(), ASCENDING);
                if before.is_some_and(|before| !follows(&before, batch)) {
                    report.violation(format!(
                        "{}: broker {broker} has {batch:?} after {before:?}",
                        context.name(*key)
                    ));
                    break;
                }
            }
        }
    }
}

/// Whether `batch` may follow `before` from the same producer.
fn follows(before: &Sequenced, batch: &Sequenced) -> bool {
    match batch.epoch.cmp(&before.epoch) {
        std::cmp::Ordering::Less => false,
        // Sequence numbers wrap from `i32::MAX` to 0, and compaction may have removed batches in between.
        std::cmp::Ordering::Equal => {
            (1..=i32::MAX / 2).contains(&(batch.first.wrapping_sub(before.last) & i32::MAX))
        }
        std::cmp::Ordering::Greater => true,
    }
}

#[cfg(test)]
#[path = "sequences_test.rs"]
mod tests;
