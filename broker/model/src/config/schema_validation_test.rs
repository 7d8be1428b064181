//! Tests how topic configs select schema validation, and that listings stay equal to Kafka's.

use super::*;
use crate::config::Layers;

fn overrides(pairs: &[(&str, &str)]) -> Overrides {
    pairs.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect()
}

#[test]
fn strategy_alone_enables_nothing() {
    let own = overrides(&[
        ("confluent.key.subject.name.strategy", STRATEGIES[1]),
        ("confluent.value.schema.validation", "false"),
        ("tidemark.value.schema.validation", "none"),
    ]);
    assert_eq!(SchemaValidation::of(&own), None);
}

#[test]
fn stricter_config_applies_to_keys_and_values_separately() {
    let own = overrides(&[
        ("confluent.key.schema.validation", "TRUE"),
        ("tidemark.key.schema.validation", "none"),
        ("confluent.value.schema.validation", "false"),
        ("confluent.value.subject.name.strategy", STRATEGIES[2]),
        ("tidemark.value.schema.validation", "payload"),
    ]);
    let key = Some(SchemaRule { strategy: SubjectNameStrategy::Topic, decodes_payload: false });
    let value = Some(SchemaRule { strategy: SubjectNameStrategy::TopicRecord, decodes_payload: true });
    assert_eq!(SchemaValidation::of(&own), Some(SchemaValidation { key, value }));
}

#[test]
fn listing_has_only_the_validation_configs_that_are_set() {
    let (own, none) = (overrides(&[("tidemark.key.schema.validation", "id")]), Overrides::new());
    let entries = Layers { own: &own, ..Layers::fixed(&none, &none) }.entries();
    let names = entries.iter().map(|entry| entry.name);
    let ours: Vec<_> =
        names.filter(|name| name.starts_with("confluent.") || name.starts_with("tidemark.")).collect();
    assert_eq!(ours, ["tidemark.key.schema.validation"]);
}
