//! Which of the configs stored in the metadata log have no effect, so that the broker can report them.

use super::entry::{Change, Effect, Lookup, Scope, lookup};
use super::group_bounds::without_bounds;
use super::security_names::{is_security_setting, listener_entry};

/// Whether a stored config changes nothing: the table lacks it, lists it as accepted without effect, or
/// rejects its value. An Apache Kafka controller can store all three kinds. Of the security settings, only a
/// listener's keystore and truststore have an effect. A group's number outside the broker's bounds has one
/// too: the nearest bound applies.
pub fn is_ignored(scope: Scope, name: &str, text: &str) -> bool {
    if scope == Scope::Broker && is_security_setting(name) {
        return listener_entry(name).is_none_or(|entry| entry.change == Change::Restart);
    }
    match lookup(scope, name) {
        Lookup::Known(entry) if entry.effect == Effect::AcceptedWithoutEffect => true,
        Lookup::Known(entry) if scope == Scope::Group => without_bounds(entry).parse(text).is_err(),
        Lookup::Known(entry) => entry.parse(text).is_err(),
        Lookup::KafkaOnly | Lookup::Unknown => true,
    }
}
