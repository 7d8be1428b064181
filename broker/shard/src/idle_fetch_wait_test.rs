//! Tests of the wait of an idle follower.

use super::*;
use model::config::BrokerSettings;

#[test]
fn the_wait_grows_only_in_large_clusters_and_within_its_limits() {
    for (setting, brokers, wait_ms) in [
        (("replica.fetch.wait.max.ms", "500"), 63, 500),
        (("replica.fetch.wait.max.ms", "500"), 64, 1000),
        (("replica.fetch.wait.max.ms", "500"), 500, 3000),
        (("replica.fetch.wait.max.ms", "5000"), 500, 5000),
        (("replica.lag.time.max.ms", "4000"), 500, 1000),
        (("replica.fetch.min.bytes", "100"), 500, 500),
    ] {
        let (settings, _) = BrokerSettings::from_pairs([setting]).unwrap();
        assert_eq!(idle_fetch_wait(&settings.replication, brokers), Duration::from_millis(wait_ms));
    }
}
