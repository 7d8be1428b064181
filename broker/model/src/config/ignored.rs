//! Which of the configs stored in the metadata log have no effect, so that the broker can report them.

use super::entry::{Effect, Lookup, Scope, lookup};

/// Whether a stored config changes nothing: the table lacks it, lists it as accepted without effect, or
/// rejects its value. An Apache Kafka controller can store all three kinds.
pub fn is_ignored(scope: Scope, name: &str, text: &str) -> bool {
    match lookup(scope, name) {
        Lookup::Known(entry) => entry.effect == Effect::AcceptedWithoutEffect || entry.parse(text).is_err(),
        Lookup::KafkaOnly | Lookup::Unknown => true,
    }
}
