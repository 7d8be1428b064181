//! Tests of distinguishing Tidemark from Apache Kafka.

use super::*;
use protocol::messages::api_versions::SupportedFeatureKey;

fn supporting(min_version: i16, max_version: i16) -> ApiVersionsResponse {
    let feature =
        SupportedFeatureKey { name: features::METADATA_VERSION.to_owned(), min_version, max_version };
    ApiVersionsResponse { supported_features: vec![feature], ..ApiVersionsResponse::default() }
}

#[test]
fn own_features_identify_tidemark_and_those_of_kafka_do_not() {
    let own = features::supported()[features::METADATA_VERSION];
    assert!(is_tidemark(&supporting(own.min, own.max)));
    assert!(!is_tidemark(&supporting(7, own.max)));
    assert!(!is_tidemark(&ApiVersionsResponse::default()));
}
