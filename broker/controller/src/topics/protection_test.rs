//! Tests the requests that the controller rejects for the cluster's own topics.

use super::*;
use crate::alter_configs::alter_configs;
use crate::fixture::Fixture;
use crate::topics::create_partitions::create_partitions;
use crate::topics::delete_topics::delete_topics;
use crate::{
    AlterConfigs, AlteredConfig, AlteredResource, CreatePartitions, MorePartitions, Permits, ResourceKind,
    TopicToDelete,
};
use model::TopicId;

const PROTECTED: [Option<Reason>; 4] = [
    Some(Reason::InvalidRequest),
    Some(Reason::InvalidPartitions),
    Some(Reason::InvalidConfig),
    Some(Reason::InvalidConfig),
];

fn cluster(name: &str, configs: &[(&str, &str)]) -> Fixture {
    let mut fixture = Fixture::with_brokers(&[1]);
    fixture.create_on(name, &[1], configs);
    fixture
}

fn settings_with(setting: &str, value: &str) -> Settings {
    let mut settings = Fixture::settings();
    settings.fixed.insert(setting.into(), value.into());
    settings
}

fn configure(
    fixture: &Fixture,
    name: &str,
    (config, value): (&str, &str),
    replaces: bool,
    settings: &Settings,
) -> Option<Reason> {
    let config =
        AlteredConfig { name: config.into(), operation: AlteredConfig::SET, value: Some(value.into()) };
    let resource =
        AlteredResource { kind: ResourceKind::Topic.code(), name: name.into(), configs: vec![config] };
    let request = AlterConfigs { resources: vec![resource], replaces, validate_only: false };
    alter_configs(fixture.image(), &request, settings).reply.remove(0).err().map(|error| error.reason)
}

/// The errors of a deletion, of new partitions, of another cleanup policy, and of dropping all overrides.
fn errors(fixture: &Fixture, name: &str, settings: &Settings) -> [Option<Reason>; 4] {
    let (image, permits) = (fixture.image(), &mut Permits::unlimited());
    let topics = [TopicToDelete { name: Some(name.into()), id: TopicId::default() }];
    let deleted = delete_topics(image, &topics, settings, permits).unwrap().reply.remove(0).outcome;
    let topics = vec![MorePartitions { name: name.into(), count: 2, assignments: None, start: 0 }];
    let request = CreatePartitions { topics, validate_only: false };
    let grown = create_partitions(image, &request, settings, permits).unwrap().reply.remove(0).1;
    [
        deleted.err().map(|error| error.reason),
        grown.err().map(|error| error.reason),
        configure(fixture, name, ("cleanup.policy", "compact,delete"), false, settings),
        configure(fixture, name, ("segment.ms", "5"), true, settings),
    ]
}

#[test]
fn own_topics_keep_their_partitions_and_their_cleanup() {
    let settings = Fixture::settings();
    for name in INTERNAL_TOPICS.iter().chain(&[SCHEMAS_TOPIC]) {
        let needed = Needed::of(name, &settings.fixed).unwrap();
        let fixture = cluster(name, needed.configs());
        assert_eq!(errors(&fixture, name, &settings), PROTECTED, "{name}");
        assert_eq!(configure(&fixture, name, ("segment.ms", "5"), false, &settings), None, "{name}");
        let retention = configure(&fixture, name, ("retention.ms", "5"), false, &settings);
        assert_eq!(retention.is_some(), *name == SHARE_STATE_TOPIC, "{name}");
    }
    assert_eq!(errors(&cluster("_other", &[("cleanup.policy", "compact")]), "_other", &settings), [None; 4]);
}

#[test]
fn schemas_topic_is_protected_only_while_the_registry_can_use_it() {
    let usable = cluster(SCHEMAS_TOPIC, &[("cleanup.policy", "compact")]);
    assert_eq!(errors(&usable, SCHEMAS_TOPIC, &settings_with(REGISTRY_ENABLE, "false")), [None; 4]);
    assert_eq!(errors(&cluster(SCHEMAS_TOPIC, &[]), SCHEMAS_TOPIC, &Fixture::settings()), [None; 4]);
}

#[test]
fn setting_allows_only_the_deletion() {
    let fixture = cluster("__consumer_offsets", &[("cleanup.policy", "compact")]);
    let errors = errors(&fixture, "__consumer_offsets", &settings_with(DELETION_ENABLE, "true"));
    assert_eq!((errors[0], &errors[1..]), (None, &PROTECTED[1..]));
}

#[test]
fn wrong_cleanup_has_no_effect_and_can_be_corrected() {
    let settings = Fixture::settings();
    let own = INTERNAL_TOPICS.iter().chain(&[SCHEMAS_TOPIC, REMOTE_LOG_METADATA_TOPIC]);
    for (name, loses_records) in own.map(|name| (*name, false)).chain([("other", true)]) {
        let fixture = cluster(name, &[("cleanup.policy", "compact,delete"), ("retention.ms", "5")]);
        let mut config = fixture.image().topic_config(name, settings.node, &settings.fixed);
        keep_records(name, &settings.fixed, &mut config);
        assert_eq!(config.cleanup.delete && config.retention_ms.is_some(), loses_records, "{name}");
        for required in Needed::of(name, &settings.fixed).into_iter().flat_map(Needed::configs) {
            assert_eq!(configure(&fixture, name, *required, false, &settings), None, "{name}");
        }
    }
}
