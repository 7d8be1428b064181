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
