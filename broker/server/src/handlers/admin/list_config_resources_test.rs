//! Tests for the resource types that each version lists.

use super::*;
use crate::support::test_image::{image, with_config};

fn list(version: i16, resource_types: &[i8]) -> (i16, Vec<(i8, String)>) {
    let image = with_config(image(), 32, "g", "consumer.session.timeout.ms", "50000");
    let image = with_config(image, 16, "m", "interval.ms", "1000");
    let request = ListConfigResourcesRequest { resource_types: resource_types.to_vec() };
    let response = respond(&image, version, &request);
    let summary = |resource: ConfigResource| (resource.resource_type, resource.resource_name);
    (response.error_code, response.config_resources.into_iter().map(summary).collect())
}

#[test]
fn requested_resource_types_are_listed() {
    let brokers = [(8, "1"), (8, "2"), (8, "3"), (4, "1"), (4, "2"), (4, "3")];
    let all = [&[(32, "g"), (16, "m")][..], &brokers, &[(2, "a"), (2, "b"), (2, "c")]].concat();
    let all: Vec<(i8, String)> = all.into_iter().map(|(kind, name)| (kind, name.to_owned())).collect();
    assert_eq!(list(1, &[]), (0, all.clone()));
    assert_eq!(list(1, &[4, 32]), (0, [&all[..1], &all[5..8]].concat()));
    assert_eq!(list(1, &[8]), (0, all[2..5].to_vec()));
    assert_eq!(list(0, &[]), (0, all[1..2].to_vec()));
}

#[test]
fn unknown_resource_type_is_unsupported_version() {
    assert_eq!(list(1, &[2, 3]), (35, vec![]));
}
