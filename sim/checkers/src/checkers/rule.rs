//! The rules of a checker, which the hunt counts and the invariants page lists.

/// Implements the methods of `Checker` that return its name, its invariant and its rules.
macro_rules! identify {
    ($name:literal, $invariant:literal, $rules:expr) => {
        fn name(&self) -> &'static str {
            $name
        }

        fn invariant(&self) -> &'static str {
            $invariant
        }

        fn rules(&self) -> &'static [Rule] {
            &$rules
        }
    };
}

/// One statement that a checker tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rule {
    name: &'static str,
    text: &'static str,
}

impl Rule {
    /// Creates a rule. The name must be unique in its checker.
    pub const fn new(name: &'static str, text: &'static str) -> Rule {
        Rule { name, text }
    }

    /// A short name in snake case.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// What must hold, in Markdown.
    pub fn text(&self) -> &'static str {
        self.text
    }
}

/// How often a checker has evaluated one of its rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RuleCount {
    /// The invariant's ID, such as `I1`.
    pub invariant: &'static str,
    /// The checker's name.
    pub checker: &'static str,
    /// The rule.
    pub rule: Rule,
    /// The number of evaluations.
    pub count: u64,
}

#[cfg(test)]
#[path = "rule_test.rs"]
mod tests;
