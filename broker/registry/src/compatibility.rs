//! Checks a new schema against the earlier versions of its subject.

use crate::candidate::Candidate;
use crate::content::Content;
use crate::limits::MAX_COMPARED_BYTES;
use crate::references::Strictness;
use crate::state::Found;
use crate::{Config, Error, Level, Registry, SchemaInput, Version};
use schema::{Schema, incompatibilities, lenient_incompatibilities};
use std::collections::BTreeSet;

/// The property of the metadata that lists the field names that no version may use.
const RESERVED_PROPERTY: &str = "confluent:reserved";

/// The most characters of an earlier version that a message repeats.
const MAX_QUOTED_CHARS: usize = 10 << 10;

impl Registry {
    /// The reasons why a schema is incompatible with one version, or with those that a registration checks.
    pub(crate) fn test_compatibility(
        &self,
        subject: &str,
        version: Option<Version>,
        input: &SchemaInput,
        normalize: bool,
    ) -> Result<Vec<String>, Error> {
        let earlier: Vec<Found> =
            match version.map(|version| (version, self.version(subject, version, false))) {
                None => self.newest_first(subject, false).collect(),
                Some((Version::Number(number), None)) => return Err(Error::VersionNotFound(number)),
                Some((_, found)) => found.into_iter().collect(),
            };
        let config = self.config_in_scope(subject);
        let candidate = self.candidate(subject, input, normalize, Strictness::of(&config))?;
        Ok(self.violations(&candidate, &config, &earlier))
    }

    /// The reasons why the candidate cannot follow `earlier`, which are in descending order. The messages
    /// have the form of Confluent's, which some tools parse.
    pub(crate) fn violations(
        &self,
        candidate: &Candidate,
        config: &Config,
        earlier: &[Found],
    ) -> Vec<String> {
        let level = config.compatibility_level.unwrap_or(self.settings.default_level);
        let validate_fields = config.validate_fields == Some(true);
        let mut messages = Vec::new();
        if validate_fields {
            messages = reserved_field_violations(candidate, earlier.first());
        }
        let group = config.compatibility_group.as_deref();
        let in_group = earlier.iter().filter(|found| {
            group.is_none_or(|name| found.entry.content.property(name) == candidate.content.property(name))
        });
        let count = if level.is_transitive() { usize::MAX } else { usize::from(level != Level::None) };
        let mut compared = 0;
        for found in in_group.take(count) {
            let (old, bytes) = self.parse_version(*found);
            compared += bytes + candidate.content.text.len();
            let reasons = match old {
                Ok(_) if compared > MAX_COMPARED_BYTES => {
                    let text =
                        format!("The versions to compare exceed the limit of {MAX_COMPARED_BYTES} bytes");
                    vec![message("CHECK_LIMIT_EXCEEDED", &text)]
                }
                Ok(old) => compare(&candidate.parsed, &old, level, config.is_lenient()),
                Err(error) => vec![message("OLD_SCHEMA_INVALID", &error.to_string())],
            };
            if !reasons.is_empty() {
                let text: String = found.entry.content.text.chars().take(MAX_QUOTED_CHARS).collect();
                messages.extend(reasons);
                messages.push(format!("{{oldSchemaVersion: {}}}", found.version));
                messages.push(format!("{{oldSchema: '{text}'}}"));
                break;
            }
        }
        if !messages.is_empty() {
            messages.push(format!("{{validateFields: '{validate_fields}', compatibility: '{level}'}}"));
        }
        messages
    }
}

fn compare(new: &Schema, old: &Schema, level: Level, is_lenient: bool) -> Vec<String> {
    if new.format() != old.format() {
        return vec!["Incompatible because of different schema type".to_owned()];
    }
    let check = if is_lenient { lenient_incompatibilities } else { incompatibilities };
    let directions = [(level.is_forward(), old, new, "old"), (level.is_backward(), new, old, "new")];
    let mut messages = Vec::new();
    for (_, reader, writer, name) in directions.into_iter().filter(|direction| direction.0) {
        messages.extend(check(reader, writer).into_iter().map(|found| {
            let path = if found.path.is_empty() { "/" } else { &found.path };
            message(found.rule, &format!("{} (at {path}; the {name} schema is the reader)", found.message))
        }));
    }
    messages
}

fn reserved_field_violations(candidate: &Candidate, latest: Option<&Found>) -> Vec<String> {
    let names = reserved(&candidate.content);
    let earlier = latest.map(|found| reserved(&found.entry.content)).unwrap_or_default();
    let removed = earlier.difference(&names).map(|name| {
        message("RESERVED_FIELD_REMOVED", &format!("The new schema no longer reserves the field {name}"))
    });
    let fields = candidate.parsed.fields().unwrap_or_default();
    let used = fields.iter().filter(|field| names.contains(field.name.as_str())).map(|field| {
        let text = format!("The new schema has the reserved field {}", field.name);
        message("FIELD_CONFLICTS_WITH_RESERVED_FIELD", &text)
    });
    removed.chain(used).take(schema::limits::MAX_INCOMPATIBILITIES).collect()
}

fn reserved(content: &Content) -> BTreeSet<&str> {
    let names = content.property(RESERVED_PROPERTY).unwrap_or_default().split(',');
    names.map(str::trim).filter(|name| !name.is_empty()).collect()
}

fn message(rule: &str, description: &str) -> String {
    format!("{{errorType:'{rule}', description:'{description}'}}")
}

#[cfg(test)]
#[path = "compatibility_test.rs"]
mod tests;
