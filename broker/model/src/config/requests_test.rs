//! Tests that the cached request settings match the fully resolved topic config.

use super::*;
use crate::config::TopicConfig;

#[test]
fn topic_override_applies_unless_it_is_invalid() {
    let none = Overrides::new();
    let some = Overrides::from([
        ("compression.type".into(), "lz4".into()),
        ("log.cleanup.policy".into(), "compact".into()),
    ]);
    for cluster in [&none, &some] {
        let below = Layers { cluster, ..Layers::fixed(&none, &none) };
        let settings = RequestSettings::resolve(&below);
        for value in ["zstd", "compact,delete", "nonsense"] {
            let own = Overrides::from([
                ("compression.type".into(), value.into()),
                ("cleanup.policy".into(), value.into()),
            ]);
            for own in [&own, &none] {
                let config = TopicConfig::in_force(&Layers { own, ..below });
                assert_eq!(settings.compression(own), config.compression, "{own:?} {cluster:?}");
                assert_eq!(settings.cleanup(own), config.cleanup, "{own:?} {cluster:?}");
            }
        }
    }
}

#[test]
fn replication_is_unthrottled_by_default() {
    let none = Overrides::new();
    let defaults = RequestSettings::resolve(&Layers::fixed(&none, &none));
    assert_eq!((defaults.led_per_second, defaults.followed_per_second), (None, None));
    let cluster = Overrides::from([("leader.replication.throttled.rate".into(), "7".into())]);
    let settings = RequestSettings::resolve(&Layers { cluster: &cluster, ..Layers::fixed(&none, &none) });
    assert_eq!((settings.led_per_second, settings.followed_per_second), (Some(7), None));
}

#[test]
fn compression_level_comes_from_the_topic_then_the_broker_then_the_default() {
    let none = Overrides::new();
    let cluster = Overrides::from([("compression.zstd.level".into(), "-5".into())]);
    let own = Overrides::from([("compression.lz4.level".into(), "17".into())]);
    let below = Layers { cluster: &cluster, ..Layers::fixed(&none, &none) };
    let settings = RequestSettings::resolve(&below);
    let levels = LEVELS.map(|(codec, _)| settings.compression_level(&own, codec));
    assert_eq!(levels, [Some(-1), Some(17), Some(-5)]);
    assert_eq!(settings.compression_level(&own, CompressionType::Snappy), None);
    let config = TopicConfig::in_force(&Layers { own: &own, ..below });
    assert_eq!([config.gzip_level, config.lz4_level, config.zstd_level], [-1, 17, -5]);
}

#[test]
fn number_of_fetchers_is_dynamic_and_limited() {
    let (none, given) = (Overrides::new(), Overrides::from([("num.replica.fetchers".into(), "2".into())]));
    for (count, expected) in [("4", 4), ("0", 2), ("2147483647", 64)] {
        let cluster = Overrides::from([("num.replica.fetchers".into(), count.into())]);
        let layers = Layers { cluster: &cluster, ..Layers::fixed(&given, &none) };
        assert_eq!(RequestSettings::resolve(&layers).fetchers(), expected);
    }
}
