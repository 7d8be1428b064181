//! Which of the configs stored in the metadata log have no effect, so that the broker can report them.

use super::entry::{Change, Effect, Lookup, Scope, lookup};
use super::security_names::{is_security_setting, listener_entry};

/// Whether a stored config changes nothing: the table lacks it, lists it as accepted without effect, or
/// rejects its value. An Apache Kafka controller can store all three kinds. Of the security settings, only a
/// listener's keystore and truststore have an effect.
pub fn is_ignored(scope: Scope, name: &str, text: &str) -> bool {
    if scope == Scope::Broker && is_security_setting(name) {
        return listener_entry(name).is_none_or(|entry| entry.change == Change::Restart);
    }
    match lookup(scope, name) {
        Lookup::Known(entry) => entry.effect == Effect::AcceptedWithoutEffect || entry.parse(text).is_err(),
        Lookup::KafkaOnly | Lookup::Unknown => true,
    }
}
