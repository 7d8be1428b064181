//! The `Violation` lines of a known cause, and the limit on which violations they may name.

use sim_checkers::checkers::Violation;
use std::str::FromStr;

/// The checkers of progress, time limits, resource usage, error codes and descriptions. A violation of any
/// other checker, and a panic, may mean that a record or offset is lost, repeated, reordered or exposed.
pub(super) const ALLOWED_CHECKERS: &[&str] = &[
    "bounded",
    "broker_fencing",
    "cluster_recovery",
    "controlled_shutdown",
    "error_causes",
    "fetch_waits",
    "group_descriptions",
    "group_timeouts",
    "idle_logs",
    "isolation",
    "log_dir_failures",
    "majority_progress",
    "periodic_work",
    "quotas",
    "racks",
    "security_progress",
    "stable_leadership",
];

/// How the messages of `cluster_recovery` start if a client cannot read records. Those records may be lost.
const UNREAD_RECORDS: &[&str] = &["read-back ", "the share group makes no progress"];

/// Stands for any one word, such as a random member ID.
const WILDCARD: &str = "*";
const WILDCARDS_MAX: usize = 2;

/// A violation in which the numbers may vary.
#[derive(Clone, Debug)]
pub(super) struct Pattern {
    invariant: String,
    checker: String,
    words: Vec<String>,
}

impl FromStr for Pattern {
    type Err = String;

    /// Parses `INVARIANT (CHECKER): MESSAGE`.
    fn from_str(text: &str) -> Result<Pattern, String> {
        let parts = text.split_once("): ").and_then(|(head, what)| Some((head.split_once(" (")?, what)));
        let ((invariant, checker), what) =
            parts.ok_or_else(|| format!("expected INVARIANT (CHECKER): MESSAGE, and found {text:?}"))?;
        if !is_allowed(checker, what) {
            return Err(format!(
                "{text:?} cannot be a known cause: a record or offset may be lost, repeated, reordered or \
                 exposed"
            ));
        }
        let words = words(what);
        let wildcards = words.iter().filter(|word| *word == WILDCARD).count();
        if wildcards > WILDCARDS_MAX || 2 * wildcards >= words.len() {
            return Err(format!("{text:?} has too many words that are {WILDCARD}"));
        }
        Ok(Pattern { invariant: invariant.to_owned(), checker: checker.to_owned(), words })
    }
}

impl Pattern {
    pub(super) fn matches(&self, violation: &Violation) -> bool {
        let found = words(&violation.what);
        violation.invariant == self.invariant
            && violation.checker == self.checker
            // A wildcard could otherwise stand for the start of a message that is not allowed.
            && is_allowed(&self.checker, &violation.what)
            && found.len() == self.words.len()
            && found.iter().zip(&self.words).all(|(found, word)| word == WILDCARD || word == found)
    }
}

fn is_allowed(checker: &str, what: &str) -> bool {
    ALLOWED_CHECKERS.contains(&checker) && !UNREAD_RECORDS.iter().any(|start| what.starts_with(start))
}

/// The words of a message, with a single 0 in place of each sequence of digits.
fn words(message: &str) -> Vec<String> {
    let without_numbers = |word: &str| {
        let mut chars = Vec::from_iter(word.chars().map(|c| if c.is_ascii_digit() { '0' } else { c }));
        chars.dedup_by(|a, b| (*a, *b) == ('0', '0'));
        String::from_iter(chars)
    };
    message.split_whitespace().map(without_numbers).collect()
}
