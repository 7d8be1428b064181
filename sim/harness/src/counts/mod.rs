//! Counts what took effect in a run: responses, faults, broker events, clients and the checkers' rules.
//!
//! Counting changes neither the run nor its hash.

mod counter;
mod names;
mod responses;

pub(crate) use counter::Counter;
pub(crate) use names::variant;
pub use names::{
    SUCCESS, TIMED, apis, bucket_behaviours, client_kinds, event_kinds, fault_kinds, is_checker, rules,
};

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a count is of. A slash separates the parts of a count's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Category {
    /// `API/ERROR`: the responses with this error code in any field.
    Responses,
    /// `ACTION/TRIGGER`: the faults of the scenario.
    FaultsDrawn,
    /// `ACTION/TRIGGER`: the faults that were injected.
    FaultsFired,
    /// `KIND` or `KIND/DETAIL`: broker events. The detail is an internal topic or a reason.
    Events,
    /// `KIND`: the clients of the scenario.
    Clients,
    /// `KIND/API`: the responses without an error that clients got.
    ClientSuccesses,
    /// `KIND/API`: the responses with an error that clients got.
    ClientErrors,
    /// `CHECKER/RULE`: evaluations.
    Rules,
    /// `NAME`: the broker settings for which no node had the default of a real broker.
    OverriddenConfigs,
    /// `BEHAVIOUR`: the requests that a behaviour of the bucket has affected.
    BucketBehaviours,
}

/// The counts of one run or of many. Zeros are left out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts(BTreeMap<Category, BTreeMap<String, u64>>);

impl Counts {
    /// Increases a count.
    pub fn add(&mut self, category: Category, name: &str, count: u64) {
        if count > 0 {
            let sum = self.0.entry(category).or_default().entry(name.to_owned()).or_default();
            *sum = sum.saturating_add(count);
        }
    }

    /// Adds all counts of `other`.
    pub fn merge(&mut self, other: &Counts) {
        for &category in other.0.keys() {
            other.of(category).for_each(|(name, count)| self.add(category, name, count));
        }
    }

    /// The counts of a category, by name.
    pub fn of(&self, category: Category) -> impl Iterator<Item = (&str, u64)> {
        self.0.get(&category).into_iter().flatten().map(|(name, count)| (name.as_str(), *count))
    }

    /// The sum of the counts whose name, or its first part, is `name`.
    pub fn sum(&self, category: Category, name: &str) -> u64 {
        let matches =
            |other: &str| other.strip_prefix(name).is_some_and(|it| it.is_empty() || it.starts_with('/'));
        self.of(category).filter(|(other, _)| matches(other)).map(|(_, count)| count).sum()
    }

    /// Whether every count is zero.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
