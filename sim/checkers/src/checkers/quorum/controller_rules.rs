//! Invariant I51: every batch in a metadata log obeys the rules for leaders, ISRs and eligible leader
//! replicas (KIP-841, KIP-966).
//!
//! A broken rule loses records only if the right replica fails next, which few runs achieve. So the checker
//! replays the metadata log on each disk that the simulator inspects, and checks the rules after each batch.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Metadata, Report, Rule, Seen};
use ::controller::{ClusterImage, Partition};
use model::{BrokerId, ClusterId, LeaderEpoch, Offset};
use std::collections::BTreeSet;
use std::sync::Arc;

const REPLICA_SETS: Rule = Rule::new(
    "replica_sets",
    "Every batch in a metadata log obeys the rules for leaders, ISRs and eligible leader replicas \
     (KIP-841, KIP-966).",
);

/// The state of the `controller_rules` checker.
#[derive(Default)]
pub struct ControllerRules {
    /// The batches that have been checked, by epoch and end offset.
    checked: BTreeSet<(LeaderEpoch, Offset)>,
}

impl Checker for ControllerRules {
    identify!("controller_rules", "I51", [REPLICA_SETS]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Seen::Replayed { metadata, .. } | Seen::Snapshotted { metadata, .. } = seen {
            // `image` reports a log that cannot be replayed.
            let _ = self.replay(metadata, report);
        }
    }
}

impl ControllerRules {
    fn replay(&mut self, metadata: &Metadata, report: &mut Report) -> Option<()> {
        let first_new =
            metadata.batches.iter().find(|batch| !self.checked.contains(&(batch.epoch, batch.end)))?;
        let snapshot = metadata
            .snapshots
            .iter()
            .rfind(|snapshot| (metadata.start..=first_new.base).contains(&snapshot.end));
        let from = snapshot
            .map(|snapshot| snapshot.end)
            .or((metadata.start == Offset::ZERO).then_some(Offset::ZERO))?;
        let mut image = ClusterImage::new(ClusterId("simulated".into()));
        for record in snapshot.iter().flat_map(|snapshot| &snapshot.records) {
            image.replay(image.end(), record).ok()?;
        }
        let mut before = image.clone();
        for (batch, records) in
            metadata.batches.iter().zip(&metadata.records).filter(|(batch, _)| batch.base >= from)
        {
            for (offset, record) in (batch.base.0..).map(Offset).zip(records) {
                image.replay(offset.max(image.end()), record).ok()?;
            }
            let is_new = self.checked.insert((batch.epoch, batch.end));
            if image.transaction().is_some() {
                continue;
            }
            report.evaluated_if(is_new, REPLICA_SETS);
            if let Some(what) = is_new.then(|| broken_rule(&before, &image)).flatten() {
                report.violation(format!("after the metadata batch at offset {}, {what}", batch.base));
            }
            before = image.clone();
        }
        Some(())
    }
}

/// Describes the first rule that the step from `before` to `image` breaks.
fn broken_rule(before: &ClusterImage, image: &ClusterImage) -> Option<String> {
    let is_unfenced = |id: BrokerId| image.broker(id).is_some_and(|broker| !broker.fenced);
    let may_join = |id: BrokerId| image.broker(id).is_some_and(|broker| broker.is_active());
    image.topics().find_map(|topic| {
        let min_isr = || {
            image.topic_config(&topic.name, BrokerId::NONE, &Default::default()).min_insync_replicas as usize
        };
        topic.partitions.iter().find_map(|(index, new)| {
            let old = before.partition(topic.key(*index)).filter(|old| !Arc::ptr_eq(old, new));
            let what =
                broken_state(new, is_unfenced, min_isr).or_else(|| broken_change(old?, new, may_join))?;
            Some(format!("{}-{index} {what}", topic.name))
        })
    })
}

fn broken_state(
    partition: &Partition,
    is_unfenced: impl Fn(BrokerId) -> bool,
    min_isr: impl Fn() -> usize,
) -> Option<String> {
    let Partition { isr, elr, .. } = partition;
    if let Some(fenced) = isr.iter().find(|id| !is_unfenced(**id)) {
        return Some(format!("has the fenced broker {fenced} in its ISR"));
    }
    // The high watermark can advance, so the other replicas may lack committed records.
    let factor = partition.replicas.len() - partition.adding.len();
    (!elr.is_empty() && isr.len() >= min_isr().min(factor))
        .then(|| format!("has the ELR {elr:?} beside the sufficient ISR {isr:?}"))
}

fn broken_change(old: &Partition, new: &Partition, may_join: impl Fn(BrokerId) -> bool) -> Option<String> {
    let was_complete = |id: &BrokerId| old.isr.contains(id) || old.elr.contains(id);
    if let Some(id) = new.isr.iter().find(|id| !old.isr.contains(id) && !may_join(**id)) {
        return Some(format!("has added broker {id} to its ISR during its controlled shutdown"));
    }
    let id = new.elr.iter().find(|id| !was_complete(id))?;
    Some(format!("has added broker {id} to its ELR, although it was not in sync"))
}

#[cfg(test)]
#[path = "controller_rules_test.rs"]
mod tests;
