//! The default replication factor, and the topics that grow to it without an operator's request.

use model::config::Overrides;

/// An unset replication factor is the number of brokers, up to this.
pub const DEFAULT_FACTOR_MAX: usize = 3;

const OFFSETS_FACTOR: &str = "offsets.topic.replication.factor";
const REGISTRY_ENABLE: &str = "tidemark.schema.registry.enable";
const SCHEMAS_TOPIC: &str = "_schemas";

/// The topics that a cluster creates for itself, each with the settings that fix its replication factor.
const OWN_TOPICS: [(&str, &[&str]); 5] = [
    ("__consumer_offsets", &[OFFSETS_FACTOR]),
    ("__remote_log_metadata", &["rlmm.config.remote.log.metadata.topic.replication.factor"]),
    ("__share_group_state", &["share.coordinator.state.topic.replication.factor", OFFSETS_FACTOR]),
    ("__transaction_state", &["transaction.state.log.replication.factor"]),
    (SCHEMAS_TOPIC, &[OFFSETS_FACTOR]),
];

/// The settings that [`growing_topics`] reads. A name may repeat.
pub fn growth_settings() -> impl Iterator<Item = &'static str> {
    OWN_TOPICS.iter().flat_map(|(_, settings)| settings.iter().copied()).chain([REGISTRY_ENABLE])
}

/// The settings that fix the replication factor of one of the cluster's own topics. `None` for other topics.
pub fn factor_settings(topic: &str) -> Option<&'static [&'static str]> {
    OWN_TOPICS.iter().find(|(name, _)| *name == topic).map(|(_, settings)| *settings)
}

/// The cluster's own topics whose replication factor a node with the static settings `given` leaves open.
/// Without the built-in registry, `_schemas` belongs to another program.
pub fn growing_topics(given: &Overrides) -> Vec<&'static str> {
    let has_registry =
        given.get(REGISTRY_ENABLE).is_none_or(|text| !text.trim().eq_ignore_ascii_case("false"));
    let open = OWN_TOPICS.iter().filter(|(_, settings)| settings.iter().all(|it| !given.contains_key(*it)));
    open.map(|(name, _)| *name).filter(|name| has_registry || *name != SCHEMAS_TOPIC).collect()
}
