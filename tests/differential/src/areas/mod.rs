//! The generators: one proptest strategy for each area, which produces a list of requests.

#[macro_use]
mod values;

mod admin;
mod cluster;
mod configs;
mod consumer_groups;
mod fetch;
mod groups;
mod produce;
mod security;
mod share_groups;
mod streams_groups;
mod transactions;

use crate::case::Step;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{self, RngAlgorithm, TestRng, TestRunner};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use values::{Json, Steps};

type Area = (&'static str, fn(&Catalog) -> Steps);

const AREAS: &[Area] = &[
    ("produce", produce::batches),
    ("idempotence", produce::sequences),
    ("fetch", fetch::case),
    ("topic-configs", configs::topic_case),
    ("broker-configs", configs::broker_case),
    ("admin", admin::case),
    ("cluster", cluster::case),
    ("groups", groups::case),
    ("transactions", transactions::case),
    ("consumer-groups", consumer_groups::case),
    ("share-groups", share_groups::case),
    ("streams-groups", streams_groups::case),
    ("group-configs", configs::group_case),
];

/// The area that only secured brokers have. For the others, `cluster` includes its requests.
const SECURITY: Area = ("security", security::case);

/// The broker versions and configs that the generators use.
#[derive(Default)]
pub struct Catalog {
    /// The versions of each API that both brokers support.
    pub versions: BTreeMap<&'static str, RangeInclusive<i16>>,
    /// Whether the brokers have an authorizer and need a login.
    pub secured: bool,
    /// Kafka's topic configs.
    pub topic_configs: Vec<Config>,
    /// Kafka's broker configs.
    pub broker_configs: Vec<Config>,
    /// Kafka's group configs.
    pub group_configs: Vec<Config>,
}

/// A config as Kafka describes it.
#[derive(Clone, Debug)]
pub struct Config {
    /// Its name.
    pub name: String,
    /// The `ConfigType` of DescribeConfigs.
    pub config_type: i64,
    /// Whether only the settings file can set it.
    pub read_only: bool,
}

impl Catalog {
    /// One request: half of the time at the highest version, otherwise at any version.
    fn request(&self, api: &'static str, body: Json) -> Steps {
        self.request_since(api, 0, body)
    }

    /// Like [`Catalog::request`], but not below version `min`.
    fn request_since(&self, api: &'static str, min: i16, body: Json) -> Steps {
        let versions = &self.versions[api];
        let version = proptest::option::of(min.max(*versions.start())..=*versions.end());
        (version, body)
            .prop_map(move |(version, body)| vec![Step { version, ..Step::new(api, body) }])
            .boxed()
    }

    /// One request at any version up to `max`.
    fn request_until(&self, api: &'static str, max: i16, body: Json) -> Steps {
        (*self.versions[api].start()..=max, body)
            .prop_map(move |(version, body)| vec![Step { version: Some(version), ..Step::new(api, body) }])
            .boxed()
    }
}

/// The names of all areas.
pub fn names() -> Vec<&'static str> {
    AREAS.iter().chain([&SECURITY]).map(|(name, _)| *name).collect()
}

/// The strategies of the `selected` areas, or of all areas if none is selected.
pub fn generators(catalog: &Catalog, selected: &[String]) -> Vec<(&'static str, Steps)> {
    let is_selected = |(name, _): &&Area| match selected {
        [] => catalog.secured || *name != SECURITY.0,
        _ => selected.iter().any(|other| other == name),
    };
    let restricted = |case: Steps| if catalog.secured { security::restricted(case) } else { case };
    let areas = AREAS.iter().chain([&SECURITY]).filter(is_selected);
    areas.map(|(name, strategy)| (*name, restricted(strategy(catalog)))).collect()
}

/// The case of a seed.
pub fn generate(strategy: &Steps, seed: u64) -> Vec<Step> {
    let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4));
    let config = test_runner::Config { failure_persistence: None, ..test_runner::Config::default() };
    let tree = strategy.new_tree(&mut TestRunner::new_with_rng(config, rng));
    tree.expect("no strategy rejects values").current()
}

#[cfg(test)]
#[path = "areas_test.rs"]
mod tests;
