//! The rights that references need.
//!
//! A request that parses a schema can reveal every schema that it references, directly or not: in the reasons
//! for an incompatibility, in an error, or in a decoded record. So the client must be able to read them all.

use crate::access::require;
use crate::{Action, Authorize, Error, Level, Reference, Registry, Resource, SchemaInput, Version, subject};
use schema::limits::MAX_DEPENDENCIES;
use std::collections::BTreeSet;

/// Maximum references that one search visits, because it may run in the coordinator's task. A request with
/// more needs the right to write to the whole registry.
const VISITED_REFERENCES_MAX: usize = 100_000;

impl Registry {
    /// Fails unless the client may read all that its schema for `subject` references.
    pub(crate) fn require_references(
        &self,
        subject: &str,
        input: &SchemaInput,
        authorize: Authorize,
    ) -> Result<(), Error> {
        if input.references.len() > MAX_DEPENDENCIES {
            let text = format!("Invalid schema, details: it has over {MAX_DEPENDENCIES} references");
            return Err(Error::InvalidSchema(text));
        }
        self.require_readable([(subject, &input.references[..])], authorize)
    }

    /// Fails unless the client may read the references of the versions with which a check may compare its
    /// schema: `version`, or else those that the subject's config selects.
    pub(crate) fn require_compared_references(
        &self,
        subject: &str,
        version: Option<Version>,
        authorize: Authorize,
    ) -> Result<(), Error> {
        let config = self.config_in_scope(subject);
        let level = config.compatibility_level.unwrap_or(self.settings.default_level);
        let count = match level {
            Level::None => 0,
            _ if level.is_transitive() || config.compatibility_group.is_some() => usize::MAX,
            _ => 1,
        };
        let compared: Vec<_> = match version {
            Some(version) => self.version(subject, version, false).into_iter().collect(),
            None => self.newest_first(subject, false).take(count).collect(),
        };
        let roots = compared.into_iter().map(|found| (subject, &found.entry.content.references[..]));
        self.require_readable(roots, authorize)
    }

    /// Fails unless the client may read all that the `roots` lead to. Each is a subject with the references
    /// of one of its schemas. The error names only a subject that a readable schema or the client has named.
    pub(crate) fn require_readable<'a>(
        &'a self,
        roots: impl IntoIterator<Item = (&'a str, &'a [Reference])>,
        authorize: Authorize,
    ) -> Result<(), Error> {
        let (mut pending, mut seen, mut visited) = (Vec::from_iter(roots), BTreeSet::new(), 0);
        while let Some((parent, references)) = pending.pop() {
            visited += references.len();
            if visited > VISITED_REFERENCES_MAX {
                return require(authorize, Resource::Registry, Action::Write);
            }
            for reference in references {
                let target = subject::relative_to(parent, &reference.subject);
                require(authorize, Resource::Subject(&target), Action::Read)?;
                // The check reports a missing version.
                if let Ok(found) = self.target(parent, reference, true)
                    && seen.insert((found.subject, found.version))
                {
                    pending.push((found.subject, &found.entry.content.references));
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "reference_rights_test.rs"]
mod tests;
