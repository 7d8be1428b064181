//! Tests of the audit log's rate limit, of its escaping, and of its lines for changes.

use super::*;
use crate::support::test_image::{add, image};
use model::Uuid;
use model::security::{KafkaPrincipal, PatternType, Permission};
use records::metadata::{
    AccessControlEntryRecord, ConfigRecord, DelegationTokenRecord, RemoveAccessControlEntryRecord,
    RemoveDelegationTokenRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord,
};
use std::sync::Arc;

fn action<'a>(principal: &'a str, resource_name: &'a str) -> Action<'a> {
    Action {
        principal,
        address: IpAddr::from([10, 0, 0, 7]),
        api: ApiKey::Fetch,
        operation: AclOperation::Read,
        resource_type: ResourceType::Topic,
        resource_name,
        rule: &"no ACL allows it",
    }
}

#[test]
fn flood_is_cut_off_and_the_next_window_reports_the_suppressed_lines() {
    let (limit, start) = (RateLimit::default(), Instant(5));
    let admitted: Vec<u64> = (0..1000).filter_map(|_| limit.admit(start)).collect();
    assert_eq!(admitted, [0; LINES_MAX as usize]);
    assert_eq!(limit.admit(start + WINDOW), Some(1000 - LINES_MAX));
    assert_eq!(limit.admit(start + WINDOW), Some(0));
    assert_eq!(limit.admit(start + WINDOW + WINDOW), Some(0));
}

#[test]
fn flood_of_one_principal_is_counted_and_does_not_suppress_another() {
    let events = Arc::new(Counter::default());
    let counted = events.clone();
    let audit = Audit::new(|| Instant(5), move |_| counted.add(1));
    (0..1000).for_each(|_| audit.denied(&action("User:mallory", "a")));
    assert_eq!(events.get(), 1000);
    assert_eq!(limit_of(&audit.denials, b"User:mallory").admit(Instant(5)), None);
    assert_eq!(limit_of(&audit.denials, b"User:alice").admit(Instant(5)), Some(0));
}

#[test]
fn line_names_the_client_the_resource_and_the_rule_with_escapes() {
    assert_eq!(
        action("User:a\"b", "x\ny").to_string(),
        r#"principal="User:a\"b" address=10.0.0.7 api=Fetch operation=READ resource=TOPIC:"x\ny" rule="no ACL allows it""#
    );
}

#[test]
fn long_text_is_truncated() {
    let shown = Quoted(&"é".repeat(30_000)).to_string();
    assert_eq!(shown, format!("\"{}\"...", "é".repeat(FIELD_CHARS_MAX)));
}

/// The lines for a series of requests with one record each, without the fields of the requester.
fn change_lines(requests: Vec<(ApiKey, MetadataRecord)>) -> Vec<String> {
    let (mut image, mut lines) = (image(), Vec::new());
    let principal = Principal::new(KafkaPrincipal::user("ad\nmin"), false).unwrap();
    for (api, record) in requests {
        let requester = Requester::new(&principal, "::ffff:10.0.0.7".parse().unwrap(), api);
        for line in requester.lines(&image, std::slice::from_ref(&record)) {
            let fields = format!(r#" principal="User:ad\nmin" address=10.0.0.7 api={api:?}"#);
            let (event, change) = line.split_once(&fields).expect(&line);
            lines.push(format!("{event}:{change}"));
        }
        add(&mut image, record);
    }
    lines
}

#[test]
fn deleted_acl_is_named_as_fully_as_a_created_one() {
    let id = Uuid([7; 16]);
    let created = AccessControlEntryRecord {
        id,
        resource_type: ResourceType::Topic.id(),
        resource_name: "pay\"roll".to_owned(),
        pattern_type: PatternType::Prefixed.id(),
        principal: "User:a\nb".to_owned(),
        host: "*".to_owned(),
        operation: AclOperation::Read.id(),
        permission_type: Permission::Deny.id(),
    };
    let deleted = RemoveAccessControlEntryRecord { id };
    let acl = r#"permission=DENY acl_principal="User:a\nb" host="*" operation=READ pattern=PREFIXED resource=TOPIC:"pay\"roll""#;
    assert_eq!(
        change_lines(vec![(ApiKey::CreateAcls, created.into()), (ApiKey::DeleteAcls, deleted.into())]),
        [format!("created ACL: {acl}"), format!("deleted ACL: {acl}")]
    );
}

#[test]
fn credential_changes_are_logged_without_salt_or_keys() {
    let (name, secret) = (|| "alice".to_owned(), || "secret".into());
    let (salt, stored_key, server_key) = (secret(), secret(), secret());
    let set = UserScramCredentialRecord {
        name: name(),
        mechanism: 2,
        salt,
        stored_key,
        server_key,
        iterations: 4096,
    };
    let deleted = RemoveUserScramCredentialRecord { name: name(), mechanism: 2 };
    let records = [set.clone().into(), set.into(), deleted.into()];
    assert_eq!(
        change_lines(records.map(|record| (ApiKey::AlterUserScramCredentials, record)).into()),
        [
            r#"created SCRAM credential: user="alice" mechanism=SCRAM-SHA-512 iterations=4096"#,
            r#"replaced SCRAM credential: user="alice" mechanism=SCRAM-SHA-512 iterations=4096"#,
            r#"deleted SCRAM credential: user="alice" mechanism=SCRAM-SHA-512"#,
        ]
    );
}

#[test]
fn token_changes_name_the_token_and_its_owner() {
    let token = || DelegationTokenRecord {
        owner: "User:alice".to_owned(),
        requester: "User:admin".to_owned(),
        renewers: vec!["User:b\nob".to_owned()],
        expiration_timestamp: 9,
        token_id: "t".to_owned(),
        ..Default::default()
    };
    let lines = change_lines(vec![
        (ApiKey::CreateDelegationToken, token().into()),
        (ApiKey::RenewDelegationToken, token().into()),
        (ApiKey::ExpireDelegationToken, token().into()),
        (ApiKey::ExpireDelegationToken, RemoveDelegationTokenRecord { token_id: "t".to_owned() }.into()),
    ]);
    let named = r#"delegation token: token_id="t" owner="User:alice""#;
    let kept = ["created", "renewed", "set expiry of"]
        .map(|event| format!(r#"{event} {named} renewers=["User:b\nob"] expires_ms=9"#));
    assert_eq!(lines, [&kept[..], &[format!("expired {named}")]].concat());
}

#[test]
fn broker_config_is_logged_without_its_value() {
    let config = |resource_type, name: &str, value: Option<&str>| {
        let (resource_name, name, value) = ("1".to_owned(), name.to_owned(), value.map(str::to_owned));
        (ApiKey::IncrementalAlterConfigs, ConfigRecord { resource_type, resource_name, name, value }.into())
    };
    let password = "listener.name.ssl.ssl.keystore.password";
    let of_metrics = config(16, "interval.ms", Some("50000"));
    assert_eq!(
        change_lines(vec![config(4, password, Some("secret")), of_metrics, config(4, password, None)]),
        ["set", "deleted"].map(|event| format!(r#"{event} broker config: broker="1" config="{password}""#))
    );
}

#[test]
fn changes_that_can_lose_data_are_logged() {
    use records::metadata::{
        ClientQuotaRecord, EntityData, PartitionChangeRecord, PartitionRecord, RemoveTopicRecord, TopicRecord,
    };
    let topic_id = Uuid([7; 16]);
    let retention = |value: &str| ConfigRecord {
        resource_type: 2,
        resource_name: "t".to_owned(),
        name: "retention.ms".to_owned(),
        value: Some(value.to_owned()),
    };
    let partition = PartitionRecord {
        partition_id: 0,
        topic_id,
        replicas: vec![1, 2],
        isr: vec![1],
        leader: 1,
        ..Default::default()
    };
    let change = PartitionChangeRecord { partition_id: 0, topic_id, ..Default::default() };
    let unclean = PartitionChangeRecord { leader: 2, isr: Some(vec![2]), ..change.clone() };
    let shrunk = PartitionChangeRecord { removing_replicas: Some(vec![1]), ..change };
    let entity = vec![EntityData { entity_type: "user".to_owned(), entity_name: Some("bob".to_owned()) }];
    let quota = ClientQuotaRecord { entity, key: "producer_byte_rate".to_owned(), value: 9.0, remove: false };
    let lines = change_lines(vec![
        (ApiKey::CreateTopics, TopicRecord { name: "t".to_owned(), topic_id }.into()),
        (ApiKey::CreateTopics, partition.into()),
        (ApiKey::IncrementalAlterConfigs, retention("1").into()),
        (ApiKey::ElectLeaders, unclean.into()),
        (ApiKey::AlterPartitionReassignments, shrunk.into()),
        (ApiKey::AlterClientQuotas, quota.into()),
        (ApiKey::DeleteTopics, RemoveTopicRecord { topic_id }.into()),
    ]);
    let expected = [
        r#"set topic config: topic="t" config="retention.ms" value="1""#,
        r#"elected unclean leader: topic="t" partition=0 leader=2"#,
        r#"reassigned partition: topic="t" partition=0 from=[1, 2] to=[2]"#,
        r#"set quota: user="bob" quota="producer_byte_rate" value=9"#,
        &format!(r#"deleted topic: topic="t" topic_id={topic_id}"#),
    ];
    assert_eq!(lines, expected);
}
