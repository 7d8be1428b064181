//! Invariant I81: the versions of a subject are numbered from 1, never change, and have different schemas.
//! Each can read the data of the one before it. A list has every version that was seen before its request.

use super::{Fields, Observed, Version, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use model::Instant;
use std::collections::{BTreeMap, BTreeSet};

const COMPATIBLE: Rule = Rule::new(
    "compatible",
    "A subject's versions are consecutive and distinct, and each can read the previous one.",
);
const PERMANENT: Rule =
    Rule::new("permanent", "A list has every version that a client saw before the request, unchanged.");

/// The state of the `subject_versions` checker.
#[derive(Default)]
pub(crate) struct SubjectVersions {
    subjects: BTreeMap<String, Subject>,
}

#[derive(Default)]
struct Subject {
    /// The longest list so far.
    versions: Vec<Version>,
    /// When a client first saw each schema in the subject.
    seen_since: BTreeMap<Fields, Instant>,
}

impl Checker for SubjectVersions {
    identify!("subject_versions", "I81", [COMPATIBLE, PERMANENT]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match observed(seen) {
            Some((_, _, Observed::Registered { subject, is_kept: true, schema, .. })) => {
                let known = self.subjects.entry(subject.clone()).or_default();
                known.seen_since.entry(schema.clone()).or_insert(context.now());
            }
            Some((client, began, Observed::Listed { subject, versions })) => {
                let known = self.subjects.entry(subject.clone()).or_default();
                report.evaluated_if(!known.seen_since.is_empty(), PERMANENT);
                report.evaluated_if(versions.len() > 1, COMPATIBLE);
                if let Some(what) = invalid(versions).or_else(|| known.contradiction(versions, began)) {
                    report.violation(format!("in the list of {subject} that {client} got, {what}"));
                }
                for version in versions.iter().skip(known.versions.len()) {
                    known.seen_since.entry(version.schema.clone()).or_insert(context.now());
                    known.versions.push(version.clone());
                }
            }
            _ => {}
        }
    }
}

impl Subject {
    /// Describes how a list that was requested at `began` differs from what clients saw earlier.
    fn contradiction(&self, versions: &[Version], began: Instant) -> Option<String> {
        if let Some((old, new)) = self.versions.iter().zip(versions).find(|(old, new)| old != new) {
            return Some(format!("version {} has id {}, but it had id {}", new.version, new.id, old.id));
        }
        let listed: BTreeSet<&Fields> = versions.iter().map(|version| &version.schema).collect();
        let mut seen = self.seen_since.iter();
        let (schema, _) = seen.find(|(schema, since)| **since < began && !listed.contains(schema))?;
        Some(format!("the registered schema {schema:?} is missing"))
    }
}

/// Describes the first rule that a list breaks by itself.
fn invalid(versions: &[Version]) -> Option<String> {
    let mut schemas = BTreeSet::new();
    versions.iter().enumerate().find_map(|(index, Version { version, schema, .. })| {
        let previous = index.checked_sub(1).map(|index| &versions[index].schema);
        if *version != index as i64 + 1 {
            Some(format!("entry {} has version {version}", index + 1))
        } else if !schemas.insert(schema) {
            Some(format!("version {version} repeats an earlier schema"))
        } else {
            let field = schema.missing_in(previous?)?;
            Some(format!("version {version} adds the field {field} without a default"))
        }
    })
}
