//! Orders pending mutants so that each worker takes nearby files in sequence. It then recompiles one crate
//! and its dependents, and not the previous mutant's crate as well.

use super::file::Mutant;
use std::cmp::Reverse;

/// The mutants that have not run yet.
pub(super) struct Queue<'a>(Vec<&'a Mutant>);

impl<'a> Queue<'a> {
    pub(super) fn new(mutants: Vec<&'a Mutant>) -> Queue<'a> {
        Queue(mutants)
    }

    /// The next mutant for the worker that last ran `last`.
    pub(super) fn next(&mut self, last: Option<&Mutant>) -> Option<&'a Mutant> {
        let near = |at: usize| last.map_or(0, |last| common(&last.file, &self.0[at].file));
        let nearest = (0..self.0.len()).min_by_key(|at| Reverse(near(*at)))?;
        Some(self.0.remove(nearest))
    }
}

/// The number of leading path components that two files share.
fn common(one: &str, other: &str) -> usize {
    one.split('/').zip(other.split('/')).take_while(|(one, other)| one == other).count()
}

#[cfg(test)]
#[path = "queue_test.rs"]
mod tests;
