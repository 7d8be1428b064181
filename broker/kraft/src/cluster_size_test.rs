//! Tests of the delays in a large cluster.

use super::*;

#[test]
fn only_a_large_cluster_has_delays() {
    let delays = |brokers| {
        let size = ClusterSize(brokers);
        (size.observer_fetch_interval().as_millis(), size.probe_delay().as_millis())
    };
    assert_eq!([0, 32, 232, 2032].map(delays), [(0, 0), (0, 0), (100, 1_000), (500, 10_000)]);
}
