//! What the runs of a search have exercised and found.

use super::arguments::AppArguments;
use super::ended::{Ended, NO_CONNECTION};
use super::report;
use sim_app::Outcome;
use sim_app::fault::Kind;
use std::collections::{BTreeMap, BTreeSet};

/// The summary names this many of the tests that have met no fault.
const TESTS_MAX: usize = 5;

/// It covers the runs that have passed.
#[derive(Default)]
pub(super) struct Summary {
    has_connected: bool,
    has_ordered_faults: bool,
    injected: BTreeSet<Kind>,
    found: BTreeSet<String>,
    advised: BTreeSet<String>,
    warnings: BTreeSet<String>,
    /// Whether each test has met a fault.
    tests: BTreeMap<String, bool>,
    rules: Rules,
}

impl Summary {
    /// Prints the run's new warnings, and its findings and hints of a new kind.
    pub(super) fn add(&mut self, AppArguments { cluster, test, .. }: &AppArguments, ended: &Ended) {
        let outcome = &ended.outcome;
        self.has_connected |= outcome.connections > 0;
        self.has_ordered_faults |= outcome.ordered > 0;
        self.injected.extend(outcome.injected.iter().map(|fault| fault.kind));
        for test in &outcome.tests {
            *self.tests.entry(test.name.clone()).or_default() |= !test.injected.is_empty();
        }
        self.rules.add(outcome);
        if let Some(name) = test
            .as_ref()
            .filter(|name| !self.tests.contains_key(*name) && self.warnings.insert((*name).clone()))
        {
            say!("  warning: the command announced no test named {name}");
        }
        let findings = outcome.findings.iter().filter(|it| !cluster.allows(it));
        findings.filter(|it| self.found.insert(it.name.clone())).for_each(report::print_finding);
        let mut advice = ended.advice(cluster);
        advice.retain(|it| self.advised.insert(it.name.clone()));
        report::print_hints(&advice);
        ended
            .warnings(cluster)
            .filter(|it| self.warnings.insert(it.clone()))
            .for_each(|why| say!("  warning: {why}"));
    }

    pub(super) fn print_unexercised(&self, arguments: &AppArguments, runs: u32) {
        let drawn = BTreeSet::from_iter(arguments.drawn_kinds());
        let unused = Vec::from_iter(drawn.difference(&self.injected).map(Kind::to_string));
        if !self.has_connected {
            say!("warning: {NO_CONNECTION}");
        } else if !unused.is_empty() && (runs > 1 || self.injected.is_empty()) {
            say!("not exercised: {}", unused.join(", "));
        }
        let spared =
            Vec::from_iter(self.tests.iter().filter(|(_, has_met)| !**has_met).map(|(name, _)| &**name));
        if (1..self.tests.len()).contains(&spared.len()) {
            let (names, more) = (spared[..spared.len().min(TESTS_MAX)].join(", "), spared.len() > TESTS_MAX);
            say!(
                "{} of {} tests met no fault of a seed: {names}{}",
                spared.len(),
                self.tests.len(),
                if more { ", …" } else { "" }
            );
        }
        self.rules.print();
    }

    pub(super) fn finish(self, arguments: &AppArguments, runs: u32) -> Result<(), String> {
        // One seed can miss its faults by chance, if the application batches its requests differently.
        let may_have_missed = runs == 1 && arguments.cluster_setup().all_faults().next().is_some();
        let had_fault = !self.injected.is_empty() || self.has_ordered_faults;
        if arguments.cluster.strict && !may_have_missed && !arguments.drawn_kinds().is_empty() && !had_fault {
            return Err("no run had a fault, which --strict requires".into());
        }
        let findings = if self.found.is_empty() { "" } else { ", with findings that --strict fails on" };
        say!("{runs} of {runs} runs passed{findings}");
        Ok(())
    }
}

/// Whether each rule of the brokers' invariants has been evaluated, by the invariant's number and ID.
#[derive(Default)]
pub(super) struct Rules(BTreeMap<(usize, String), BTreeMap<String, bool>>);

impl Rules {
    pub(super) fn add(&mut self, outcome: &Outcome) {
        for (invariant, rule, count) in outcome.rules.iter().cloned() {
            // A shorter ID has a lower number.
            *self.0.entry((invariant.len(), invariant)).or_default().entry(rule).or_default() |= count > 0;
        }
    }

    /// Prints nothing without `--invariants`.
    pub(super) fn print(&self) {
        let (mut whole, mut partly, mut none) = (Vec::new(), Vec::new(), Vec::new());
        for ((_, invariant), rules) in &self.0 {
            let unused =
                Vec::from_iter(rules.iter().filter(|(_, is_used)| !**is_used).map(|(name, _)| &**name));
            match unused.len() {
                0 => whole.push(invariant.clone()),
                count if count == rules.len() => none.push(invariant.clone()),
                _ => partly.push(format!("{invariant} without {}", unused.join(", "))),
            }
        }
        for (title, list, separator) in
            [("checked", whole, " "), ("checked in part", partly, "; "), ("not checked", none, " ")]
        {
            if !list.is_empty() {
                say!("invariants {title}: {}", list.join(separator));
            }
        }
    }
}
