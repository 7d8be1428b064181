//! Tests for connecting to a host name that has several addresses.

use super::*;
use crate::mock_runtime::{self, MockHost, MockRuntime};
use protocol::ApiKey;
use runtime::Runtime;

const ADDRESSES: [&str; 3] = ["10.0.0.1:9092", "10.0.0.2:9092", "10.0.0.3:9092"];
const DEADLINE: Duration = Duration::from_secs(9);

/// Opens a link to a name that resolves to three addresses, served by `hosts`.
fn open(hosts: [Option<MockHost>; 3]) -> (Result<(), LinkError>, Vec<String>, Duration) {
    let hosts = ADDRESSES.into_iter().zip(hosts).filter_map(|(at, host)| Some((at, host?)));
    mock_runtime::run(
        &[("b", &["10.0.0.1", "10.0.0.2", "10.0.0.3"])],
        hosts.collect(),
        async |runtime: MockRuntime| {
            let endpoint = Endpoint { host: "b".into(), port: 9092 };
            let opened = Link::open(&runtime, &endpoint, "test", runtime.now() + DEADLINE).await;
            let tried = runtime.tried().iter().map(SocketAddr::to_string).collect();
            (opened.map(drop), tried, runtime.now() - Instant(0))
        },
    )
}

fn good() -> Option<MockHost> {
    Some(Box::new(|request| mock_runtime::api_versions(request, &[(ApiKey::Metadata, 7)])))
}

fn unresponsive() -> Option<MockHost> {
    Some(Box::new(|_| None))
}

#[test]
fn each_address_is_tried_until_one_responds() {
    let (opened, tried, took) = open([good(), None, None]);
    assert_eq!((opened, tried, took), (Ok(()), vec![ADDRESSES[0].to_string()], Duration::ZERO));
    let (opened, tried, took) = open([None, good(), None]);
    assert_eq!(
        (opened, tried.len(), took),
        (Ok(()), 2, Duration::ZERO),
        "a refused connection fails immediately"
    );
    let (opened, tried, took) = open([unresponsive(), None, good()]);
    assert_eq!(
        (opened, tried.len(), took),
        (Ok(()), 3, DEADLINE / 3),
        "an unresponsive address leaves time for the others"
    );
}

#[test]
fn api_versions_timeout_points_to_ready_page() {
    assert!(LinkError::Hello(CallError::TimedOut).to_string().contains("/ready"));
}

#[test]
fn error_comes_from_last_address() {
    let (opened, tried, took) = open([unresponsive(), unresponsive(), unresponsive()]);
    assert_eq!((opened, tried.len(), took), (Err(LinkError::Hello(CallError::TimedOut)), 3, DEADLINE));
    let (opened, tried, _) = open([unresponsive(), None, None]);
    let rejected = ConnectError::Failed(io::ErrorKind::ConnectionRefused);
    assert_eq!((opened, tried.len()), (Err(LinkError::Connect(rejected)), 3));
}
