//! Invariant I10: replicas that have a batch at the same offset and leader epoch have the same batch, and the
//! same batches before it.
//!
//! Each disk is read whenever a process starts from it. A leader writes each offset once per epoch, so every
//! replica of that batch copied it, and its prefix, from that leader. Topics with one replica are not
//! checked, because their leader may restart in the same epoch without its unsynced records. Compacted topics
//! are not checked, because each replica compacts independently.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::oracle::data_dir::is_compacted;
use model::{BrokerId, LeaderEpoch, Offset, PartitionKey};
use sim_runtime::trace::TraceHasher;
use std::collections::BTreeMap;

const SAME_BATCHES: Rule = Rule::new(
    "same_batches",
    "The same offset and epoch hold the same batch on every replica, after the same batches.",
);

/// A batch as seen on the first replica that had it.
#[derive(Clone, Copy)]
struct FirstSeen {
    broker: BrokerId,
    end: Offset,
    crc: u32,
    /// Hash of all batches from offset 0 through this one; `None` if the log starts later.
    prefix: Option<u128>,
    era: u32,
}

/// The state of the `log_matching` checker.
#[derive(Default)]
pub struct LogMatching {
    seen: BTreeMap<(PartitionKey, Offset, LeaderEpoch), FirstSeen>,
}

impl Checker for LogMatching {
    identify!("log_matching", "I10", [SAME_BATCHES]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Replayed { broker, logs, .. } = seen else { return };
        for (key, log) in *logs {
            let is_checked = |topic: &&str| context.replicated(topic) && !is_compacted(&context.name(*key));
            let Some(topic) = context.topic(*key).filter(is_checked) else { continue };
            let era = context.era(topic);
            let mut before = (log.start == Offset::ZERO).then(TraceHasher::default);
            for batch in &log.batches {
                let prefix = before.as_mut().map(|before| {
                    before.mix(batch.base.0 as u64);
                    before.mix(batch.epoch.0 as u64);
                    before.mix(u64::from(batch.crc));
                    before.value().0
                });
                let this = FirstSeen { broker: *broker, end: batch.end, crc: batch.crc, prefix, era };
                let first = self.seen.entry((*key, batch.base, batch.epoch)).or_insert(this);
                if first.era != era {
                    *first = this;
                }
                report.evaluated_if(first.broker != *broker, SAME_BATCHES);
                let same_prefix = first.prefix.zip(prefix).is_none_or(|(first, this)| first == this);
                if (first.end, first.crc) != (this.end, this.crc) || !same_prefix {
                    let what = if same_prefix { "the batch" } else { "the log before the batch" };
                    report.violation(format!(
                        "{}: on broker {broker}, {what} at offset {} of epoch {} differs from that on \
                         broker {}",
                        context.name(*key),
                        batch.base,
                        batch.epoch,
                        first.broker
                    ));
                    break;
                }
                first.prefix = first.prefix.or(prefix);
            }
        }
    }
}

#[cfg(test)]
#[path = "log_matching_test.rs"]
mod tests;
