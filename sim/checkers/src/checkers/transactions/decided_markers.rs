//! Invariant I69: a leader appends a marker only after the decision is committed in `__transaction_state`.
//! Otherwise the next coordinator may lack the decision, and end the transaction the other way.

use super::{ProducerEpoch, STATE_TOPIC};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use bytes::Bytes;
use model::PartitionKey;
use records::batch::{self, BatchHeader};
use records::transaction::TransactionRecord;
use runtime::Event;
use sim_scenario::scenario::transactions::KEPT;
use std::collections::BTreeMap;

const AFTER_DECISION: Rule = Rule::new(
    "after_decision",
    "A leader appends a marker only after the decision is committed in `__transaction_state`.",
);

/// The state of the `decided_markers` checker.
#[derive(Default)]
pub struct DecidedMarkers {
    /// The written batches that have a decision of each epoch.
    decisions: BTreeMap<ProducerEpoch, Vec<(PartitionKey, BatchHeader)>>,
}

impl Checker for DecidedMarkers {
    identify!("decided_markers", "I69", [AFTER_DECISION]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Event { event: Event::Appending { partition, batches }, .. } = seen else { return };
        let Some(topic) = context.topic(*partition).filter(|it| *it == STATE_TOPIC || it.contains(KEPT))
        else {
            return;
        };
        for bytes in batch::split(batches.clone()).map_while(Result::ok) {
            let header = BatchHeader::parse(&bytes).expect("the batch was framed");
            if topic == STATE_TOPIC {
                decisions(&bytes)
                    .for_each(|it| self.decisions.entry(it).or_default().push((*partition, header)));
            } else if header.is_control() {
                let producer = ProducerEpoch { id: header.producer_id.0, epoch: header.producer_epoch };
                let mut decisions = self.decisions.get(&producer).into_iter().flatten();
                report.evaluated(AFTER_DECISION);
                if !decisions.any(|(key, header)| context.records.is_committed(*key, header)) {
                    report.violation(format!(
                        "{}: the marker of {producer} at offset {} is appended before its decision is committed",
                        context.name(*partition),
                        header.base_offset
                    ));
                }
            }
        }
    }
}

/// The epochs whose state in this batch is PrepareCommit or PrepareAbort.
fn decisions(batch: &Bytes) -> impl Iterator<Item = ProducerEpoch> {
    batch::records(batch).map_while(Result::ok).filter_map(|record| {
        let value = TransactionRecord::decode(record.key?, record.value).ok()?.value?;
        value
            .state
            .is_completing()
            .then_some(ProducerEpoch { id: value.producer_id.0, epoch: value.producer_epoch })
    })
}
