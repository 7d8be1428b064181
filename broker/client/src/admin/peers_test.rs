//! Tests that brokers which do not respond cost one timeout in total, and fail only their own entries.

use super::*;
use crate::admin::{ResetTarget, TopicPartition};
use crate::mock_runtime::{self, MockHost, MockRuntime};
use protocol::ApiKey;
use protocol::messages::list_groups::{ListGroupsResponse, ListedGroup};
use protocol::messages::metadata::MetadataResponseBroker;
use runtime::Runtime;

const HOSTS: [&str; 4] = ["10.0.0.1:9092", "10.0.0.2:9092", "10.0.0.3:9092", "10.0.0.4:9092"];

fn responsive_broker() -> MockHost {
    let broker = |node_id| MetadataResponseBroker {
        node_id,
        host: format!("10.0.0.{node_id}"),
        port: 9092,
        rack: None,
    };
    let metadata = MetadataResponse { brokers: (1..=4).map(broker).collect(), ..Default::default() };
    let group = ListedGroup { group_id: "billing".to_owned(), ..Default::default() };
    let groups = ListGroupsResponse { groups: vec![group], ..Default::default() };
    Box::new(move |request| match ApiKey::from_key(request.api_key) {
        Some(ApiKey::ApiVersions) => {
            mock_runtime::api_versions(request, &[(ApiKey::Metadata, 7), (ApiKey::ListGroups, 5)])
        }
        Some(ApiKey::Metadata) => mock_runtime::respond(request, &metadata),
        Some(ApiKey::ListGroups) => mock_runtime::respond(request, &groups),
        other => panic!("unexpected request: {other:?}"),
    })
}

#[test]
fn unresponsive_brokers_cost_one_timeout_in_total() {
    // Brokers 2 and 3 accept connections and never respond. Broker 4 is not running.
    let silent = || -> MockHost { Box::new(|_| None) };
    let hosts = vec![(HOSTS[0], responsive_broker()), (HOSTS[1], silent()), (HOSTS[2], silent())];
    mock_runtime::run(&[], hosts, async |runtime: MockRuntime| {
        let config = ClusterConfig::new(Endpoint::parse_list(HOSTS[0]).unwrap(), "test");
        let mut admin = Admin::connect(runtime.clone(), config).await.unwrap();
        for _ in 0..3 {
            let list = admin.list_groups().await.unwrap();
            assert_eq!((list.groups.len(), list.groups[0].coordinator), (1, 1));
            assert_eq!(list.failed_brokers.into_keys().collect::<Vec<_>>(), [2, 3, 4]);
        }
        assert_eq!(runtime.now() - Instant(0), CONNECT_TIMEOUT);
    });
}

#[test]
fn more_requests_than_fit_in_flight_keep_their_order() {
    mock_runtime::run(&[], vec![(HOSTS[0], responsive_broker())], async |runtime: MockRuntime| {
        let config = ClusterConfig::new(Endpoint::parse_list(HOSTS[0]).unwrap(), "test");
        let mut admin = Admin::connect(runtime, config).await.unwrap();
        let request = protocol::messages::list_groups::ListGroupsRequest::default();
        let brokers = (0..1_000).map(|index| if index % 3 == 0 { 9 } else { 1 });
        let responses = admin.call_brokers(brokers.clone().map(|id| (id, request.clone())).collect()).await;
        assert!(responses.iter().map(Result::is_ok).eq(brokers.map(|id| id == 1)));
    });
}

/// HTTP handlers need futures that can move between threads. This function only has to compile.
#[expect(dead_code)]
fn calls_are_send(mut admin: Admin, at: Vec<TopicPartition>) -> impl Future + Send {
    async move {
        let group = admin.describe_group("g").await?;
        admin.group_lag(&group).await?;
        admin.status().await?;
        admin.plan_offset_reset("g", &[], ResetTarget::Latest).await?;
        admin.commit_offsets("g", &BTreeMap::new()).await?;
        admin.delete_offsets("g", &at).await?;
        admin.delete_groups(&[]).await?;
        admin.delete_records(&BTreeMap::new()).await?;
        admin.add_partitions("t", 2).await?;
        admin.reassignment_progress(&[]).await?;
        admin.cancel_reassignments(&at).await?;
        admin.throttle_reassignment(&BTreeMap::new(), &BTreeMap::new(), 1).await?;
        admin.remove_throttles_of_ended_moves(&[], &BTreeMap::new()).await?;
        admin.elect_leaders(crate::admin::Election::Preferred, None).await
    }
}
