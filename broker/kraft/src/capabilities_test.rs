//! Tests of the capabilities of this release, of 0.3.0 and of Apache Kafka.

use super::*;
use protocol::messages::api_versions::SupportedFeatureKey;

fn peer(min_version: i16, capabilities: i64) -> ApiVersionsResponse {
    let name = features::METADATA_VERSION.to_owned();
    let supported_features = vec![SupportedFeatureKey { name, min_version, max_version: 33 }];
    ApiVersionsResponse { supported_features, capabilities, ..ApiVersionsResponse::default() }
}

#[test]
fn advertised_capabilities_count_whatever_the_features() {
    assert!(Capability::History.is_in(&peer(7, OWN)));
    let only_history = peer(features::METADATA_VERSION_MIN, Capability::History as i64);
    assert!(!Capability::BrokerEnvelope.is_in(&only_history));
}

#[test]
fn an_earlier_release_has_its_capabilities_and_kafka_has_none() {
    let earlier = peer(features::METADATA_VERSION_MIN, 0);
    assert!(Capability::BrokerEnvelope.is_in(&earlier) && !Capability::History.is_in(&earlier));
    assert!(!Capability::BrokerEnvelope.is_in(&peer(7, 0)));
    assert!(!Capability::BrokerEnvelope.is_in(&ApiVersionsResponse::default()));
}
