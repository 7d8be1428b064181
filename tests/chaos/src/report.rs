//! Formats the results of a run as a human-readable table.

use crate::gaps::Gap;
use crate::nemesis::InjectedFault;
use std::collections::BTreeMap;
use std::fmt;

/// The results of a run.
#[derive(Debug, Default)]
pub struct Report {
    /// The run's seed, node count, duration and clients.
    pub title: String,
    /// Records acknowledged to all producers.
    pub acknowledged: u64,
    /// Records that producers failed to deliver.
    pub client_errors: u64,
    /// Bytes verified to be identical on all replicas.
    pub compared_bytes: u64,
    /// The longest gap that began outside any fault, in nanoseconds.
    pub unattributed_ns: u64,
    /// Whether the producers write too rarely to each partition to measure gaps.
    pub omits_gaps: bool,
    /// Each fault, and its longest gap.
    pub faults: Vec<(InjectedFault, Gap)>,
    /// One line per producer, with its library and topic.
    pub producers: Vec<String>,
    /// One line for each transactional workload that passed its checks.
    pub transactions: Vec<String>,
    /// One line for each node whose certificate was rotated.
    pub rotations: Vec<String>,
    /// The checkers' output.
    pub checker_output: String,
    /// The reason for the failure, if the run failed.
    pub failure: Option<String>,
}

impl Report {
    /// Lists every fault in start order with its longest gap, followed by the producers.
    pub fn timeline(&self) -> String {
        let mut faults: Vec<_> = self.faults.iter().collect();
        faults.sort_by_key(|(fault, _)| fault.begin_ns);
        let line = |(fault, gap): &(InjectedFault, Gap)| {
            if self.omits_gaps {
                return format!("{}\n", fault.description);
            }
            let Gap { ns, producer, partition } = gap;
            format!("{}; longest gap {} ms ({producer}, partition {partition})\n", fault.description, ms(*ns))
        };
        let producers = self.producers.iter().map(|producer| format!("{producer}\n"));
        faults.into_iter().map(line).chain(producers).collect()
    }

    fn write_gaps(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Longest gap between a producer's acknowledgements on a partition, for each fault.")?;
        writeln!(f, "The columns on the right include only faults that began with every replica in sync.\n")?;
        writeln!(
            f,
            "{:<44} {:>4} {:>10} {:>10}   {:>4} {:>10} {:>10}",
            "fault", "n", "median", "max", "n", "median", "max"
        )?;
        let mut kinds: BTreeMap<&str, (Vec<u64>, Vec<u64>)> = BTreeMap::new();
        for (fault, gap) in &self.faults {
            let (all, from_healthy) = kinds.entry(&fault.kind).or_default();
            all.push(gap.ns);
            from_healthy.extend(fault.healthy.then_some(gap.ns));
        }
        for (kind, (all, from_healthy)) in kinds {
            writeln!(f, "{kind:<44} {}   {}", summarize(all), summarize(from_healthy))?;
        }
        writeln!(f, "{:<44} {:>4} {:>10} {:>7} ms\n", "none", "", "", ms(self.unattributed_ns))
    }
}

fn ms(ns: u64) -> u64 {
    (ns + 500_000) / 1_000_000
}

/// Formats the count, median and maximum of gaps, in whole milliseconds.
fn summarize(mut gaps_ns: Vec<u64>) -> String {
    gaps_ns.sort_unstable();
    match gaps_ns.last() {
        None => format!("{:>4} {:>10} {:>10}", 0, "-", "-"),
        Some(max) => {
            let median = gaps_ns[(gaps_ns.len() - 1) / 2];
            format!("{:>4} {:>7} ms {:>7} ms", gaps_ns.len(), ms(median), ms(*max))
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}\n", self.title)?;
        writeln!(f, "records acknowledged      {:>12}", self.acknowledged)?;
        writeln!(f, "client errors             {:>12}", self.client_errors)?;
        writeln!(f, "identical replica bytes   {:>12}", self.compared_bytes)?;
        writeln!(f, "faults                    {:>12}\n", self.faults.len())?;
        if self.omits_gaps {
            writeln!(
                f,
                "Gaps are not measured: they need ten records per second, producer and partition.\n"
            )?;
        } else {
            self.write_gaps(f)?;
        }
        self.rotations.iter().chain(&self.transactions).try_for_each(|line| writeln!(f, "{line}"))?;
        writeln!(f, "{}", self.checker_output.trim_end())?;
        match &self.failure {
            None => writeln!(f, "no acknowledged record was lost, duplicated or out of order"),
            Some(why) => writeln!(f, "FAILED: {why}"),
        }
    }
}

#[cfg(test)]
#[path = "report_test.rs"]
mod tests;
