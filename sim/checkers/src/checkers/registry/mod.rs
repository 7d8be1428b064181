//! The checkers of the schema registry, and what its clients observe.

pub(crate) mod schema_ids;
pub(crate) mod subject_versions;

use super::Seen;
use super::audits::{Audited, Observation};
use model::Instant;
use std::collections::BTreeMap;

/// An Avro record of int fields: for each field's name, whether it has a default.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fields(pub BTreeMap<String, bool>);

/// A version of a subject.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Version {
    pub version: i64,
    pub id: i64,
    pub schema: Fields,
}

/// A definite response of the registry.
#[derive(Clone, Debug, Hash)]
pub enum Observed {
    /// A schema was registered. `is_kept` is whether no client deletes from the subject.
    Registered { subject: String, is_kept: bool, id: i64, schema: Fields },
    /// The lookup of an id returned this schema, or that none exists.
    ById { id: i64, schema: Option<Fields> },
    /// These are all versions of a subject from which no client deletes.
    Listed { subject: String, versions: Vec<Version> },
}

impl Fields {
    /// A field that this schema needs in order to read the data of `writer`, and that `writer` lacks.
    pub fn missing_in(&self, writer: &Fields) -> Option<&str> {
        let mut fields = self.0.iter();
        let missing = fields.find(|(name, has_default)| !**has_default && !writer.0.contains_key(*name));
        missing.map(|(name, _)| name.as_str())
    }
}

/// The client, the time of its request and its observation, if `seen` is about the registry.
fn observed<'a>(seen: &'a Seen<'_>) -> Option<(&'a str, Instant, &'a Observed)> {
    match seen {
        Seen::Audited(Audited { client, began, what: Observation::Registry(observed) }) => {
            Some((client, *began, observed))
        }
        _ => None,
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
