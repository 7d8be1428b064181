//! Tests for describing configs from every layer, and for invalid resources.

use super::*;
use crate::support::test_image::{image, with_config};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;

fn settings() -> BrokerSettings {
    let pairs = [("node.id", "1"), ("log.roll.hours", "24"), ("message.max.bytes", "5000")];
    let pairs = pairs.map(|(name, value)| (name.to_owned(), value.to_owned()));
    BrokerSettings::from_pairs(pairs).expect("settings").0
}

fn describe_resources(
    image: &ClusterImage,
    resources: &[(i8, &str, Option<&[&str]>)],
) -> Vec<DescribeConfigsResult> {
    let resource = |(kind, name, keys): &(i8, &str, Option<&[&str]>)| DescribeConfigsResource {
        resource_type: *kind,
        resource_name: name.to_string(),
        configuration_keys: keys.map(|keys| keys.iter().map(|key| key.to_string()).collect()),
    };
    let resources = resources.iter().map(resource).collect();
    let request = DescribeConfigsRequest { resources, include_synonyms: true, include_documentation: true };
    respond(image, &settings(), None, request).results
}

/// A config's value, source and synonyms.
type ConfigSummary = (Option<String>, i8, Vec<(String, String, i8)>);

fn summary(result: &DescribeConfigsResult, name: &str) -> ConfigSummary {
    let config = result.configs.iter().find(|config| config.name == name).expect("it is listed");
    let synonym = |it: &DescribeConfigsSynonym| (it.name.clone(), it.value.clone().unwrap(), it.source);
    (config.value.clone(), config.config_source, config.synonyms.iter().map(synonym).collect())
}

fn expected(value: &str, source: i8, synonyms: &[(&str, &str, i8)]) -> ConfigSummary {
    let synonyms =
        synonyms.iter().map(|(name, value, source)| (name.to_string(), value.to_string(), *source));
    (Some(value.to_owned()), source, synonyms.collect())
}

#[test]
fn topic_config_comes_from_first_layer_that_sets_it() {
    let image = with_config(image(), TOPIC, "a", "max.message.bytes", "7000");
    let image = with_config(image, BROKER, "", "message.max.bytes", "6000");
    let results = describe_resources(&image, &[(TOPIC, "a", None), (TOPIC, "b", None)]);
    let below = [
        ("message.max.bytes", "6000", 3),
        ("message.max.bytes", "5000", 4),
        ("message.max.bytes", "1048588", 5),
    ];
    let own = [&[("max.message.bytes", "7000", 1)][..], &below[..]].concat();
    assert_eq!(summary(&results[0], "max.message.bytes"), expected("7000", 1, &own));
    assert_eq!(summary(&results[1], "max.message.bytes"), expected("6000", 3, &below));
    assert_eq!(
        summary(&results[1], "segment.ms"),
        expected("86400000", 5, &[]),
        "derived from log.roll.hours"
    );
    assert_eq!(summary(&results[1], "remote.log.copy.disable"), expected("false", 5, &[]));
    let config = results[0].configs.iter().find(|config| config.name == "max.message.bytes").unwrap();
    assert_eq!((config.read_only, config.is_sensitive, config.config_type), (false, false, 3));
    assert!(
        config
            .documentation
            .as_ref()
            .is_some_and(|text| text.starts_with("The maximum size of a record batch"))
    );
    assert!(
        results[0].configs.len() > 30 && results[0].configs.is_sorted_by_key(|config| config.name.clone())
    );
}

#[test]
fn broker_configs_report_source_and_read_only_flag() {
    let image = with_config(image(), BROKER, "1", "message.max.bytes", "6000");
    let results = describe_resources(&image, &[(BROKER, "1", None)]);
    let synonyms = [
        ("message.max.bytes", "6000", 2),
        ("message.max.bytes", "5000", 4),
        ("message.max.bytes", "1048588", 5),
    ];
    assert_eq!(summary(&results[0], "message.max.bytes"), expected("6000", 2, &synonyms));
    assert_eq!(summary(&results[0], "node.id").1, 4);
    assert_eq!(summary(&results[0], "log.dirs"), (None, 5, vec![]));
    let read_only =
        |name: &str| results[0].configs.iter().find(|config| config.name == name).unwrap().read_only;
    assert!(read_only("node.id") && !read_only("message.max.bytes"));
}

#[test]
fn empty_broker_name_describes_cluster_wide_defaults() {
    let results = describe_resources(&image(), &[(BROKER, "", None)]);
    assert_eq!((results[0].error_code, results[0].configs.len()), (0, 0));
    let image = with_config(image(), BROKER, "", "message.max.bytes", "6000");
    let results = describe_resources(&image, &[(BROKER, "", None)]);
    assert_eq!(results[0].configs.len(), 1);
    assert_eq!(
        summary(&results[0], "message.max.bytes"),
        expected("6000", 3, &[("message.max.bytes", "6000", 3)])
    );
}

#[test]
fn groups_and_subscriptions_have_configs_even_if_they_do_not_exist() {
    let image = with_config(image(), 32, "g", "consumer.session.timeout.ms", "50000");
    let results = describe_resources(&image, &[(32, "g", None), (32, "h", None), (16, "m", None)]);
    let default = ("group.consumer.session.timeout.ms", "45000", 5);
    let synonyms = [("consumer.session.timeout.ms", "50000", 8), default];
    assert_eq!(summary(&results[0], "consumer.session.timeout.ms"), expected("50000", 8, &synonyms));
    assert_eq!(summary(&results[1], "consumer.session.timeout.ms"), expected("45000", 5, &[default]));
    let reset = expected("latest", 5, &[("share.auto.offset.reset", "latest", 5)]);
    assert_eq!(summary(&results[1], "share.auto.offset.reset"), reset);
    assert_eq!(summary(&results[2], "interval.ms"), expected("300000", 5, &[]));
}

#[test]
fn keys_filter_configs_and_empty_keys_select_all() {
    let chosen = |keys: Option<&[&str]>| {
        let results = describe_resources(&image(), &[(TOPIC, "a", keys)]);
        results[0].configs.iter().map(|config| config.name.clone()).collect::<Vec<_>>()
    };
    assert_eq!(
        chosen(Some(&["retention.ms", "no.such.config", "cleanup.policy"])),
        ["cleanup.policy", "retention.ms"]
    );
    assert_eq!(chosen(Some(&[])), chosen(None));
}

#[test]
fn invalid_resources_are_rejected_and_others_are_described() {
    let resources: [(i8, &str, Option<&[&str]>); 11] = [
        (TOPIC, "none", None),
        (TOPIC, "no/name", None),
        (TOPIC, "", None),
        (BROKER, "2", None),
        (BROKER, "one", None),
        (8, "1", None),
        (16, "", None),
        (32, "", None),
        (0, "", None),
        (TOPIC, "a", None),
        (TOPIC, "a", Some(&["retention.ms"])),
    ];
    let results = describe_resources(&image(), &resources);
    let codes: Vec<i16> = results.iter().map(|result| result.error_code).collect();
    assert_eq!(codes, [3, 17, 17, 42, 42, 42, 42, 42, 42, 0], "the last resource is a duplicate");
    for result in &results {
        assert_eq!(result.error_message.is_some(), result.error_code != 0);
        assert_eq!(result.configs.is_empty(), result.error_code != 0);
    }
    let message = results[3].error_message.as_deref();
    assert_eq!(message, Some("Unexpected broker id, expected 1 or empty string, but received 2"));
}

#[test]
fn synonyms_and_documentation_are_omitted_unless_requested() {
    let resource =
        DescribeConfigsResource { resource_type: TOPIC, resource_name: "a".into(), configuration_keys: None };
    let request = DescribeConfigsRequest { resources: vec![resource], ..DescribeConfigsRequest::default() };
    let results = respond(&image(), &settings(), None, request).results;
    assert!(
        results[0].configs.iter().all(|config| config.synonyms.is_empty() && config.documentation.is_none())
    );
}

#[test]
fn values_are_printed_from_their_parsed_form_except_in_broker_synonyms_and_cluster_defaults() {
    let image = with_config(image(), TOPIC, "a", "retention.bytes", " +07 ");
    let image = with_config(image, BROKER, "", "log.retention.bytes", "08");
    let results = describe_resources(&image, &[(TOPIC, "a", None), (BROKER, "1", None), (BROKER, "", None)]);
    let synonyms =
        [("retention.bytes", "7", 1), ("log.retention.bytes", "08", 3), ("log.retention.bytes", "-1", 5)];
    assert_eq!(summary(&results[0], "retention.bytes"), expected("7", 1, &synonyms));
    assert_eq!(summary(&results[1], "log.retention.bytes"), expected("8", 3, &synonyms[1..]));
    assert_eq!(summary(&results[2], "log.retention.bytes"), expected("08", 3, &synonyms[1..2]));
}

#[test]
fn passwords_are_null_with_and_without_a_listener_prefix() {
    let (location, password) =
        ("listener.name.ssl.ssl.keystore.location", "listener.name.ssl.ssl.keystore.password");
    let mut image = with_config(image(), BROKER, "1", location, "/new.jks");
    for (broker, name) in [("1", password), ("1", "ssl.keystore.password"), ("", "ssl.key.password")] {
        image = with_config(image, BROKER, broker, name, "hunter2");
    }
    let results = describe_resources(&image, &[(BROKER, "1", None), (BROKER, "", None)]);
    let text = format!("{results:?}");
    assert!(!text.contains("hunter2") && !text.contains("[hidden]"), "{text}");
    assert_eq!(summary(&results[0], location), expected("/new.jks", 2, &[(location, "/new.jks", 2)]));
    let hidden = results[0].configs.iter().find(|config| config.name == password).unwrap();
    assert_eq!((hidden.is_sensitive, hidden.config_type, hidden.synonyms.len()), (true, 9, 2));
}
