//! The deliberate differences from Apache Kafka that the test can observe.
//!
//! Each id has its reason in one place. If a stock client can meet the difference, that is a row in
//! docs/reference/differences-from-kafka.md. Otherwise it is a comment directly above the id's first rule,
//! which begins with "Difference `ID`:". The page's last section names those ids too.
//!
//! A rule matches as little as possible: the API, the field, the values, and the input that causes the
//! difference.

mod admin;
mod configs;
mod fetch;
mod groups;
mod produce;
mod security;
mod share_groups;
mod transactions;

use crate::case::{elements, find_all};
use crate::compare::Difference;
use serde_json::Value;

/// A rule that recognises a listed difference. Several rules may share an id.
pub struct Known {
    /// The id under which the manual, or a comment above the rule, gives the reason.
    pub id: &'static str,
    /// Whether the brokers may be in different states afterwards, which ends the comparison of the case.
    pub changes_state: bool,
    matches: fn(&Difference) -> bool,
}

/// A difference in a response only.
const fn response(id: &'static str, matches: fn(&Difference) -> bool) -> Known {
    Known { id, changes_state: false, matches }
}

/// A difference after which the brokers may be in different states.
const fn state(id: &'static str, matches: fn(&Difference) -> bool) -> Known {
    Known { id, changes_state: true, matches }
}

fn all() -> impl Iterator<Item = &'static Known> {
    [
        admin::KNOWN,
        configs::KNOWN,
        fetch::KNOWN,
        groups::KNOWN,
        produce::KNOWN,
        security::KNOWN,
        share_groups::KNOWN,
        transactions::KNOWN,
    ]
    .into_iter()
    .flatten()
}

/// The listed difference that explains this one.
pub fn find(difference: &Difference) -> Option<&'static Known> {
    all().find(|known| (known.matches)(difference))
}

const SERVER_ERROR: &str = "UNKNOWN_SERVER_ERROR";

/// Helpers for the rules.
impl Difference<'_> {
    fn api(&self, api: &str) -> bool {
        self.step().api == api
    }

    /// Whether the difference is in an error code, with these values.
    fn errors(&self, kafka: &str, tidemark: &str) -> bool {
        self.field() == "ErrorCode" && self.kafka == kafka && self.tidemark == tidemark
    }

    /// Whether Kafka's response has this error code anywhere.
    fn kafka_has(&self, error: &str) -> bool {
        find_all(&self.exchange.kafka, "ErrorCode").iter().any(|code| *code == error)
    }

    /// The values of a field of the request, at any depth.
    fn requested(&self, field: &str) -> Vec<&Value> {
        find_all(&self.step().body, field)
    }

    /// The values of a field in all requests of `api` so far, at any depth.
    fn sent(&self, api: &str, field: &str) -> Vec<&Value> {
        self.steps
            .iter()
            .filter(|step| step.api == api)
            .flat_map(|step| find_all(&step.body, field))
            .collect()
    }

    /// The elements of all lists of this name in the request.
    fn requested_elements(&self, field: &str) -> Vec<&Value> {
        self.requested(field).into_iter().flat_map(elements).collect()
    }

    /// The key of the list element that follows `list` in the path, without brackets.
    fn key_in(&self, list: &str) -> Option<&str> {
        let at = self.path.iter().position(|part| part == list)?;
        Some(self.path.get(at + 1)?.trim_matches(['[', ']']))
    }
}

/// Whether two of the items are equal.
fn has_repeats<T: PartialEq>(items: impl IntoIterator<Item = T>) -> bool {
    let items: Vec<T> = items.into_iter().collect();
    (0..items.len()).any(|at| items[..at].contains(&items[at]))
}

#[cfg(test)]
#[path = "known_test.rs"]
mod tests;
