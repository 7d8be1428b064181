//! Parsing and validation of config values, with Kafka's error messages.

use super::entry::{Check, Entry, Kind, Scope};
use super::group_table::CLIENT_ATTRIBUTES;
use super::{connections, java, throttled};
use std::collections::BTreeSet;
use std::fmt;

/// A parsed config value.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// A [`Kind::Bool`] value.
    Bool(bool),
    /// A [`Kind::Int`], [`Kind::Long`] or [`Kind::Short`] value, within that type's range.
    Number(i64),
    /// A [`Kind::Double`] value; never NaN.
    Real(f64),
    /// A [`Kind::Text`] or [`Kind::Password`] value, trimmed.
    Text(String),
    /// A [`Kind::List`] value, with each member trimmed.
    List(Vec<String>),
}

/// The reason that a config was rejected. `Display` gives the user-facing message, using Kafka's text where
/// it exists.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// The table has no config of that name.
    #[error("Unknown {}: {name}", match .scope {
        Scope::Broker => "config name",
        Scope::Topic => "topic config name",
        Scope::Group => "group config name",
        Scope::ClientMetrics => "client metrics configuration",
    })]
    Unknown {
        /// The scope in which the name was looked up.
        scope: Scope,
        /// The name.
        name: String,
    },
    /// The value is invalid for its config.
    #[error("Invalid value {value} for configuration {name}: {reason}")]
    Invalid {
        /// The config.
        name: String,
        /// The value as given, or the invalid member of a list.
        value: String,
        /// The reason that the value is invalid.
        reason: String,
    },
    /// An invalid list, or conflicting settings. Holds the complete message.
    #[error("{0}")]
    Conflict(String),
}

impl ConfigError {
    /// The error for a name that is not in the table of `scope`.
    pub(super) fn unknown(scope: Scope, name: &str) -> ConfigError {
        ConfigError::Unknown { scope, name: name.to_owned() }
    }

    pub(super) fn invalid(name: &str, value: impl fmt::Display, reason: impl Into<String>) -> ConfigError {
        ConfigError::Invalid { name: name.to_owned(), value: value.to_string(), reason: reason.into() }
    }
}

/// Java's `String.trim`: removes characters up to and including U+0020 from both ends.
pub(super) fn trim(text: &str) -> &str {
    text.trim_matches(|c| c <= ' ')
}

impl Value {
    /// Parses and validates `text` as a value of `entry`.
    pub(super) fn parse(entry: &Entry, text: &str) -> Result<Value, ConfigError> {
        let trimmed = trim(text);
        let not_a_number = || not_a_number(entry, text);
        let value = match entry.kind {
            Kind::Bool if trimmed.eq_ignore_ascii_case("true") => Value::Bool(true),
            Kind::Bool if trimmed.eq_ignore_ascii_case("false") => Value::Bool(false),
            Kind::Bool => {
                let reason = "Expected value to be either true or false";
                return Err(ConfigError::invalid(entry.name, text, reason));
            }
            Kind::Int => Value::Number(java::integer::<i32>(trimmed).ok_or_else(not_a_number)?.into()),
            Kind::Short => Value::Number(java::integer::<i16>(trimmed).ok_or_else(not_a_number)?.into()),
            Kind::Long => Value::Number(java::integer(trimmed).ok_or_else(not_a_number)?),
            Kind::Double => {
                // Existing files and metadata logs may spell infinity `inf`. `check_new` rejects it in
                // requests.
                let infinity = || trimmed.parse().ok().filter(|real: &f64| real.is_infinite());
                let unbounded = || infinity().filter(|_| entry.check == Check::Any);
                Value::Real(java::double(trimmed).or_else(unbounded).ok_or_else(not_a_number)?)
            }
            Kind::Text | Kind::Password => Value::Text(trimmed.to_owned()),
            Kind::List if trimmed.is_empty() => Value::List(Vec::new()),
            Kind::List => {
                // Kafka drops repeated members of the lists whose members it validates.
                let distinct = matches!(entry.check, Check::ListOf { .. } | Check::ClientMatch);
                let mut seen = BTreeSet::new();
                let members = trimmed.split(',').map(trim).filter(|member| !distinct || seen.insert(*member));
                Value::List(members.map(str::to_owned).collect())
            }
        };
        value.check(entry)?;
        Ok(value)
    }

    /// Validates a value that a request sets. It rejects the spellings that `parse` accepts only because they
    /// may be stored already.
    pub(super) fn check_new(entry: &Entry, text: &str) -> Result<(), ConfigError> {
        match Value::parse(entry, text)? {
            Value::Real(_) if java::double(trim(text)).is_none() => Err(not_a_number(entry, text)),
            Value::Text(text) if entry.check == Check::HostCounts => connections::check_hosts(&text),
            _ => Ok(()),
        }
    }

    fn check(&self, entry: &Entry) -> Result<(), ConfigError> {
        match (entry.check, self) {
            (Check::Any, _) => Ok(()),
            (Check::AtLeast(min), Value::Number(n)) => in_range(entry, self, *n, min, i64::MAX),
            (Check::Limit, Value::Number(..=-1 | 1..)) => Ok(()),
            (Check::Limit, Value::Number(n)) => {
                Err(ConfigError::invalid(entry.name, n, "Value must be -1 for no limit, or at least 1"))
            }
            (Check::Between(min, max), Value::Number(n)) => in_range(entry, self, *n, min, max),
            (Check::Within(min, max), Value::Real(real)) => in_range(entry, self, *real, min, max),
            (Check::GzipLevel, Value::Number(-1 | 1..=9)) => Ok(()),
            (Check::GzipLevel, Value::Number(n)) => {
                Err(ConfigError::invalid(entry.name, n, "Value must be between 1 and 9 or equal to -1"))
            }
            (Check::OneOf(texts), Value::Text(text)) => one_of(entry, texts, text),
            (Check::ListOf { of, empty }, Value::List(members)) => list_of(entry, of, empty, members),
            (Check::ThrottledReplicas, Value::List(members)) => throttled::check(entry, members),
            (Check::ClientMatch, Value::List(members)) => members.iter().try_for_each(|it| client_match(it)),
            (Check::OffsetReset, Value::Text(text)) => offset_reset(entry, text),
            (Check::HostCounts, Value::Text(text)) => connections::overrides(text).map(drop),
            (check, value) => panic!("{check:?} does not apply to {value:?} of {}", entry.name),
        }
    }

    /// The boolean. Panics on another type: the caller names a config of the table whose type it knows.
    pub fn bool(self) -> bool {
        match self {
            Value::Bool(value) => value,
            other => panic!("expected a boolean, found {other:?}"),
        }
    }

    /// The number. Panics on another type.
    pub fn number(self) -> i64 {
        match self {
            Value::Number(value) => value,
            other => panic!("expected an integer, found {other:?}"),
        }
    }

    /// The real number. Panics on another type.
    pub fn real(self) -> f64 {
        match self {
            Value::Real(value) => value,
            other => panic!("expected a real number, found {other:?}"),
        }
    }

    /// The text. Panics on another type.
    pub fn text(self) -> String {
        match self {
            Value::Text(value) => value,
            other => panic!("expected a string, found {other:?}"),
        }
    }

    /// The list. Panics on another type.
    pub fn list(self) -> Vec<String> {
        match self {
            Value::List(value) => value,
            other => panic!("expected a list, found {other:?}"),
        }
    }
}

/// The text that Kafka prints for a parsed value.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Bool(value) => value.fmt(f),
            Value::Number(value) => value.fmt(f),
            Value::Real(value) => f.write_str(&java::double_text(*value)),
            Value::Text(value) => f.write_str(value),
            Value::List(members) => f.write_str(&members.join(",")),
        }
    }
}

fn not_a_number(entry: &Entry, text: &str) -> ConfigError {
    ConfigError::invalid(entry.name, text, format!("Not a number of type {}", entry.kind.name()))
}

fn in_range<N: PartialOrd + fmt::Display>(
    entry: &Entry,
    value: &Value,
    n: N,
    min: N,
    max: N,
) -> Result<(), ConfigError> {
    if n < min {
        Err(ConfigError::invalid(entry.name, value, format!("Value must be at least {min}")))
    } else if n > max {
        Err(ConfigError::invalid(entry.name, value, format!("Value must be no more than {max}")))
    } else {
        Ok(())
    }
}

fn one_of(entry: &Entry, texts: &[&str], text: &str) -> Result<(), ConfigError> {
    if texts.contains(&text) {
        return Ok(());
    }
    Err(ConfigError::invalid(entry.name, text, format!("String must be one of: {}", texts.join(", "))))
}

fn list_of(entry: &Entry, of: &[&str], empty: bool, members: &[String]) -> Result<(), ConfigError> {
    let name = entry.name;
    if members.is_empty() && !empty {
        let valid =
            if of.is_empty() { "any non-empty value".to_owned() } else { format!("[{}]", of.join(", ")) };
        let message = format!("Configuration '{name}' must not be empty. Valid values include: {valid}");
        return Err(ConfigError::Conflict(message));
    }
    for member in members {
        if member.is_empty() {
            return Err(ConfigError::Conflict(format!("Configuration '{name}' values must not be empty.")));
        }
        if !of.is_empty() {
            one_of(entry, of, member)?;
        }
    }
    Ok(())
}

fn client_match(pattern: &str) -> Result<(), ConfigError> {
    let known = |name: &str| CLIENT_ATTRIBUTES.contains(&name);
    match pattern.split_once('=') {
        Some((name, value)) if known(trim(name)) && !value.is_empty() && !value.contains('=') => Ok(()),
        _ => Err(ConfigError::Conflict(format!("Illegal client matching pattern: {pattern}"))),
    }
}

fn offset_reset(entry: &Entry, text: &str) -> Result<(), ConfigError> {
    if matches!(text, "earliest" | "latest")
        || text.strip_prefix("by_duration:").is_some_and(java::is_non_negative_duration)
    {
        return Ok(());
    }
    let reason =
        "The value must be either 'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'";
    Err(ConfigError::invalid(entry.name, text, reason))
}

#[cfg(test)]
#[path = "value_test.rs"]
mod tests;
