//! Tests the TLS handshake, the login and re-authentication against a mock broker.

use super::*;
use crate::mock_runtime::{self, MockRuntime};
use crate::secured_fixture::{ADDRESS, MockBroker, acceptor, alice, authority, load, lookup};
use model::time::Duration;
use protocol::messages::metadata::MetadataRequest;
use runtime::Runtime;

async fn open(rt: &MockRuntime, host: &str, security: &Security) -> Result<Connection, OpenError> {
    let deadline = rt.now() + Duration::from_secs(10);
    Connection::open_secured(rt, ADDRESS.parse().unwrap(), host, "test", security, deadline).await
}

async fn rejection(rt: &MockRuntime, host: &str, security: &Security) -> String {
    match open(rt, host, security).await.map(drop) {
        Err(OpenError::Rejected(error)) => {
            assert_eq!(security.last_failure().as_ref(), Some(&error));
            error.to_string()
        }
        other => panic!("expected a rejection, got {other:?}"),
    }
}

#[test]
fn pipelined_requests_survive_many_sessions() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let broker = MockBroker { session_ms: 500, ..MockBroker::default() }.start(&rt);
        let mut connection = open(&rt, "broker", &alice(&rt, "secret").await).await.unwrap();
        let deadline = rt.now() + Duration::from_secs(60);
        let mut pending = std::collections::VecDeque::new();
        for _ in 0..300 {
            pending.push_back(connection.post(7, &MetadataRequest::default()).unwrap());
            if pending.len() == 5 {
                pending.pop_front().unwrap().response(deadline).await.unwrap();
            }
        }
        for last in pending {
            last.response(deadline).await.unwrap();
        }
        // The requests take 3 s, and each session is used for 400 ms to 500 ms.
        assert!((6..=8).contains(&broker.logins.get()), "{} logins", broker.logins.get());
    });
}

#[test]
fn idle_connection_renews_its_session_and_closes_when_the_login_fails() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let broker = MockBroker { session_ms: 1_000, ..MockBroker::default() }.start(&rt);
        let security = alice(&rt, "secret").await;
        let connection = open(&rt, "broker", &security).await.unwrap();
        rt.sleep_until(rt.now() + Duration::from_millis(2_000)).await;
        assert_eq!((broker.logins.get(), connection.is_open(), security.last_failure()), (3, true, None));
        broker.revoked.publish(true);
        rt.sleep_until(rt.now() + Duration::from_millis(2_000)).await;
        assert_eq!((broker.logins.get(), connection.is_open()), (4, false));
        assert!(security.last_failure().is_some());
    });
}

#[test]
fn failed_login_names_its_cause() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        MockBroker::default().start(&rt);
        let why = rejection(&rt, "broker", &alice(&rt, "guess").await).await;
        assert_eq!(why, "the PLAIN login failed: Invalid username or password");
        let scram = [
            ("security.protocol", "sasl_plaintext"),
            ("sasl.mechanisms", "SCRAM-SHA-256"),
            ("sasl.username", "alice"),
            ("sasl.password", "secret"),
        ];
        let why = rejection(&rt, "broker", &load(&rt, &scram).await.unwrap()).await;
        assert_eq!(why, "the listener does not accept SCRAM-SHA-256: set sasl.mechanism to one of [PLAIN]");
    });
}

#[test]
fn certificate_must_be_trusted_and_name_the_host_also_after_a_reload() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let (trusted, other) = (authority(&rt, "trusted"), authority(&rt, "other"));
        MockBroker { tls: Some(acceptor(&rt, &trusted, "none").await), ..MockBroker::default() }.start(&rt);
        let security = load(&rt, &[("security.protocol", "SSL"), ("ssl.ca.pem", other.certificate_pem())])
            .await
            .unwrap();
        let clone = security.clone();
        let why = rejection(&rt, "broker", &clone).await;
        assert!(why.contains("certificate"), "{why}");
        security.reload_tls(&rt, &lookup(&[("ssl.ca.pem", trusted.certificate_pem())])).await.unwrap();
        assert!(open(&rt, "broker", &clone).await.is_ok());
        let why = rejection(&rt, "elsewhere", &clone).await;
        assert!(why.contains("elsewhere"), "{why}");
        assert!(security.reload_tls(&rt, &lookup(&[("ssl.ca.location", "missing.pem")])).await.is_err());
        assert!(open(&rt, "broker", &clone).await.is_ok(), "a failed reload changes nothing");
    });
}

#[test]
fn missing_client_certificate_fails_the_open() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let authority = authority(&rt, "ca");
        MockBroker { tls: Some(acceptor(&rt, &authority, "required").await), ..MockBroker::default() }
            .start(&rt);
        let issued = authority.issue("alice", &[]).unwrap();
        let pairs = [
            ("security.protocol", "SSL"),
            ("ssl.ca.pem", authority.certificate_pem()),
            ("ssl.certificate.pem", issued.certificate_pem.as_str()),
            ("ssl.key.pem", issued.key_pem.expose().as_str()),
        ];
        let why = rejection(&rt, "broker", &load(&rt, &pairs[..2]).await.unwrap()).await;
        assert!(why.contains("certificate"), "{why}");
        assert!(open(&rt, "broker", &load(&rt, &pairs).await.unwrap()).await.is_ok());
    });
}

#[test]
fn login_without_tls_on_a_tls_listener_names_the_protocol() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let tls = Some(acceptor(&rt, &authority(&rt, "ca"), "none").await);
        MockBroker { tls, ..MockBroker::default() }.start(&rt);
        let why = rejection(&rt, "broker", &alice(&rt, "secret").await).await;
        assert!(why.starts_with("the listener uses TLS"), "{why}");
    });
}
