//! Invariant I80: an id names one schema for ever, also after a hard delete. Every node knows the id of a
//! schema that is not deleted as soon as its registration has been acknowledged.

use super::{Fields, Observed, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use model::Instant;
use std::collections::BTreeMap;

const PERMANENT: Rule = Rule::new("permanent", "An id names one schema for ever, also after a hard delete.");
const FOUND: Rule = Rule::new("found", "Every broker finds a schema once its registration is acknowledged.");

/// The state of the `schema_ids` checker.
#[derive(Default)]
pub(crate) struct SchemaIds {
    schemas: BTreeMap<i64, Fields>,
    /// When each id was first seen in a subject from which no client deletes.
    kept_since: BTreeMap<i64, Instant>,
}

impl Checker for SchemaIds {
    identify!("schema_ids", "I80", [PERMANENT, FOUND]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((client, began, observed)) = observed(seen) else { return };
        report.evaluated_if(
            matches!(observed, Observed::ById { id, .. } if self.kept_since.contains_key(id)),
            FOUND,
        );
        match observed {
            Observed::Registered { is_kept, id, schema, .. } => {
                self.add(*id, schema, is_kept.then_some(context.now()), report);
            }
            Observed::ById { id, schema: Some(schema) } => self.add(*id, schema, None, report),
            Observed::ById { id, schema: None } => {
                if self.kept_since.get(id).is_some_and(|since| *since < began) {
                    report.violation(format!("{client} was told that schema {id} does not exist"));
                }
            }
            Observed::Listed { versions, .. } => {
                versions.iter().for_each(|it| self.add(it.id, &it.schema, Some(context.now()), report));
            }
        }
    }
}

impl SchemaIds {
    fn add(&mut self, id: i64, schema: &Fields, kept_since: Option<Instant>, report: &mut Report) {
        report.evaluated_if(self.schemas.contains_key(&id), PERMANENT);
        let first = self.schemas.entry(id).or_insert_with(|| schema.clone());
        if first != schema {
            report.violation(format!("id {id} names both {first:?} and {schema:?}"));
        }
        if let Some(since) = kept_since {
            self.kept_since.entry(id).or_insert(since);
        }
    }
}
