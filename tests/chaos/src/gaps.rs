//! Measures gaps between acknowledgements and attributes them to faults.
//!
//! A gap is the time between two acknowledgements to one producer on one partition. Acknowledgements on other
//! partitions do not shorten it. A gap belongs to every fault that was active when it began. The last
//! acknowledgement precedes the fault, so a gap that was still short when the fault began also counts.

use crate::history::Line;
use crate::nemesis::InjectedFault;
use serde::Deserialize;
use std::collections::BTreeMap;

/// A gap that was already longer than this when a fault began is not attributed to that fault.
const BEFORE_MAX_NS: u64 = 100_000_000;

/// Whether a producer at this rate writes to each partition often enough for a gap to show a fault. A rate of
/// 0 is unlimited.
pub fn are_measurable(rate: u32, partitions: u32) -> bool {
    rate == 0 || u64::from(partitions) * 1_000_000_000 / u64::from(rate) <= BEFORE_MAX_NS
}

/// A period without acknowledgements.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gap {
    /// The duration in nanoseconds, or 0 if there was no gap.
    pub ns: u64,
    /// The producer's name.
    pub producer: String,
    /// The partition.
    pub partition: i32,
}

/// The longest gap of each fault.
#[derive(Debug, Default)]
pub struct Gaps {
    /// Each fault's start and end in nanoseconds, and its longest gap.
    faults: Vec<(u64, u64, Gap)>,
    /// The longest gap that is not attributed to any fault.
    pub unattributed_ns: u64,
    /// The number of acknowledged records.
    pub acknowledged: u64,
    /// The partition of each outstanding produce operation.
    open: BTreeMap<u64, i32>,
    /// The time of the last acknowledgement for each producer and partition.
    last: BTreeMap<(String, i32), u64>,
}

/// The part of a call that gives a record's partition.
#[derive(Deserialize)]
struct Call {
    produce: Option<Produce>,
}

#[derive(Deserialize)]
struct Produce {
    partition: i32,
}

impl Gaps {
    /// Creates a tracker for these faults.
    pub fn new(faults: &[InjectedFault]) -> Gaps {
        let faults = faults.iter().map(|fault| (fault.begin_ns, fault.end_ns, Gap::default())).collect();
        Gaps { faults, ..Gaps::default() }
    }

    /// Processes one line of the history. Lines must arrive in time order.
    pub fn observe(&mut self, line: &Line) {
        match (line.is.as_str(), &line.call) {
            ("invoke", Some(call)) if line.client.starts_with('p') => {
                if let Ok(Call { produce: Some(Produce { partition }) }) = serde_json::from_str(call.get()) {
                    self.open.insert(line.op, partition);
                }
            }
            ("ok", _) => {
                if let Some(partition) = self.open.remove(&line.op) {
                    self.acknowledged(&line.client, partition, line.t);
                }
            }
            ("fail" | "info", _) => drop(self.open.remove(&line.op)),
            _ => {}
        }
    }

    fn acknowledged(&mut self, producer: &str, partition: i32, now: u64) {
        self.acknowledged += 1;
        let Some(last) = self.last.insert((producer.to_string(), partition), now) else { return };
        let mut attributed = false;
        for (begin, end, longest) in &mut self.faults {
            if now > *begin && last < *end && begin.saturating_sub(last) <= BEFORE_MAX_NS {
                attributed = true;
                if longest.ns < now - last {
                    *longest = Gap { ns: now - last, producer: producer.to_string(), partition };
                }
            }
        }
        if !attributed {
            self.unattributed_ns = self.unattributed_ns.max(now - last);
        }
    }

    /// The longest gap of each fault, in the order passed to [`Gaps::new`].
    pub fn longest(&self) -> impl Iterator<Item = Gap> + '_ {
        self.faults.iter().map(|(_, _, longest)| longest.clone())
    }
}

#[cfg(test)]
#[path = "gaps_test.rs"]
mod tests;
