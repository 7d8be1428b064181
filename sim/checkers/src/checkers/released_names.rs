//! The names under which renamed checkers were released.
//!
//! Programs read them in [`Violation::checker`] and in JSON, so both keep them. Text has the current names.

use super::Violation;

/// Each current name with its released name. `cargo xtask mutants` reads the same file.
fn renamed() -> impl Iterator<Item = (&'static str, &'static str)> {
    include_str!("released_names.txt").lines().filter_map(|line| line.split_once(' '))
}

/// The value of [`Violation::checker`] for a checker.
pub(super) fn released_name(checker: &str) -> &str {
    renamed().find(|(current, _)| *current == checker).map_or(checker, |(_, released)| released)
}

impl Violation {
    /// The checker's current name, which the manual and the reports use.
    pub fn checker_name(&self) -> &str {
        renamed()
            .find(|(_, released)| *released == self.checker)
            .map_or(&self.checker, |(current, _)| current)
    }

    /// Whether `name` is the invariant's ID, or a current or released name of the checker.
    pub fn is_of(&self, name: &str) -> bool {
        self.invariant == name || self.checker == released_name(name)
    }
}

#[cfg(test)]
#[path = "released_names_test.rs"]
mod tests;
