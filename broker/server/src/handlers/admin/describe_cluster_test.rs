//! Tests for the nodes that DescribeCluster lists on each listener.

use super::*;
use crate::support::test_image::{add, image};
use records::metadata::{ControllerEndpoint, RegisterControllerRecord};

fn describe_with(change: impl FnOnce(&mut DescribeClusterRequest)) -> DescribeClusterResponse {
    let mut request = DescribeClusterRequest::default();
    change(&mut request);
    brokers(&image(), BrokerId(1), "PLAINTEXT", &request)
}

#[test]
fn only_brokers_with_the_requests_listener_are_listed() {
    let response = describe_with(|_| {});
    assert_eq!((response.error_code, &*response.cluster_id, response.controller_id), (0, "here", 1));
    let broker = &response.brokers[0];
    assert_eq!((broker.broker_id, &*broker.host, broker.port), (1, "host1", 9092));
    assert_eq!((broker.rack.as_deref(), broker.is_fenced, response.brokers.len()), (Some("r"), false, 1));
    assert_eq!(response.cluster_authorized_operations, i32::MIN);
}

#[test]
fn fenced_brokers_are_listed_on_request() {
    let response = describe_with(|request| request.include_fenced_brokers = true);
    let brokers: Vec<_> =
        response.brokers.iter().map(|broker| (broker.broker_id, broker.is_fenced)).collect();
    assert_eq!(brokers, [(1, false), (3, true)]);
}

#[test]
fn reported_controller_is_an_unfenced_broker() {
    for include_fenced_brokers in [false, true] {
        let request = DescribeClusterRequest { include_fenced_brokers, ..DescribeClusterRequest::default() };
        // Broker 2 does not have this listener, and broker 3 is fenced.
        for me in [1, 2, 3] {
            assert_eq!(brokers(&image(), BrokerId(me), "PLAINTEXT", &request).controller_id, 1, "{me}");
        }
        assert_eq!(brokers(&image(), BrokerId(1), "NOWHERE", &request).controller_id, -1);
    }
}

#[test]
fn broker_listener_rejects_other_endpoint_types() {
    for (endpoint_type, code) in [(2, 114), (0, 115), (3, 115), (-1, 115)] {
        let response = describe_with(|request| request.endpoint_type = endpoint_type);
        assert_eq!((response.error_code, response.brokers.len()), (code, 0), "{endpoint_type}");
        assert!(response.error_message.is_some());
    }
}

#[test]
fn controller_listener_describes_only_controllers() {
    let mut image = image();
    for (id, endpoints) in [(11, vec![("C", 9093), ("D", 9094)]), (12, vec![("C", 9095)]), (13, Vec::new())] {
        let end_points = endpoints.into_iter().map(|(name, port)| ControllerEndpoint {
            name: name.into(),
            host: format!("host{id}"),
            port,
            security_protocol: 0,
        });
        let record = RegisterControllerRecord {
            controller_id: id,
            end_points: end_points.collect(),
            ..RegisterControllerRecord::default()
        };
        add(&mut image, record.into());
    }
    let request = DescribeClusterRequest { endpoint_type: 2, ..DescribeClusterRequest::default() };
    let response = controllers(&image, Some(BrokerId(12)), "C", &request);
    let shown: Vec<_> =
        response.brokers.iter().map(|node| (node.broker_id, &*node.host, node.port)).collect();
    assert_eq!((response.error_code, response.endpoint_type, response.controller_id), (0, 2, 12));
    assert_eq!(shown, [(11, "host11", 9093), (12, "host12", 9095)]);
    assert_eq!(controllers(&image, None, "C", &request).controller_id, -1);
    assert_eq!(controllers(&image, None, "D", &request).brokers[0].port, 9094);
    let response = controllers(&image, Some(BrokerId(12)), "C", &DescribeClusterRequest::default());
    assert_eq!((response.error_code, response.brokers.len()), (114, 0));
}
