//! Lists of subjects, versions, schemas and contexts. They have only what the client may read.

use crate::access::may_read;
use crate::limits::{MAX_LISTED_BYTES, MAX_LISTED_SCHEMAS};
use crate::state::Found;
use crate::subject::{self, ALL_CONTEXTS, DEFAULT_CONTEXT, context_of};
use crate::{Action, Authorize, Deleted, Error, Page, Registry, Resource, SchemaInfo};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The parameters of `GET /schemas`.
pub(crate) struct Filter {
    pub prefix: String,
    pub deleted: bool,
    pub latest_only: bool,
    pub aliases: bool,
    pub rule_type: Option<String>,
}

/// A start of subjects, in one context or in all.
struct Prefix {
    context: Option<String>,
    name: String,
}

impl Prefix {
    fn new(text: &str) -> Prefix {
        match text.strip_prefix(ALL_CONTEXTS) {
            Some(name) => Prefix { context: None, name: name.to_owned() },
            None => {
                let (context, name) = subject::split(text);
                Prefix { context: Some(context.to_owned()), name: name.to_owned() }
            }
        }
    }

    fn matches(&self, subject: &str) -> bool {
        let (context, name) = subject::split(subject);
        self.context.as_ref().is_none_or(|wanted| wanted == context) && name.starts_with(&self.name)
    }
}

impl Registry {
    fn subjects_starting_with(&self, start: String) -> impl Iterator<Item = &str> {
        let from = self.subjects.range::<_, Arc<str>>(Arc::from(start.as_str())..);
        from.map(|(subject, _)| &**subject).take_while(move |subject| subject.starts_with(&start))
    }

    fn matching<'a>(&'a self, prefix: &Prefix) -> impl Iterator<Item = &'a str> {
        let start = prefix.context.as_ref().map(|context| subject::join(context, &prefix.name));
        self.subjects_starting_with(start.unwrap_or_default()).filter(|subject| prefix.matches(subject))
    }

    /// The versions of a subject, of a context, or of the registry.
    pub(crate) fn covered<'a>(&'a self, scope: &'a str) -> impl Iterator<Item = Found<'a>> {
        let start = if scope == subject::GLOBAL { "" } else { scope };
        let subjects = self.subjects_starting_with(start.to_owned());
        subjects
            .filter(move |subject| subject::covers(scope, subject))
            .flat_map(|subject| self.versions(subject))
    }

    pub(crate) fn list_subjects(
        &self,
        prefix: &str,
        deleted: Deleted,
        page: Page,
        authorize: Authorize,
    ) -> Vec<String> {
        let prefix = Prefix::new(prefix);
        let subjects = self.matching(&prefix).filter(|subject| {
            deleted.admits(!self.has_subject(subject, false)) && may_read(authorize, subject)
        });
        page.of(subjects).map(str::to_owned).collect()
    }

    pub(crate) fn list_versions(
        &self,
        subject: &str,
        deleted: Deleted,
        as_negative: bool,
    ) -> Result<Vec<i32>, Error> {
        if !self.has_subject(subject, deleted != Deleted::Exclude) {
            return Err(Error::SubjectNotFound(subject.to_owned()));
        }
        let versions =
            self.versions(subject).filter(|found| as_negative || deleted.admits(found.entry.deleted));
        Ok(versions
            .map(|found| if as_negative && found.entry.deleted { -found.version } else { found.version })
            .collect())
    }

    pub(crate) fn list_schemas(
        &self,
        filter: &Filter,
        page: Page,
        authorize: Authorize,
    ) -> Result<Vec<SchemaInfo>, Error> {
        let prefix = Prefix::new(&filter.prefix);
        let mut aliases: BTreeMap<String, Vec<String>> = BTreeMap::new();
        let mut subjects: Vec<&str> = self.matching(&prefix).collect();
        if filter.aliases {
            for alias in self.configs.keys().filter(|name| prefix.matches(name)) {
                let target = self.follow_alias(alias);
                if target != *alias && may_read(authorize, alias) {
                    aliases.entry(target).or_default().push(alias.clone());
                }
            }
            subjects.extend(aliases.keys().map(String::as_str).filter(|target| !prefix.matches(target)));
            subjects.sort_unstable();
        }
        let versions =
            subjects.into_iter().filter(|subject| may_read(authorize, subject)).flat_map(|subject| {
                let newest =
                    self.newest_first(subject, filter.deleted).next().map_or(0, |found| found.version);
                self.versions(subject).filter(move |found| {
                    (filter.deleted || !found.entry.deleted)
                        && (!filter.latest_only || found.version == newest)
                })
            });
        let versions = versions.filter(|found| {
            let mut rules = found.entry.content.rule_set.iter().flat_map(|set| set.rules());
            filter.rule_type.as_ref().is_none_or(|wanted| rules.any(|rule| rule.executor == *wanted))
        });
        let listed: Vec<Found> = page.of(versions).take(MAX_LISTED_SCHEMAS).collect();
        let aliases_of = |found: &Found| aliases.get(found.subject).map_or(&[][..], Vec::as_slice);
        let size = |found: &Found| {
            found.entry.record_bytes + aliases_of(found).iter().map(String::len).sum::<usize>()
        };
        if listed.iter().map(size).sum::<usize>() > MAX_LISTED_BYTES {
            let text = format!("The schemas have more than {MAX_LISTED_BYTES} bytes. Use a lower limit.");
            return Err(Error::TooLarge(text));
        }
        Ok(listed
            .iter()
            .map(|found| SchemaInfo { aliases: aliases_of(found).to_vec(), ..found.info() })
            .collect())
    }

    /// The ids of the schemas that reference a version, by context and id.
    pub(crate) fn referring_ids(&self, target: Found, deleted: bool, authorize: Authorize) -> Vec<i32> {
        let readable = self.referrers(target, deleted).filter(|found| may_read(authorize, found.subject));
        let ids: BTreeSet<_> = readable.map(|found| (context_of(found.subject), found.entry.id)).collect();
        ids.into_iter().map(|(_, id)| id).collect()
    }

    pub(crate) fn list_contexts(&self, prefix: &str, authorize: Authorize) -> Vec<String> {
        // Other registries write no record for a context.
        let in_use = self.ids.iter().filter(|(_, ids)| ids.has_versions()).map(|(context, _)| context);
        let mut contexts: BTreeSet<&str> = in_use.chain(&self.contexts).map(String::as_str).collect();
        if !authorize(Resource::Registry, Action::Read) {
            contexts.retain(|context| {
                *context == DEFAULT_CONTEXT
                    || self
                        .subjects_starting_with(subject::join(context, ""))
                        .any(|subject| may_read(authorize, subject))
            });
        }
        contexts.insert(DEFAULT_CONTEXT);
        contexts.into_iter().filter(|context| context.starts_with(prefix)).map(str::to_owned).collect()
    }
}
