//! Tests which ACLs the options stand for.

use crate::arguments::{Arguments, Command};
use crate::commands::admin::acls::{self, Acls};
use clap::Parser;

fn add(options: &str) -> Result<Vec<String>, String> {
    let parsed = Arguments::try_parse_from(format!("tidemark acls add {options}").split(' '));
    match parsed.map_err(|error| error.to_string())?.command {
        Some(Command::Acls(Acls { command: Some(acls::Command::Add(rules)), .. })) => {
            rules.check_can_match()?;
            Ok(rules.bindings()?.iter().map(ToString::to_string).collect())
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn shortcuts_stand_for_the_acls_of_kafka_acls() {
    assert_eq!(
        add("alice --producer --topic t --transactional-id x").unwrap(),
        [
            "ALLOW User:alice from * WRITE on TOPIC:LITERAL:t",
            "ALLOW User:alice from * CREATE on TOPIC:LITERAL:t",
            "ALLOW User:alice from * DESCRIBE on TOPIC:LITERAL:t",
            "ALLOW User:alice from * WRITE on TRANSACTIONAL_ID:LITERAL:x",
            "ALLOW User:alice from * DESCRIBE on TRANSACTIONAL_ID:LITERAL:x",
        ]
    );
    assert_eq!(
        add("User:bob --consumer --topic t --group g --prefixed").unwrap(),
        [
            "ALLOW User:bob from * READ on TOPIC:PREFIXED:t",
            "ALLOW User:bob from * DESCRIBE on TOPIC:PREFIXED:t",
            "ALLOW User:bob from * READ on GROUP:PREFIXED:g",
        ]
    );
}

#[test]
fn denied_consumer_can_still_produce() {
    let expected = ["DENY User:* from 0:0:0:0:0:0:0:1 READ on TOPIC:LITERAL:*"];
    assert_eq!(add("* --deny --consumer --topic * --host ::1").unwrap(), expected);
}

#[test]
fn operations_have_kafkas_spellings_too() {
    for name in ["describe-configs", "DescribeConfigs", "DESCRIBE_CONFIGS"] {
        let expected = ["ALLOW User:a from * DESCRIBE_CONFIGS on CLUSTER:LITERAL:kafka-cluster"];
        assert_eq!(add(&format!("a --cluster --prefixed --operation {name}")).unwrap(), expected);
    }
}

#[test]
fn options_that_would_match_nothing_are_rejected() {
    for (options, expected) in [
        ("a --topic t", "--operation"),
        ("a --operation read", "--topic"),
        ("a --operation write --group g", "write does not apply to --group"),
        ("a --producer --topic t --group g", "--group needs --operation"),
        ("a --producer --topic t*", "--prefixed"),
        ("a --producer --topic t --host localhost", "IP address"),
        ("user:a --producer --topic t", "use User:a"),
    ] {
        let why = add(options).unwrap_err();
        assert!(why.contains(expected), "{options}: {why}");
    }
}
