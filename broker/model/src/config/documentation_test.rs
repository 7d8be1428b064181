//! Tests that every config has a description and that every description belongs to a config.

use super::*;
use crate::config::{Lookup, lookup};

#[test]
fn every_config_is_described() {
    for scope in [Scope::Topic, Scope::Broker, Scope::Group, Scope::ClientMetrics] {
        for entry in table(scope) {
            let text = documentation(entry);
            assert!(text.ends_with('.'), "{}: {text}", entry.name);
            let without_effect = text.ends_with("it has no effect here.");
            assert_eq!(without_effect, entry.effect == Effect::AcceptedWithoutEffect, "{}", entry.name);
        }
    }
}

#[test]
fn descriptions_are_sorted_and_name_known_configs() {
    let all = [
        (Scope::Topic, TOPIC),
        (Scope::Broker, BROKER),
        (Scope::Group, GROUP),
        (Scope::ClientMetrics, CLIENT_METRICS),
    ];
    for (scope, sentences) in all {
        assert!(sentences.is_sorted_by(|one, next| one.0 < next.0), "{scope:?}");
        for (name, _) in sentences {
            assert!(matches!(lookup(scope, name), Lookup::Known(_)), "{name}");
        }
    }
}

#[test]
fn broker_default_reuses_the_topic_config_description() {
    let text = |name| {
        let Lookup::Known(entry) = lookup(Scope::Broker, name) else { panic!("{name}") };
        documentation(entry)
    };
    assert_eq!(
        text("log.retention.minutes"),
        "The default retention.ms for topics, in minutes, used if log.retention.ms is not set. How \
         long records are kept, in milliseconds; -1 for no limit."
    );
    assert!(text("log.preallocate").ends_with(" Accepted and checked; it has no effect here."));
    assert_eq!(
        text("message.max.bytes"),
        "The default max.message.bytes for topics. The maximum size of a record batch as the producer \
         sent it, in bytes."
    );
}
