//! What the operator is to be told of settings that change nothing, and are no error.

use super::entry::{Lookup, Scope, lookup};
use super::kafka_names;
use std::fmt;

/// A setting that changes nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// Neither Kafka nor Tidemark has a config of this name.
    Unknown(String),
    /// Kafka had it in earlier versions.
    Former(String),
    /// It is a topic's: whoever means all topics sets the broker's config that gives its default.
    OfTopics {
        /// The topic's config.
        name: String,
        /// The broker's, if there is one.
        default: Option<&'static str>,
    },
    /// Kafka has it, Tidemark does not; it is ignored.
    KafkaOnly(String),
    /// It is known and changes nothing.
    WithoutEffect(String),
}

impl Notice {
    /// Of a name that no broker's config has.
    pub(super) fn of_unknown(name: String) -> Notice {
        match lookup(Scope::Topic, &name) {
            Lookup::Known(entry) => {
                let default = entry.synonyms.first().map(|synonym| synonym.name);
                Notice::OfTopics { name, default }
            }
            _ if kafka_names::had_broker_config(&name) => Notice::Former(name),
            _ => Notice::Unknown(name),
        }
    }

    /// What is to be said of it, and of all others of its kind.
    pub fn why(&self) -> &'static str {
        match self {
            Notice::Unknown(_) => "unknown settings, which are ignored",
            Notice::Former(_) => "settings that Kafka no longer has, and that are ignored",
            Notice::OfTopics { .. } => "settings of topics, which are ignored (in brackets the node's)",
            Notice::KafkaOnly(_) => "settings of Kafka that are not supported, and are ignored",
            Notice::WithoutEffect(_) => "settings that are accepted, and have no effect here",
        }
    }
}

/// The config's name, and in brackets the one to set in its place.
impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::OfTopics { name, default: Some(default) } => write!(f, "{name} ({default})"),
            Notice::OfTopics { name, default: None }
            | Notice::Unknown(name)
            | Notice::Former(name)
            | Notice::KafkaOnly(name)
            | Notice::WithoutEffect(name) => f.write_str(name),
        }
    }
}

#[cfg(test)]
#[path = "notice_test.rs"]
mod tests;
