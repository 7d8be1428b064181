//! Tests the log cleaner's defaults and overrides.

use super::*;
use crate::config::Overrides;

#[test]
fn static_and_dynamic_configs_override_kafka_defaults() {
    let none = Overrides::new();
    let defaults = CleanerSettings::resolve(&Layers::fixed(&none, &none));
    let kafkas = CleanerSettings {
        enabled: true,
        backoff_ms: 15_000,
        bytes_per_second: f64::MAX,
        memory_bytes: 128 << 20,
        memory_load: 0.9,
    };
    assert_eq!(defaults, kafkas);
    let given = Overrides::from([("log.cleaner.backoff.ms".into(), "7".into())]);
    let cluster = Overrides::from([("log.cleaner.io.max.bytes.per.second".into(), "1e6".into())]);
    let layers = Layers { cluster: &cluster, ..Layers::fixed(&given, &none) };
    assert_eq!(
        CleanerSettings::resolve(&layers),
        CleanerSettings { backoff_ms: 7, bytes_per_second: 1e6, ..kafkas }
    );
}

#[test]
fn only_a_static_thread_count_can_be_zero() {
    let none = Overrides::new();
    let set = |count: &str| Overrides::from([("log.cleaner.threads".into(), count.into())]);
    for (given, cluster, expected) in [("2", "4", 4), ("2", "0", 2), ("0", "0", 0), ("1", "1000", 64)] {
        let (given, cluster) = (set(given), set(cluster));
        let layers = Layers { cluster: &cluster, ..Layers::fixed(&given, &none) };
        assert_eq!(CleanerSettings::threads(&layers), expected);
    }
}
