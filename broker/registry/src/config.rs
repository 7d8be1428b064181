//! Compatibility levels, modes and configs.

use crate::{Error, Metadata, RuleSet};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::fmt;

/// Which earlier versions a new version must be compatible with, and in which direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Level {
    /// Any schema is accepted.
    None,
    /// The new version can read the data of the latest version.
    #[default]
    Backward,
    /// The new version can read the data of all versions.
    BackwardTransitive,
    /// The latest version can read the data of the new version.
    Forward,
    /// All versions can read the data of the new version.
    ForwardTransitive,
    /// `Backward` and `Forward`.
    Full,
    /// `BackwardTransitive` and `ForwardTransitive`.
    FullTransitive,
}

impl Level {
    /// Parses a name such as `FULL_TRANSITIVE`, ignoring case.
    pub fn parse(text: &str) -> Result<Level, Error> {
        serde_json::from_value(text.to_ascii_uppercase().into()).map_err(|_| Error::InvalidLevel)
    }

    pub(crate) fn is_backward(self) -> bool {
        !matches!(self, Level::None | Level::Forward | Level::ForwardTransitive)
    }

    pub(crate) fn is_forward(self) -> bool {
        !matches!(self, Level::None | Level::Backward | Level::BackwardTransitive)
    }

    pub(crate) fn is_transitive(self) -> bool {
        matches!(self, Level::BackwardTransitive | Level::ForwardTransitive | Level::FullTransitive)
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// Which writes a subject accepts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Mode {
    /// All but imports.
    #[default]
    ReadWrite,
    /// Only changes of the mode.
    ReadOnly,
    /// A deprecated name for `ReadOnly`.
    #[serde(rename = "READONLY_OVERRIDE")]
    ReadOnlyOverride,
    /// A registration must give the id, and is not checked for compatibility.
    Import,
    /// As `Import`. Only the global context can have it.
    Forward,
}

impl Mode {
    /// Parses a name such as `READONLY`, ignoring case.
    pub fn parse(text: &str) -> Result<Mode, Error> {
        serde_json::from_value(text.to_ascii_uppercase().into()).map_err(|_| {
            Error::InvalidMode(
                "Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD.".into(),
            )
        })
    }

    pub(crate) fn imports(self) -> bool {
        matches!(self, Mode::Import | Mode::Forward)
    }
}

/// The settings of a subject, a context or the registry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Config {
    /// The subject that this subject stands for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alias: Option<String>,
    /// Stored and returned only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alias_for_deks: Option<String>,
    /// Whether every request normalizes its schema.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
    /// Whether a new version must respect the field names in the property `confluent:reserved`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub validate_fields: Option<bool>,
    /// If false, a new version is checked only as a stored one, and may reference a soft-deleted version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub validate_new_schemas: Option<bool>,
    /// Stored and returned only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub validate_rules: Option<bool>,
    /// The compatibility level.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compatibility_level: Option<Level>,
    /// `LENIENT` relaxes the rules for JSON Schema. Any other value means `STRICT`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compatibility_policy: Option<String>,
    /// A property of the metadata. A check compares only versions that have the same value for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compatibility_group: Option<String>,
    /// The metadata that a new version's own is merged into.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_metadata: Option<Metadata>,
    /// The metadata that is merged into a new version's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub override_metadata: Option<Metadata>,
    /// The rules that a new version's own are merged into.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_rule_set: Option<RuleSet>,
    /// The rules that are merged into a new version's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub override_rule_set: Option<RuleSet>,
}

impl Config {
    pub(crate) fn is_lenient(&self) -> bool {
        self.compatibility_policy.as_ref().is_some_and(|policy| policy.eq_ignore_ascii_case("LENIENT"))
    }

    pub(crate) fn has_defaults_or_overrides(&self) -> bool {
        self.default_metadata.is_some()
            || self.override_metadata.is_some()
            || self.default_rule_set.is_some()
            || self.override_rule_set.is_some()
    }
}

/// The fields of an update that have the same name in a [`Config`].
const FIELDS: [&str; 12] = [
    "alias",
    "aliasForDeks",
    "normalize",
    "validateFields",
    "validateNewSchemas",
    "validateRules",
    "compatibilityPolicy",
    "compatibilityGroup",
    "defaultMetadata",
    "overrideMetadata",
    "defaultRuleSet",
    "overrideRuleSet",
];

/// The body of `PUT /config`: the fields of a [`Config`], with the level as `compatibility`. An absent field
/// keeps its value, and `null` removes it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ConfigUpdate(pub Map<String, Value>);

impl ConfigUpdate {
    /// The update that sets only the level.
    pub fn level(level: Level) -> ConfigUpdate {
        ConfigUpdate(Map::from_iter([("compatibility".to_owned(), level.to_string().into())]))
    }

    /// The alias that the update sets.
    pub(crate) fn alias(&self) -> Option<&str> {
        self.0.get("alias")?.as_str().filter(|alias| !alias.is_empty())
    }

    /// Applies the update to the fields of a stored config, which keeps those that this registry does not
    /// know, and returns the new config.
    pub(crate) fn apply(&self, fields: &mut Map<String, Value>) -> Result<Config, Error> {
        for (name, value) in &self.0 {
            let (name, value) = match (name.as_str(), value) {
                ("compatibility", Value::Null) => ("compatibilityLevel", Value::Null),
                ("compatibility", level) => {
                    let level = Level::parse(level.as_str().unwrap_or_default())?;
                    ("compatibilityLevel", level.to_string().into())
                }
                (name, _) if FIELDS.contains(&name) => (name, value.clone()),
                _ => continue,
            };
            if value.is_null() || value == "" {
                fields.remove(name);
            } else {
                fields.insert(name.to_owned(), value);
            }
        }
        let config: Config = serde_json::from_value(Value::Object(fields.clone()))
            .map_err(|error| Error::Malformed(format!("Invalid config: {error}")))?;
        config.default_rule_set.iter().chain(&config.override_rule_set).try_for_each(RuleSet::validate)?;
        Ok(config)
    }
}
