//! The queue from which all jobs take their runs. It returns the results in the order of the runs, so the
//! output does not depend on which job finishes first.

use std::collections::BTreeMap;
use std::ops::Range;

/// Identifies a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RunId {
    /// The index of its suite.
    pub suite: usize,
    /// Its number in the suite, such as a seed.
    pub number: u64,
}

/// What to report next.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Completed<T> {
    Run(RunId, T),
    /// The suite with this index has no further result.
    Suite(usize),
}

/// The runs of several suites, with results of type `T`.
pub(super) struct Queue<T> {
    /// For each suite, the runs that no job has taken.
    waiting: Vec<Range<u64>>,
    /// The runs that are taken and not reported, each with its result once it has one. The timeout of the
    /// first run limits how many accumulate.
    taken: BTreeMap<RunId, Option<T>>,
    /// The first suite whose end has not been reported.
    reporting: usize,
}

impl<T> Queue<T> {
    pub(super) fn new(suites: Vec<Range<u64>>) -> Queue<T> {
        Queue { waiting: suites, taken: BTreeMap::new(), reporting: 0 }
    }

    /// The next run to start.
    pub(super) fn take(&mut self) -> Option<RunId> {
        let mut suites = self.waiting.iter_mut().enumerate();
        let id = suites.find_map(|(suite, waiting)| Some(RunId { suite, number: waiting.next()? }))?;
        self.taken.insert(id, None);
        Some(id)
    }

    /// Drops the runs of a suite that have not started.
    pub(super) fn stop(&mut self, suite: usize) {
        self.waiting[suite] = 0..0;
    }

    pub(super) fn complete(&mut self, id: RunId, result: T) {
        self.taken.insert(id, Some(result));
    }

    /// Removes what is next in order; `None` if that has not completed yet.
    pub(super) fn pop_completed(&mut self) -> Option<Completed<T>> {
        let suite = self.reporting;
        if let Some(mut first) = self.taken.first_entry().filter(|first| first.key().suite == suite) {
            let result = first.get_mut().take()?;
            return Some(Completed::Run(first.remove_entry().0, result));
        }
        if !self.waiting.get(suite)?.is_empty() {
            return None;
        }
        self.reporting += 1;
        Some(Completed::Suite(suite))
    }
}

#[cfg(test)]
#[path = "queue_test.rs"]
mod tests;
