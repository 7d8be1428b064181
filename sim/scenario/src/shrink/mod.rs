//! Shrinks a scenario that violates an invariant to a small one that violates the same invariant.
//!
//! ```text
//! faults, clients, brokers, topics, configs   removed by ddmin, one kind at a time
//! operations of each client                   reduced to the least failing number
//! every other value                           set to its minimum, or halfway there
//! ```
//!
//! These steps repeat until a round changes nothing or the budget is used up. The code is pure except for the
//! caller's `evaluate`, which runs a candidate. The same verdicts give the same result.

mod ddmin;
mod parts;
mod simplify;

pub use ddmin::{Verdict, ddmin, least};
pub use parts::{Kind, Part, Size};

use crate::scenario::Scenario;
use std::collections::BTreeMap;

/// Upper bound of the search for a client that has no operation limit.
const OPERATIONS_MAX: u64 = 1 << 16;

/// The result of shrinking.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shrunk {
    /// The smallest failing scenario found.
    pub scenario: Scenario,
    /// Candidates run.
    pub attempts: u32,
    /// Whether the search reached a fixed point before the budget was used up.
    pub finished: bool,
}

/// Shrinks a failing scenario. `evaluate` runs a candidate or reports that the budget is used up.
/// `on_progress` is called after each successful step.
pub fn shrink(
    scenario: &Scenario,
    mut evaluate: impl FnMut(&Scenario) -> Verdict,
    mut on_progress: impl FnMut(&str, &Scenario, u32),
) -> Shrunk {
    search(scenario, &mut evaluate, &mut on_progress)
}

/// Not generic, so that it is compiled only in this crate.
fn search(
    scenario: &Scenario,
    evaluate: &mut dyn FnMut(&Scenario) -> Verdict,
    on_progress: &mut dyn FnMut(&str, &Scenario, u32),
) -> Shrunk {
    let known = BTreeMap::from([(scenario.to_json(), true)]);
    let best = scenario.clone();
    let mut search = Search { best, evaluate, on_progress, known, attempts: 0, stopped: false };
    loop {
        let before = search.best.clone();
        search.round();
        if search.stopped || search.best == before {
            let Search { best, attempts, stopped, .. } = search;
            return Shrunk { scenario: best, attempts, finished: !stopped };
        }
    }
}

struct Search<J, T> {
    /// The smallest failing scenario so far.
    best: Scenario,
    evaluate: J,
    on_progress: T,
    /// Candidates that were run, as JSON, and whether they fail.
    known: BTreeMap<String, bool>,
    attempts: u32,
    stopped: bool,
}

impl<J: FnMut(&Scenario) -> Verdict, T: FnMut(&str, &Scenario, u32)> Search<J, T> {
    fn round(&mut self) {
        for kind in Kind::ALL {
            let whole = self.best.clone();
            let all = parts::of(&whole, kind);
            let what = kind.to_string();
            ddmin(&all, |kept| self.attempt(&what, parts::keep(&whole, kind, kept)));
        }
        for index in 0..self.best.clients.len() {
            self.fewer_operations(index);
        }
        // A success changes the list, which may skip some candidates. The next round tries them.
        let mut passed = 0;
        while let Some((what, candidate)) = simplify::simpler(&self.best).into_iter().nth(passed) {
            match self.attempt(&what, candidate) {
                Verdict::Fails => {}
                Verdict::Passes => passed += 1,
                Verdict::Stop => return,
            }
        }
    }

    fn fewer_operations(&mut self, index: usize) {
        let whole = self.best.clone();
        let limited = |operations| {
            let mut candidate = whole.clone();
            candidate.clients[index].operations_max = Some(operations);
            candidate
        };
        let limit = whole.clients[index].operations_max.unwrap_or(OPERATIONS_MAX);
        least(0, limit, |operations| self.attempt("operations", limited(operations)));
    }

    /// Runs a candidate unless its result is cached, and keeps it if it fails.
    fn attempt(&mut self, what: &str, candidate: Scenario) -> Verdict {
        if self.stopped {
            return Verdict::Stop;
        }
        if candidate == self.best {
            return Verdict::Fails;
        }
        if candidate.validate().is_err() {
            return Verdict::Passes;
        }
        let json = candidate.to_json();
        let fails = match self.known.get(&json) {
            Some(fails) => *fails,
            None => {
                let verdict = (self.evaluate)(&candidate);
                if verdict == Verdict::Stop {
                    self.stopped = true;
                    return Verdict::Stop;
                }
                self.attempts += 1;
                self.known.insert(json, verdict == Verdict::Fails);
                verdict == Verdict::Fails
            }
        };
        if !fails {
            return Verdict::Passes;
        }
        self.best = candidate;
        (self.on_progress)(what, &self.best, self.attempts);
        Verdict::Fails
    }
}

#[cfg(test)]
#[path = "shrink_test.rs"]
mod tests;
