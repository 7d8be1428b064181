//! Tests of which controllers a node follows.

use super::*;
use crate::capabilities;

/// A node whose log has the history `id` up to `end`.
fn node(id: u64, end: u64, is_committed: bool) -> KnownHistory {
    let logged = (end > 0).then_some(History { generation: end, ..History::begin(id, id) });
    KnownHistory {
        committed: logged.filter(|_| is_committed),
        logged,
        ..KnownHistory::none(ClusterId("c".into()))
    }
}

fn response(controller: &KnownHistory) -> ApiVersionsResponse {
    let mut response = ApiVersionsResponse { capabilities: capabilities::OWN, ..Default::default() };
    controller.advertise(&mut response);
    response
}

#[test]
fn only_a_controller_with_all_committed_records_is_followed() {
    for (controller, expected) in [
        (node(1, 10, true), None),
        (node(1, 11, false), None),
        (node(1, 9, true), Some(Mismatch::Behind)),
        (node(1, 0, false), Some(Mismatch::Behind)),
        (node(2, 99, false), Some(Mismatch::Behind)),
        (node(2, 99, true), Some(Mismatch::Foreign)),
    ] {
        assert_eq!(node(1, 10, true).mismatch(&response(&controller)), expected, "{controller:?}");
        assert_eq!(node(1, 10, false).mismatch(&response(&controller)), None, "{controller:?}");
    }
}

#[test]
fn only_committed_records_overtake_a_log_of_the_same_history() {
    for (other, expected) in [
        (node(1, 10, true), false),
        (node(1, 11, false), false),
        (node(1, 11, true), true),
        (node(2, 10, true), false),
        (node(2, 11, true), true),
    ] {
        assert_eq!(node(1, 10, true).is_overtaken_by(&response(&other)), expected, "{other:?}");
    }
}

#[test]
fn other_software_and_other_clusters_are_not_compared() {
    let other_cluster = KnownHistory { cluster: ClusterId("d".into()), ..node(2, 99, true) };
    assert_eq!(node(1, 10, true).mismatch(&response(&other_cluster)), None);
    assert_eq!(node(1, 10, true).mismatch(&ApiVersionsResponse::default()), None);
}
