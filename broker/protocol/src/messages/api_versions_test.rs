//! Tests ApiVersions with unknown request versions and with features whose minimum level is 0.

use bytes::Bytes;

use super::*;
use crate::{Frame, supported};

/// The response has error 35 and lists only ApiVersions (KIP-511).
#[test]
fn unknown_version_gets_a_version_0_response_with_the_supported_range() {
    let frame = Frame::response(3, 0, &ApiVersionsResponse::unsupported(supported())).unwrap().concat();
    // Length, correlation id, error 35, one API: 18 from 0 to 5. No throttle time, no tagged fields.
    assert_eq!(frame, [0, 0, 0, 16, 0, 0, 0, 3, 0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 5]);
    let frame = Bytes::from(frame).slice(4..);
    let (correlation_id, response) = ApiVersionsResponse::decode_frame(frame, 5).unwrap();
    assert_eq!((correlation_id, response.error_code), (3, 35));
    assert_eq!(response.api_keys, [ApiVersion { api_key: 18, min_version: 0, max_version: 5 }]);
}

/// Even in flexible versions, the body directly follows the correlation id.
#[test]
fn flexible_response_has_a_header_without_tagged_fields() {
    let frame = Frame::response(3, 3, &ApiVersionsResponse::default()).unwrap().concat();
    // Error 0, no API, throttle time 0, no tagged field.
    assert_eq!(frame, [0, 0, 0, 12, 0, 0, 0, 3, 0, 0, 1, 0, 0, 0, 0, 0]);
    let frame = Bytes::from(frame).slice(4..);
    assert_eq!(ApiVersionsResponse::decode_frame(frame, 3), Ok((3, ApiVersionsResponse::default())));
}

/// Before version 4, clients cannot read a feature whose minimum level is 0 (KAFKA-17492).
#[test]
fn features_with_minimum_level_0_are_omitted_before_version_4() {
    let feature =
        |name: &str, min_version| SupportedFeatureKey { name: name.into(), min_version, max_version: 1 };
    let response = ApiVersionsResponse {
        supported_features: vec![feature("group.version", 0), feature("metadata.version", 7)],
        ..ApiVersionsResponse::offering(supported())
    };
    let names = |version| -> Vec<String> {
        response
            .clone()
            .for_version(version)
            .supported_features
            .into_iter()
            .map(|feature| feature.name)
            .collect()
    };
    assert_eq!(names(3), ["metadata.version"]);
    assert_eq!(names(4), ["group.version", "metadata.version"]);
}

/// Versions 0 to 2 have no feature fields, and the encoder drops them instead of failing.
#[test]
fn features_are_dropped_before_version_3() {
    let feature = SupportedFeatureKey { name: "metadata.version".into(), min_version: 7, max_version: 30 };
    let response = ApiVersionsResponse {
        supported_features: vec![feature],
        finalized_features_epoch: 4,
        ..ApiVersionsResponse::offering(supported())
    };
    for version in 0..3 {
        let frame = Bytes::from(Frame::response(1, version, &response).unwrap().concat()).slice(4..);
        let (_, decoded) = ApiVersionsResponse::decode_frame(frame, version).unwrap();
        assert_eq!(decoded, ApiVersionsResponse::offering(supported()));
    }
}
