//! A schema as clients send and receive it, in Confluent's JSON.

use crate::RuleSet;
use serde::de::{Error as _, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The property of [`Metadata`] in which a schema records its own version.
pub(crate) const VERSION_PROPERTY: &str = "confluent:version";

/// A schema to register, look up or check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SchemaInput {
    /// The text. Without one, a registration takes the schema of the latest version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema: Option<String>,
    /// `AVRO`, which is the default, `JSON` or `PROTOBUF`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_type: Option<String>,
    /// The schemas that the text refers to.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<Reference>,
    /// Without metadata, a registration takes that of the latest version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    /// Without a rule set, a registration takes that of the latest version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule_set: Option<RuleSet>,
    /// The version to create. With -1, only the latest version counts as already registered.
    #[serde(deserialize_with = "number", skip_serializing_if = "Option::is_none")]
    pub version: Option<i32>,
    /// The id to import.
    #[serde(deserialize_with = "number", skip_serializing_if = "Option::is_none")]
    pub id: Option<i32>,
}

/// A registered schema.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SchemaInfo {
    /// The subject, if the request named one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// The version, if the request named a subject.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<i32>,
    /// The id. The JSON omits a negative one.
    #[serde(skip_serializing_if = "is_negative")]
    pub id: i32,
    /// The GUID.
    pub guid: String,
    /// `AVRO`, `JSON` or `PROTOBUF`.
    pub schema_type: String,
    /// The schemas that the text refers to.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<Reference>,
    /// The metadata.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    /// The rule set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule_set: Option<RuleSet>,
    /// The text.
    pub schema: String,
    /// The highest id of the context, if the request asked for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_id: Option<i32>,
    /// The timestamp of the version's record, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ts: Option<i64>,
    /// Whether the version is soft-deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deleted: Option<bool>,
    /// The aliases of the subject, if the request asked for them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub aliases: Vec<String>,
}

/// The use of another registered schema.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Reference {
    /// The name in the text: an Avro type, a Protobuf import or a JSON Schema `$ref`.
    #[serde(deserialize_with = "null_as_default")]
    pub name: String,
    /// The subject of the other schema.
    #[serde(deserialize_with = "null_as_default")]
    pub subject: String,
    /// Its version. A registration replaces -1 with the latest version.
    #[serde(deserialize_with = "number_or_zero")]
    pub version: i32,
}

/// The user's data about a schema. It is part of the schema's identity.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Metadata {
    /// The tags of each path in the schema.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "BTreeMap::is_empty")]
    pub tags: BTreeMap<String, BTreeSet<String>>,
    /// Names with values.
    #[serde(deserialize_with = "text_map", skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
    /// The names of the properties that the user marked as sensitive. The registry does not encrypt them.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "BTreeSet::is_empty")]
    pub sensitive: BTreeSet<String>,
}

impl Metadata {
    /// Merges the layers, of which later ones take precedence. An empty result is `None`.
    pub(crate) fn merge(layers: [Option<&Metadata>; 3]) -> Option<Metadata> {
        let mut merged = Metadata::default();
        for layer in layers.into_iter().flatten() {
            merged.tags.extend(layer.tags.clone());
            merged.properties.extend(layer.properties.clone());
            merged.sensitive.extend(layer.sensitive.clone());
        }
        merged.unless_empty()
    }

    pub(crate) fn unless_empty(self) -> Option<Metadata> {
        (self != Metadata::default()).then_some(self)
    }

    pub(crate) fn equals_without_version(&self, other: &Metadata) -> bool {
        let [ours, theirs] =
            [self, other].map(|it| it.properties.iter().filter(|(name, _)| *name != VERSION_PROPERTY));
        self.tags == other.tags && self.sensitive == other.sensitive && ours.eq(theirs)
    }

    pub(crate) fn without_version(&self) -> Option<Metadata> {
        let mut rest = self.clone();
        rest.properties.remove(VERSION_PROPERTY);
        rest.unless_empty()
    }
}

fn is_negative(id: &i32) -> bool {
    *id < 0
}

/// Clients write an absent list or map as `null`.
pub(crate) fn null_as_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    from: D,
) -> Result<T, D::Error> {
    Ok(Option::deserialize(from)?.unwrap_or_default())
}

/// A string, a number or a boolean as text: Confluent's registry accepts each in place of the others. An
/// array or an object is rejected at its first byte.
struct Scalar(String);

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Scalar, D::Error> {
        from.deserialize_any(ScalarVisitor).map(Scalar)
    }
}

struct ScalarVisitor;

impl Visitor<'_> for ScalarVisitor {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string, a number or a boolean")
    }

    fn visit_str<E>(self, text: &str) -> Result<String, E> {
        Ok(text.to_owned())
    }

    fn visit_bool<E>(self, value: bool) -> Result<String, E> {
        Ok(value.to_string())
    }

    fn visit_i64<E>(self, number: i64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_u64<E>(self, number: u64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_f64<E>(self, number: f64) -> Result<String, E> {
        Ok(format!("{number:?}"))
    }
}

fn number<'de, D: Deserializer<'de>>(from: D) -> Result<Option<i32>, D::Error> {
    let number = Option::deserialize(from)?.map(|Scalar(text)| text.trim().parse());
    number.transpose().map_err(|_| D::Error::custom("expected a 32-bit integer"))
}

fn number_or_zero<'de, D: Deserializer<'de>>(from: D) -> Result<i32, D::Error> {
    Ok(number(from)?.unwrap_or(0))
}

pub(crate) fn text_map<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeMap<String, String>, D::Error> {
    let map: BTreeMap<String, Scalar> = null_as_default(from)?;
    Ok(map.into_iter().map(|(name, Scalar(text))| (name, text)).collect())
}
