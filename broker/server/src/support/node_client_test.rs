//! Tests of distinguishing Tidemark from Apache Kafka, and of a ping's deadline.

use super::*;
use protocol::messages::api_versions::SupportedFeatureKey;

fn supporting(min_version: i16, max_version: i16) -> ApiVersionsResponse {
    let feature =
        SupportedFeatureKey { name: features::METADATA_VERSION.to_owned(), min_version, max_version };
    ApiVersionsResponse { supported_features: vec![feature], ..ApiVersionsResponse::default() }
}

#[test]
fn only_a_long_round_trip_extends_the_deadline_of_a_ping() {
    let at = |ms| Instant::default() + Duration::from_millis(ms);
    assert_eq!(ping_deadline(at(0), at(1), at(250), false), at(250));
    assert_eq!(ping_deadline(at(0), at(130), at(250), false), at(390));
    assert_eq!(ping_deadline(at(0), at(130), at(375), true), at(650));
    assert_eq!(ping_deadline(at(0), at(5_000), at(250), false), at(250));
}

#[test]
fn own_features_identify_tidemark_and_those_of_kafka_do_not() {
    let own = features::supported()[features::METADATA_VERSION];
    assert!(is_tidemark(&supporting(own.min, own.max)));
    assert!(!is_tidemark(&supporting(7, own.max)));
    assert!(!is_tidemark(&ApiVersionsResponse::default()));
}
