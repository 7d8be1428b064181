//! A client's schema in the form in which it would be stored, and the search for it in a subject.

use crate::content::Content;
use crate::entities::VERSION_PROPERTY;
use crate::limits::MAX_SEARCHED_BYTES;
use crate::record::AVRO;
use crate::references::Strictness;
use crate::state::Found;
use crate::{Config, Error, Metadata, Registry, RuleSet, SchemaInput, SubjectVersion};
use schema::{Format, Schema};

pub(crate) struct Candidate {
    pub content: Content,
    pub parsed: Schema,
    pub dependencies: Vec<SubjectVersion>,
}

impl SchemaInput {
    pub(crate) fn text(&self) -> Option<&str> {
        self.schema.as_deref().filter(|text| !text.trim().is_empty())
    }

    pub(crate) fn imported_id(&self) -> Option<i32> {
        self.id.filter(|id| *id >= 0)
    }
}

impl Candidate {
    /// Completes the metadata and the rules from the latest version and the config. Returns whether that
    /// changed them.
    pub fn inherit(&mut self, input: &SchemaInput, latest: Option<Found>, config: &Config) -> bool {
        let latest = latest.map(|found| &*found.entry.content);
        let inherited = latest.and_then(|content| content.metadata.as_ref()?.without_version());
        let own = input.metadata.as_ref().or(inherited.as_ref());
        let metadata =
            Metadata::merge([config.default_metadata.as_ref(), own, config.override_metadata.as_ref()]);
        let own = input.rule_set.as_ref().or(latest.and_then(|content| content.rule_set.as_ref()));
        let rule_set =
            RuleSet::merge([config.default_rule_set.as_ref(), own, config.override_rule_set.as_ref()]);
        let is_changed = metadata != self.content.metadata || rule_set != self.content.rule_set;
        (self.content.metadata, self.content.rule_set) = (metadata, rule_set);
        is_changed
    }

    /// Whether the version equals the candidate in everything but the text. The property that repeats the
    /// version may be absent on either side.
    fn has_attributes_of(&self, found: Found) -> bool {
        let (ours, theirs) = (&self.content, &*found.entry.content);
        let none = Metadata::default();
        let has_version = match (ours.property(VERSION_PROPERTY), theirs.property(VERSION_PROPERTY)) {
            (None, _) => true,
            (Some(ours), None) => ours.parse() == Ok(found.version),
            (ours, theirs) => ours == theirs,
        };
        ours.schema_type == theirs.schema_type
            && ours.references == theirs.references
            && ours.rule_set == theirs.rule_set
            && has_version
            && ours
                .metadata
                .as_ref()
                .unwrap_or(&none)
                .equals_without_version(theirs.metadata.as_ref().unwrap_or(&none))
    }

    /// Whether a stored schema differs only in its spelling, as those of other registries do.
    fn is_equivalent_to(&self, stored: &Schema) -> bool {
        match stored.format() {
            Format::Avro | Format::Json => stored.normalized() == self.parsed.normalized(),
            Format::Protobuf => {
                stored.canonical() == self.content.text || self.parsed.is_descriptor_of(stored)
            }
        }
    }
}

impl Registry {
    /// Parses a client's schema for `subject`.
    pub(crate) fn candidate(
        &self,
        subject: &str,
        input: &SchemaInput,
        normalize: bool,
        strictness: Strictness,
    ) -> Result<Candidate, Error> {
        let text = input.text().ok_or_else(|| Error::InvalidSchema("Empty schema".to_owned()))?;
        let mut references = input.references.clone();
        for reference in &mut references {
            reference.version = self.target(subject, reference, strictness == Strictness::Stored)?.version;
        }
        let normalize = (normalize || self.config_in_scope(subject).normalize == Some(true))
            && !self.mode_in_scope(subject).imports();
        if normalize {
            references.sort_by(|a, b| (&a.subject, a.version).cmp(&(&b.subject, b.version)));
            references.dedup();
        }
        let mut content = Content {
            schema_type: input.schema_type.clone().unwrap_or_else(|| AVRO.to_owned()),
            text: text.to_owned(),
            references,
            metadata: input.metadata.clone().and_then(Metadata::unless_empty),
            rule_set: input.rule_set.clone().and_then(RuleSet::completed),
        };
        let used = self.dependencies(subject, &content.references)?;
        let parsed = used.parse(&content, strictness)?;
        // A reference whose name repeats an earlier one is not among `used`, but is stored too.
        let direct =
            content.references.iter().filter_map(|reference| self.target(subject, reference, true).ok());
        let dependencies = (used.versions.iter().map(|(_, found)| *found).chain(direct))
            .map(|found| SubjectVersion { subject: found.subject.to_owned(), version: found.version })
            .collect();
        content.text = if normalize { parsed.normalized() } else { parsed.canonical() }.to_owned();
        Ok(Candidate { content, parsed, dependencies })
    }

    /// The first of `versions` with the candidate's text, or else the first with an equivalent one.
    pub(crate) fn search<'a>(
        &self,
        candidate: &Candidate,
        versions: impl Iterator<Item = Found<'a>>,
    ) -> Option<Found<'a>> {
        let similar: Vec<Found> = versions.filter(|found| candidate.has_attributes_of(*found)).collect();
        if let Some(found) = similar.iter().find(|found| found.entry.content.text == candidate.content.text) {
            return Some(*found);
        }
        let mut searched = 0;
        for found in similar {
            let (stored, bytes) = self.parse_version(found);
            if stored.is_ok_and(|stored| candidate.is_equivalent_to(&stored)) {
                return Some(found);
            }
            searched += bytes;
            if searched > MAX_SEARCHED_BYTES {
                break;
            }
        }
        None
    }

    /// Finds a client's schema in a subject, as it is or with what a registration would add to it.
    pub(crate) fn look_up(
        &self,
        subject: &str,
        input: &SchemaInput,
        normalize: bool,
        deleted: bool,
    ) -> Result<Option<Found<'_>>, Error> {
        if input.text().is_none() {
            return Ok(None);
        }
        let mut candidate = self.candidate(subject, input, normalize, Strictness::Stored)?;
        let mut found = self.search(&candidate, self.newest_first(subject, deleted));
        let latest = self.newest_first(subject, false).next();
        if found.is_none() && candidate.inherit(input, latest, &self.config_in_scope(subject)) {
            found = self.search(&candidate, self.newest_first(subject, deleted));
        }
        Ok(found)
    }
}
