//! Tests of which metadata records prevent a start.

use super::*;
use records::metadata::{
    AbortTransactionRecord, AccessControlEntryRecord, BeginTransactionRecord, ClientQuotaRecord,
    ConfigRecord, EntityData, FeatureLevelRecord, RemoveTopicRecord, RemoveUserScramCredentialRecord,
    TopicRecord,
};

fn feature(name: &str, feature_level: i16) -> MetadataRecord {
    MetadataRecord::FeatureLevel(FeatureLevelRecord { name: name.to_owned(), feature_level })
}

fn findings(records: &[MetadataRecord]) -> Findings {
    let mut findings = Findings::new();
    records.iter().for_each(|record| findings.record(record));
    findings
}

fn config_errors(records: &[MetadataRecord]) -> Vec<String> {
    findings(records)
        .unsupported_configs(&BrokerSettings::from_pairs([("node.id", "1")]).unwrap().0)
        .error()
        .into_iter()
        .collect()
}

#[test]
fn every_kind_of_unsupported_record_is_named() {
    let acl = MetadataRecord::AccessControlEntry(AccessControlEntryRecord::default());
    let entity = vec![EntityData { entity_type: "tenant".to_owned(), entity_name: None }];
    let quota = MetadataRecord::ClientQuota(ClientQuotaRecord { entity, ..Default::default() });
    let refusals = findings(&[feature("metadata.version", 21), quota.clone(), acl, quota]).errors();
    let expected =
        ["metadata.version is finalized at level 21", "2 record(s) of a quota", "AccessControlEntryRecord"];
    assert_eq!(refusals.len(), expected.len(), "{refusals:?}");
    assert!(refusals.iter().zip(expected).all(|(refusal, part)| refusal.contains(part)), "{refusals:?}");
}

#[test]
fn tiered_topic_prevents_a_start_until_it_is_deleted_or_no_longer_tiered() {
    let topic_id = model::Uuid([7; 16]);
    let topic = MetadataRecord::Topic(TopicRecord { name: "archive".to_owned(), topic_id });
    let tiered = |value: &str| {
        let (resource_name, name) = ("archive".to_owned(), "remote.storage.enable".to_owned());
        MetadataRecord::Config(ConfigRecord {
            resource_type: 2,
            resource_name,
            name,
            value: Some(value.to_owned()),
        })
    };
    let errors =
        |later: &[MetadataRecord]| config_errors(&[&[topic.clone(), tiered(" TRUE")], later].concat());
    assert!(matches!(&errors(&[])[..], [only] if only.contains("(archive)")), "{:?}", errors(&[]));
    assert_eq!(errors(&[tiered("false")]), [""; 0]);
    assert_eq!(
        errors(&[MetadataRecord::RemoveTopic(RemoveTopicRecord { topic_id }), topic.clone()]),
        [""; 0]
    );
}

#[test]
fn features_count_at_their_last_committed_level() {
    let found = findings(&[
        feature("metadata.version", features::METADATA_VERSION_4_3),
        feature("group.version", 2),
        feature("share.version", 1),
        feature("transaction.version", 3),
        feature("share.version", 0),
        MetadataRecord::BeginTransaction(BeginTransactionRecord::default()),
        feature("streams.version", 2),
        MetadataRecord::AbortTransaction(AbortTransactionRecord::default()),
    ]);
    assert_eq!(found.errors(), [""; 0]);
    let refusal = feature_error(&unsupported_features(found.image.finalized_features())).unwrap();
    assert!(refusal.contains("(group.version=2, transaction.version=3)"), "{refusal}");
    assert!(refusal.contains("downgrade --feature group.version=0 --feature transaction.version=0`"));
    assert_eq!(feature_error(&[]), None);
}

#[test]
fn bootstrap_credentials_count_only_until_the_log_has_metadata() {
    let user = |name: &str| UserScramCredentialRecord {
        name: name.to_owned(),
        mechanism: 1,
        iterations: 4096,
        ..Default::default()
    };
    let users = |records: &[MetadataRecord]| {
        let found = findings(records);
        assert_eq!(found.errors(), [""; 0]);
        credentials(found.image.visible(), &[user("first")])
            .into_keys()
            .map(|(name, _)| name)
            .collect::<Vec<_>>()
    };
    assert_eq!(users(&[]), ["first"]);
    let version = feature("metadata.version", features::METADATA_VERSION_4_3);
    let removal = RemoveUserScramCredentialRecord { name: "first".to_owned(), mechanism: 1 };
    assert_eq!(users(&[version, user("first").into(), user("later").into(), removal.into()]), ["later"]);
}

#[test]
fn dynamic_restriction_of_this_broker_prevents_a_start_until_it_is_static() {
    let name = "listener.name.ssl.ssl.client.auth";
    let findings = findings(&[MetadataRecord::Config(ConfigRecord {
        resource_type: controller::ResourceKind::Broker.code(),
        resource_name: "1".to_owned(),
        name: name.to_owned(),
        value: Some("required".to_owned()),
    })]);
    let error = |setting| {
        let (settings, _) = BrokerSettings::from_pairs([("listeners", "SSL://:1"), setting]).unwrap();
        ignored_restrictions(findings.image.visible(), &settings)
    };
    assert!(error(("node.id", "1")).unwrap().contains(name));
    assert_eq!([error(("node.id", "2")), error(("ssl.client.auth", "required"))], [None, None]);
}

#[test]
fn stored_acls_prevent_a_start_unless_the_authorizer_is_set_or_empty() {
    let acl = MetadataRecord::AccessControlEntry(AccessControlEntryRecord {
        id: model::Uuid([7; 16]),
        resource_type: 2,
        resource_name: "orders".to_owned(),
        pattern_type: 3,
        principal: "User:alice".to_owned(),
        host: "*".to_owned(),
        operation: 3,
        permission_type: 3,
    });
    let refuses = |records: &[MetadataRecord], class: Option<&str>| {
        let (settings, _) =
            BrokerSettings::from_pairs(class.map(|it| ("authorizer.class.name", it))).unwrap();
        missing_authorizer(&findings(records).image, &settings).is_some()
    };
    let (acls, standard) = ([acl], "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    assert!(refuses(&acls, None));
    assert!(!refuses(&acls, Some(standard)) && !refuses(&acls, Some("")) && !refuses(&[], None));
}
