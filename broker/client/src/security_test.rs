//! Tests the loading of client properties, and that a failed login ends each client's operation at once.

use super::*;
use crate::admin::Admin;
use crate::consumer::{ConsumeErrorKind, Consumer, ConsumerConfig, IsolationLevel, Start};
use crate::group::{GroupConfig, Member, MemberError};
use crate::producer::{
    Producer, ProducerConfig, Record, TransactionConfig, TransactionError, TransactionalProducer,
};
use crate::secured_fixture::{ADDRESS, MockBroker, alice, load};
use crate::{ClusterConfig, mock_runtime};
use model::time::{Duration, Instant};
use protocol::ErrorCode;
use runtime::Runtime;

#[test]
fn invalid_properties_are_named_without_their_secrets() {
    let sasl = ("security.protocol", "SASL_PLAINTEXT");
    let (plain, oauth) = (("sasl.mechanism", "PLAIN"), ("sasl.mechanism", "OAUTHBEARER"));
    let unclosed = r#"org.apache.kafka.common.security.plain.PlainLoginModule required password="hunter2"#;
    let cases: [(&[(&str, &str)], &str); 7] = [
        (&[("security.protocol", "SSLsasl.password=hunter2")], "security.protocol must be"),
        (&[sasl], "sasl.mechanism is not set"),
        (&[sasl, ("sasl.mechanism", "GSSAPI")], "GSSAPI is not supported"),
        (&[sasl, plain, ("sasl.password", "hunter2")], "needs sasl.jaas.config"),
        (&[sasl, plain, ("sasl.jaas.config", unclosed)], "sasl.jaas.config: invalid JAAS syntax"),
        (&[sasl, oauth], "needs sasl.oauthbearer.token.endpoint.url"),
        (&[("security.protocol", "SSL"), ("ssl.ca.location", "ca.pem")], "ca.pem"),
    ];
    mock_runtime::run(&[], Vec::new(), async |rt| {
        for (pairs, expected) in cases {
            let why = load(&rt, pairs).await.unwrap_err().to_string();
            assert!(why.contains(expected) && !why.contains("hunter2"), "{why}");
        }
        assert_eq!(load(&rt, &[plain]).await.unwrap().protocol(), SecurityProtocol::Plaintext);
        assert_eq!(format!("{:?}", alice(&rt, "hunter2").await), "Security(SaslPlaintext)");
    });
}

#[test]
fn wrong_password_ends_every_operation_at_once() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        MockBroker::default().start(&rt);
        let security = alice(&rt, "guess").await;
        let cluster = || ClusterConfig::new(vec![ADDRESS.parse().unwrap()], "test");
        let (deadline, code) = (rt.now() + Duration::from_secs(60), ErrorCode::SaslAuthenticationFailed);
        let cause = "Invalid username or password";

        let refused = Admin::connect_secured(rt.clone(), cluster(), security.clone()).await.map(drop);
        assert!(refused.unwrap_err().to_string().contains(cause));

        let producer =
            Producer::start_secured(&rt, cluster(), security.clone(), ProducerConfig::default()).unwrap();
        for _ in 0..2 {
            let record = Record { topic: "orders".to_owned(), ..Record::default() };
            let undelivered = producer.send(record).await.await.unwrap_err();
            assert!(undelivered.definite && undelivered.to_string().contains(cause), "{undelivered}");
        }

        let (config, transactions) = (ProducerConfig::default(), TransactionConfig::new("id"));
        let started =
            TransactionalProducer::start_secured(&rt, cluster(), security.clone(), config, transactions);
        assert!(matches!(started.unwrap().init(deadline).await, Err(TransactionError::Fatal(_))));

        let isolation = IsolationLevel::default();
        let mut consumer =
            Consumer::secured(rt.clone(), cluster(), security.clone(), ConsumerConfig::default(), isolation);
        assert_eq!(consumer.partitions("orders", deadline).await, Err(code));
        consumer.assign("orders", 0, Start::Earliest);
        assert_eq!(consumer.poll(deadline).await.unwrap_err().trouble, ConsumeErrorKind::Refused(code));

        let group = GroupConfig::new("group", vec!["orders".to_owned()]);
        let started =
            Member::start_secured(&rt, cluster(), security, ConsumerConfig::default(), group, isolation);
        assert_eq!(started.unwrap().poll(deadline).await, Err(MemberError::Refused(code)));

        assert!(rt.now() < Instant(0) + Duration::from_secs(2), "an operation waited for its timeout");
    });
}
