//! The row type of the config table, and lookup by name.

use super::unsupported::{self, Origin};
use super::value::{ConfigError, Value};
use super::{broker_table, group_table, topic_table};

/// The kind of resource that a config applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// One node: its file and command line, or a dynamic override for it or for all brokers.
    Broker,
    /// One topic: an override, or the default from the corresponding broker config.
    Topic,
    /// One group: an override, or the default from the corresponding broker config (KIP-848).
    Group,
    /// One client metrics subscription (KIP-714).
    ClientMetrics,
}

/// The type of a config, which determines how it is parsed and is reported by DescribeConfigs (KIP-569).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// `true` or `false`, in any case.
    Bool,
    /// A 32-bit integer.
    Int,
    /// A 64-bit integer.
    Long,
    /// A 16-bit integer.
    Short,
    /// A floating point number.
    Double,
    /// Text, trimmed.
    Text,
    /// Comma-separated strings. An empty string is the empty list.
    List,
    /// Text, trimmed, that no response or message shows.
    Password,
}

impl Kind {
    /// Kafka's name of the type, as its messages spell it.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Bool => "BOOLEAN",
            Kind::Int => "INT",
            Kind::Long => "LONG",
            Kind::Short => "SHORT",
            Kind::Double => "DOUBLE",
            Kind::Text => "STRING",
            Kind::List => "LIST",
            Kind::Password => "PASSWORD",
        }
    }

    /// The type's number in DescribeConfigs responses (field `ConfigType`, version 3 and up).
    pub fn code(self) -> i8 {
        match self {
            Kind::Bool => 1,
            Kind::Text => 2,
            Kind::Int => 3,
            Kind::Short => 4,
            Kind::Long => 5,
            Kind::Double => 6,
            Kind::List => 7,
            Kind::Password => 9,
        }
    }
}

/// The validation rule for a config's value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Check {
    /// Any value of the type.
    Any,
    /// An integer that is at least this value.
    AtLeast(i64),
    /// A positive integer, or a negative one for no limit.
    Limit,
    /// An integer in this inclusive range.
    Between(i64, i64),
    /// A real number in this inclusive range.
    Within(f64, f64),
    /// 1 to 9, or -1 for zlib's own default.
    GzipLevel,
    /// Exactly one of these strings.
    OneOf(&'static [&'static str]),
    /// A list of non-empty strings. Duplicates are dropped.
    ListOf {
        /// The allowed members. If empty, any member is allowed.
        of: &'static [&'static str],
        /// Whether the list may have no members.
        empty: bool,
    },
    /// `*`, or a list of `partition:broker`.
    ThrottledReplicas,
    /// A list of `attribute=pattern` pairs that select clients.
    ClientMatch,
    /// `earliest`, `latest`, or `by_duration:` followed by an ISO 8601 duration (KIP-1106).
    OffsetReset,
    /// Comma-separated `host:count` pairs.
    HostCounts,
}

/// The update mode of a config: whether it can change at run time, and for which resources.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// Read-only: a change requires a restart.
    Restart,
    /// Dynamic, for one broker.
    PerBroker,
    /// Dynamic, for one broker or for all brokers.
    ClusterWide,
    /// Dynamic, for the topic, group or subscription that it is set on.
    Own,
}

/// Whether setting a config does anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The broker implements the config.
    Obeyed,
    /// The config is parsed, validated, stored and described, but has no effect, because Tidemark lacks the
    /// feature or has nothing to tune.
    AcceptedWithoutEffect,
}

/// The unit of a broker config relative to the topic config whose default it supplies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// The same unit.
    Same,
    /// Minutes where the topic's config has milliseconds.
    Minutes,
    /// Hours where the topic's config has milliseconds.
    Hours,
}

/// A broker config that supplies the default of a topic or group config.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Synonym {
    /// The name of the broker config.
    pub name: &'static str,
    /// The unit of the broker config.
    pub unit: Unit,
}

/// One config: a row of the table.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// The Kafka config name, or a name that starts with `tidemark.`.
    pub name: &'static str,
    /// The kind of resource that the config applies to.
    pub scope: Scope,
    /// The type of the value.
    pub kind: Kind,
    /// The default value. `None` if being unset has its own meaning.
    pub default: Option<&'static str>,
    /// The validation rule.
    pub check: Check,
    /// The update mode.
    pub change: Change,
    /// Whether the broker implements the config.
    pub effect: Effect,
    /// For topics and groups, the broker configs that supply the default, in order of precedence.
    pub synonyms: &'static [Synonym],
    /// Whether listings omit the config unless it is set.
    pub internal: bool,
}

impl Entry {
    /// Parses and validates a value for this config. Errors use Kafka's messages.
    pub fn parse(&self, text: &str) -> Result<Value, ConfigError> {
        Value::parse(self, text)
    }

    /// The text that DescribeConfigs returns for the stored `text`: the parsed value, printed again. As in
    /// Kafka, an internal config is returned as stored. So is a value that does not parse.
    pub fn described(&self, text: &str) -> String {
        match self.parse(text) {
            Ok(value) if !self.internal => value.to_string(),
            _ => text.to_owned(),
        }
    }

    /// The parsed default. Panics if the config has no default.
    pub fn default_value(&self) -> Value {
        let text = self.default.expect("a config with a default");
        self.parse(text).expect("defaults in the table satisfy their own checks")
    }

    const fn new(name: &'static str, scope: Scope, kind: Kind, default: Option<&'static str>) -> Entry {
        let change = match scope {
            Scope::Broker => Change::Restart,
            Scope::Topic | Scope::Group | Scope::ClientMetrics => Change::Own,
        };
        let (check, effect) = (Check::Any, Effect::AcceptedWithoutEffect);
        Entry { name, scope, kind, default, check, change, effect, synonyms: &[], internal: false }
    }

    pub(super) const fn topic(name: &'static str, kind: Kind, default: &'static str) -> Entry {
        Entry::new(name, Scope::Topic, kind, Some(default))
    }

    pub(super) const fn broker(name: &'static str, kind: Kind, default: &'static str) -> Entry {
        Entry::new(name, Scope::Broker, kind, Some(default))
    }

    pub(super) const fn group(name: &'static str, kind: Kind, default: &'static str) -> Entry {
        Entry::new(name, Scope::Group, kind, Some(default))
    }

    pub(super) const fn client_metrics(name: &'static str, kind: Kind, default: &'static str) -> Entry {
        Entry::new(name, Scope::ClientMetrics, kind, Some(default))
    }

    /// Without a default, and therefore usually unset.
    pub(super) const fn unset(self) -> Entry {
        Entry { default: None, ..self }
    }

    pub(super) const fn check(self, check: Check) -> Entry {
        Entry { check, ..self }
    }

    pub(super) const fn obeyed(self) -> Entry {
        Entry { effect: Effect::Obeyed, ..self }
    }

    pub(super) const fn change(self, change: Change) -> Entry {
        Entry { change, ..self }
    }

    pub(super) const fn from(self, synonyms: &'static [Synonym]) -> Entry {
        Entry { synonyms, ..self }
    }

    pub(super) const fn internal(self) -> Entry {
        Entry { internal: true, ..self }
    }
}

/// Every config of a scope, ordered by name.
pub fn table(scope: Scope) -> &'static [Entry] {
    match scope {
        Scope::Broker => broker_table::BROKER,
        Scope::Topic => topic_table::TOPIC,
        Scope::Group => group_table::GROUP,
        Scope::ClientMetrics => group_table::CLIENT_METRICS,
    }
}

/// The result of looking up a config name.
#[derive(Clone, Copy, Debug)]
pub enum Lookup {
    /// The config is in the table.
    Known(&'static Entry),
    /// Kafka 4.4 has the config, but Tidemark does not support it.
    KafkaOnly,
    /// Neither Kafka nor Tidemark has the config. Usually a misspelling.
    Unknown,
}

/// Finds a config by its exact name.
pub fn lookup(scope: Scope, name: &str) -> Lookup {
    let entries = table(scope);
    match entries.binary_search_by(|entry| entry.name.cmp(name)) {
        Ok(at) => Lookup::Known(&entries[at]),
        Err(_) if scope == Scope::Broker && unsupported::origin(name) == Some(Origin::Kafka) => {
            Lookup::KafkaOnly
        }
        Err(_) => Lookup::Unknown,
    }
}

/// Looks up a config whose name is a literal in the code. Panics if the table lacks it.
pub(super) fn row(scope: Scope, name: &str) -> &'static Entry {
    match lookup(scope, name) {
        Lookup::Known(entry) => entry,
        Lookup::KafkaOnly | Lookup::Unknown => panic!("config {name} is missing from the table"),
    }
}

#[cfg(test)]
#[path = "entry_test.rs"]
mod tests;
