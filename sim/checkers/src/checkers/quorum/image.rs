//! Invariant I15: a node's metadata image equals its latest snapshot plus all later records in its log,
//! regardless of faults.
//!
//! A process's snapshots reveal its in-memory image. The only other source of a snapshot is the leader, when
//! a lagging node fetches one. Disks are inspected at each start, and after a snapshot is taken but before
//! the log start offset advances. Each snapshot on a disk must equal, record by record, a replay of that
//! disk's log from the previous snapshot (or from an empty image). Snapshots with the same end offset must be
//! identical on all nodes.
//!
//! The replay uses the controller's own code, so it cannot detect a misinterpreted record. It detects records
//! that are skipped, applied twice or reordered, and images that were not loaded from the log. It also
//! asserts each image's invariants: a fenced broker is neither a leader nor in an ISR (I13).

use crate::checkers::context::Context;
use crate::checkers::{Checker, Metadata, Report, Rule, Seen};
use ::controller::ClusterImage;
use model::{BrokerId, ClusterId, Offset};
use records::metadata::MetadataRecord;
use std::collections::BTreeMap;

const IDENTICAL: Rule =
    Rule::new("identical", "Snapshots with the same end offset are identical on all nodes.");
const REPLAY: Rule = Rule::new("replay", "A snapshot equals a replay of the previous snapshot and the log.");

/// The state of the `image` checker.
#[derive(Default)]
pub struct Image {
    /// The first snapshot seen at each end offset, and its broker.
    first: BTreeMap<Offset, (BrokerId, Vec<MetadataRecord>)>,
    /// End offsets of snapshots that a replay has verified. Other snapshots at these offsets are only
    /// compared.
    confirmed: BTreeMap<Offset, ()>,
}

impl Checker for Image {
    identify!("image", "I15", [IDENTICAL, REPLAY]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        let (Seen::Replayed { broker, metadata, .. } | Seen::Snapshotted { broker, metadata }) = seen else {
            return;
        };
        let mut before = (metadata.start == Offset::ZERO).then_some((Offset::ZERO, &[][..]));
        for snapshot in &metadata.snapshots {
            let (whose, first) =
                self.first.entry(snapshot.end).or_insert_with(|| (*broker, snapshot.records.clone()));
            report.evaluated_if(*whose != *broker, IDENTICAL);
            if *first != snapshot.records {
                report.violation(format!(
                    "broker {broker}: snapshot {} differs from that of broker {whose}: {}",
                    snapshot.end,
                    difference(&snapshot.records, first)
                ));
            }
            if let Some((from, base)) = before
                && !self.confirmed.contains_key(&snapshot.end)
                && let Some(replayed) = replay(base, from, metadata, snapshot.end)
            {
                report.evaluated(REPLAY);
                match replayed {
                    Ok(records) if records == snapshot.records => {
                        self.confirmed.insert(snapshot.end, ());
                    }
                    Ok(records) => report.violation(format!(
                        "broker {broker}: snapshot {} differs from a replay of the log from {from}: {}",
                        snapshot.end,
                        difference(&snapshot.records, &records)
                    )),
                    Err(why) => {
                        report.violation(format!("broker {broker}: cannot replay the log from {from}: {why}"))
                    }
                }
            }
            before = Some((snapshot.end, &snapshot.records));
        }
    }
}

/// Replays the log from `from` to `to` on top of `base` and returns the image's records. Returns `None` if
/// the log lacks part of the range, or if the range ends inside a transaction.
fn replay(
    base: &[MetadataRecord],
    from: Offset,
    metadata: &Metadata,
    to: Offset,
) -> Option<Result<Vec<MetadataRecord>, String>> {
    let later_records = metadata.between(from, to)?;
    let mut image = ClusterImage::new(ClusterId("simulated".into()));
    let describe = |error: ::controller::ReplayError| error.to_string();
    for record in base {
        if let Err(error) = image.replay(image.end(), record) {
            return Some(Err(describe(error)));
        }
    }
    image.skip_to(from.max(image.end()));
    for (offset, record) in later_records {
        if let Err(error) = image.replay(offset.max(image.end()), record) {
            return Some(Err(describe(error)));
        }
    }
    image.transaction().is_none().then(|| {
        image.assert_invariants();
        Ok(image.records().collect())
    })
}

/// Describes the first record that differs.
fn difference(found: &[MetadataRecord], expected: &[MetadataRecord]) -> String {
    let at = found.iter().zip(expected).take_while(|(left, right)| left == right).count();
    format!(
        "{} records instead of {}; record {at} is {:?} instead of {:?}",
        found.len(),
        expected.len(),
        found.get(at),
        expected.get(at)
    )
}

#[cfg(test)]
#[path = "image_test.rs"]
mod tests;
