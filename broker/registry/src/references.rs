//! Follows references, and parses a schema with them.

use crate::content::Content;
use crate::limits::MAX_REFERENCE_DEPTH;
use crate::state::Found;
use crate::{Config, Error, Reference, Registry, Version, subject};
use schema::limits::{MAX_DEPENDENCIES, MAX_TOTAL_SCHEMA_BYTES};
use schema::{Format, Schema};
use std::collections::BTreeSet;

/// Which schemas are valid.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Strictness {
    /// Those that may become a new version.
    New,
    /// Also those that only a registry's data may have: with errors that other registries do not check,
    /// or with a reference to a soft-deleted version.
    Stored,
}

impl Strictness {
    pub fn of(config: &Config) -> Strictness {
        if config.validate_new_schemas == Some(false) { Strictness::Stored } else { Strictness::New }
    }
}

/// The direct and indirect references of a schema.
#[derive(Default)]
pub(crate) struct Dependencies<'a> {
    /// Each version under the name of its reference, after the versions that it needs.
    pub versions: Vec<(&'a str, Found<'a>)>,
    /// The size of their texts.
    pub bytes: usize,
    /// As in Confluent's registry, the first reference with a name counts. This also ends a cycle.
    names: BTreeSet<&'a str>,
}

impl Dependencies<'_> {
    pub fn texts(&self) -> Vec<(&str, &str)> {
        self.versions.iter().map(|(name, found)| (*name, found.entry.content.text.as_str())).collect()
    }

    pub fn parse(&self, content: &Content, strictness: Strictness) -> Result<Schema, Error> {
        parse(&content.schema_type, &content.text, &self.texts(), strictness)
    }
}

impl Registry {
    /// The version that a reference in a schema of `parent` means.
    pub(crate) fn target(
        &self,
        parent: &str,
        reference: &Reference,
        deleted: bool,
    ) -> Result<Found<'_>, Error> {
        let Reference { name, subject, version } = reference;
        if name.is_empty() || subject.is_empty() {
            return Err(invalid("a reference needs a name, a subject and a version"));
        }
        let subject = subject::relative_to(parent, subject);
        let selected = if *version == -1 { Version::Latest } else { Version::Number(*version) };
        self.version(&subject, selected, deleted).ok_or_else(|| {
            invalid(&format!("No schema reference found for subject \"{subject}\" and version {version}"))
        })
    }

    pub(crate) fn dependencies<'a>(
        &'a self,
        subject: &str,
        references: &'a [Reference],
    ) -> Result<Dependencies<'a>, Error> {
        let mut dependencies = Dependencies::default();
        self.collect(subject, references, 1, &mut dependencies)?;
        Ok(dependencies)
    }

    fn collect<'a>(
        &'a self,
        parent: &str,
        references: &'a [Reference],
        depth: usize,
        into: &mut Dependencies<'a>,
    ) -> Result<(), Error> {
        for reference in references {
            if !into.names.insert(&reference.name) {
                continue;
            }
            let found = self.target(parent, reference, true)?;
            into.bytes += found.entry.content.text.len();
            for (count, limit, unit) in [
                (depth, MAX_REFERENCE_DEPTH, "references in a chain"),
                (into.names.len(), MAX_DEPENDENCIES, "direct and indirect references"),
                (into.bytes, MAX_TOTAL_SCHEMA_BYTES, "bytes with its references"),
            ] {
                if count > limit {
                    return Err(invalid(&format!("the schema exceeds the limit of {limit} {unit}")));
                }
            }
            self.collect(found.subject, &found.entry.content.references, depth + 1, into)?;
            into.versions.push((&reference.name, found));
        }
        Ok(())
    }

    /// The text of an Avro schema of `subject`, with the definitions from its references.
    pub(crate) fn inline_references(&self, subject: &str, content: &Content) -> Result<String, Error> {
        let dependencies = self.dependencies(subject, &content.references)?;
        schema::inline_avro_references(&content.text, &dependencies.texts())
            .map_err(|error| invalid(&error.to_string()))
    }

    /// Parses a stored version. Also returns the size of the parsed text.
    pub(crate) fn parse_version(&self, found: Found) -> (Result<Schema, Error>, usize) {
        let content = &found.entry.content;
        match self.dependencies(found.subject, &content.references) {
            Ok(dependencies) => {
                (dependencies.parse(content, Strictness::Stored), content.text.len() + dependencies.bytes)
            }
            Err(error) => (Err(error), content.text.len()),
        }
    }
}

pub(crate) fn parse(
    schema_type: &str,
    text: &str,
    dependencies: &[(&str, &str)],
    strictness: Strictness,
) -> Result<Schema, Error> {
    let format = Format::ALL.into_iter().find(|format| format.name() == schema_type).ok_or_else(|| {
        Error::InvalidSchema(format!(
            "Invalid schema type {}",
            schema_type.chars().take(100).collect::<String>()
        ))
    })?;
    let parse = if strictness == Strictness::New { Schema::parse } else { Schema::parse_stored };
    parse(format, text, dependencies)
        .map_err(|error| Error::InvalidSchema(format!("Invalid schema of type {format}, details: {error}")))
}

fn invalid(details: &str) -> Error {
    Error::InvalidSchema(format!("Invalid schema, details: {details}"))
}

#[cfg(test)]
#[path = "references_test.rs"]
mod tests;
