//! Validates the records of a batch against the schema registry, for a topic whose configs ask for that.
//!
//! The connection's task waits for the registry, so the connection's later requests stay behind this one. It
//! holds no decompressed records meanwhile. A batch whose check cannot be completed gets REQUEST_TIMED_OUT,
//! and the shard keeps the producer's later batches behind it.
//!
//! The producer needs no right on a schema, but an error shows a part of one only if it may read it.

use super::schema_scan::{Decoder, Field, SchemaFault, SchemaScan, Verdict, Verdicts};
use crate::context::Context;
use crate::handlers::registry::{cached_schema, parse, resolve};
use crate::registry::{CachedSchema, Rights, Work};
use crate::support::decompression::SizeClass;
use crate::support::request_memory::Reservation;
use ::registry::Error;
use model::Instant;
use model::config::{SchemaRule, SubjectNameStrategy};
use model::time::Duration;
use protocol::ErrorCode;
use records::batch::BatchError;
use schema::Schema;
use schema::wire::SchemaKey;
use shard::error_codes;
use shard::messages::AppendRejection;
use std::sync::Arc;
use tracing::debug;

/// How long one produce request waits for the registry, over all its batches.
const REGISTRY_TIMEOUT: Duration = Duration::from_secs(5);

/// The schema validation of one request.
#[derive(Default)]
pub(super) struct SchemaCheck {
    /// Set when the request first has to wait for the registry.
    deadline: Option<Instant>,
    /// The invalid records of the last batch.
    pub(super) faults: Vec<SchemaFault>,
}

/// One batch, and where it goes.
pub(super) struct SchemaBatch<'a> {
    pub(super) topic: &'a str,
    /// The producer's rights.
    pub(super) rights: Rights,
    pub(super) scan: SchemaScan,
    pub(super) class: SizeClass,
    pub(super) faults_max: usize,
}

/// Why a batch could not be checked.
enum Incomplete {
    Registry(Error),
    /// The memory pool for slow requests is full.
    Busy,
    Batch(BatchError),
}

impl SchemaCheck {
    pub(super) async fn check(
        &mut self,
        context: &Arc<Context>,
        memory: &mut Reservation,
        batch: SchemaBatch<'_>,
    ) -> Result<(), AppendRejection> {
        let message = match self.find_faults(context, memory, &batch).await {
            Ok(faults) if faults.is_empty() => return Ok(()),
            Ok(faults) => {
                context.registry.stats.invalid_batches.add(1);
                self.faults = faults;
                return Err(ErrorCode::InvalidRecord.into());
            }
            Err(Incomplete::Batch(error)) => return Err(error_codes::rejected(error.into())),
            Err(Incomplete::Busy) => "cannot validate the schemas now: too many requests are waiting",
            Err(Incomplete::Registry(Error::NotPermitted(_))) => {
                "cannot validate the schemas: tidemark.schema.registry.enable is false"
            }
            Err(Incomplete::Registry(error)) => {
                debug!(topic = batch.topic, %error, "cannot validate the schemas of a batch");
                "cannot validate the schemas now: the schema registry is not available"
            }
        };
        context.registry.stats.unchecked_batches.add(1);
        Err(AppendRejection { message: Some(message), ..ErrorCode::RequestTimedOut.into() })
    }

    async fn find_faults(
        &mut self,
        context: &Arc<Context>,
        memory: &mut Reservation,
        batch: &SchemaBatch<'_>,
    ) -> Result<Vec<SchemaFault>, Incomplete> {
        let named = match batch.class {
            SizeClass::Small => batch.scan.named_schemas().map_err(Incomplete::Batch)?,
            _ => run_pass(context, batch, |scan| scan.named_schemas()).await?,
        };
        let mut verdicts = Verdicts::new();
        for (field, key) in named.schemas {
            let rule = field.rule(&batch.scan.validation).expect("the scan skips fields without a rule");
            let required = Requirement { topic: batch.topic, rights: &batch.rights, field, rule, key };
            verdicts.insert((field, key), self.verdict(context, memory, &required).await?);
        }
        if !named.has_invalid && verdicts.values().all(|verdict| matches!(verdict, Ok(None))) {
            return Ok(Vec::new());
        }
        // As for recompression, a full pool gives ordinary load back-pressure and no errors.
        context.request_memory.move_to_slow(memory);
        let faults_max = batch.faults_max;
        run_pass(context, batch, move |scan| scan.faults(&verdicts, faults_max)).await
    }

    async fn verdict(
        &mut self,
        context: &Arc<Context>,
        memory: &mut Reservation,
        required: &Requirement<'_>,
    ) -> Result<Verdict, Incomplete> {
        let key = required.key;
        if let Some(verdict @ Ok(_)) =
            cached_schema(context, key).and_then(|schema| required.verdict(&schema))
        {
            context.registry.stats.cache_hits.add(1);
            return Ok(verdict);
        }
        if !context.request_memory.move_to_slow(memory) {
            return Err(Incomplete::Busy);
        }
        let deadline = *self.deadline.get_or_insert(context.now() + REGISTRY_TIMEOUT);
        let is_accepted = |schema: &CachedSchema| matches!(required.verdict(schema), Some(Ok(_)));
        let schema = match resolve(context, None, key, &is_accepted, deadline).await {
            Ok(schema) => schema,
            Err(Error::SchemaNotFound(_)) => {
                return Ok(Err(format!("the registry has no schema with {key}")));
            }
            Err(Error::InvalidSchema(_)) if required.rights.is_enforced() => {
                return Ok(Err(format!("the schema with {key} cannot be parsed")));
            }
            Err(Error::InvalidSchema(why)) => return Ok(Err(unparsable(key, &why))),
            Err(error) => return Err(Incomplete::Registry(error)),
        };
        if required.needs_parsing() {
            // The entry keeps the result.
            let _ = parse(context, &schema).await;
        }
        Ok(required.verdict(&schema).expect("the schema is parsed if the rule needs that"))
    }
}

/// Runs a pass on another thread, with a slot for the decompressed records.
async fn run_pass<T: Send + 'static>(
    context: &Context,
    batch: &SchemaBatch<'_>,
    pass: impl FnOnce(SchemaScan) -> Result<T, BatchError> + Send + 'static,
) -> Result<T, Incomplete> {
    // Small batches are bounded by the number of threads.
    let _slot = match batch.class {
        SizeClass::Small => None,
        class => Some(context.decompression.slot(class).await),
    };
    let scan = batch.scan.clone();
    context.registry.compute(Work::Decode, move || pass(scan)).await.map_err(Incomplete::Batch)
}

/// What a topic requires of one schema.
struct Requirement<'a> {
    topic: &'a str,
    rights: &'a Rights,
    field: Field,
    rule: SchemaRule,
    key: SchemaKey,
}

impl Requirement<'_> {
    fn needs_parsing(&self) -> bool {
        self.rule.decodes_payload || self.rule.strategy != SubjectNameStrategy::Topic
    }

    /// Returns `None` if the schema has to be parsed first.
    fn verdict(&self, schema: &CachedSchema) -> Option<Verdict> {
        let (topic, key) = (self.topic, self.key);
        let is_readable = || self.rights.may_read_schema(schema);
        let invalid = |reason: String| match is_readable() {
            true => Err(reason),
            false => {
                Err(format!("the topic does not accept the schema with {key}, which the client may not read"))
            }
        };
        let parsed = match self.needs_parsing().then(|| schema.parsed.get()) {
            None => None,
            Some(None) => return None,
            Some(Some(Ok(parsed))) => Some(parsed),
            Some(Some(Err(why))) => return Some(invalid(unparsable(key, why))),
        };
        let subject = match (self.rule.strategy, parsed.and_then(Schema::record_name)) {
            (SubjectNameStrategy::Topic, _) => format!("{topic}-{}", self.field.name()),
            (SubjectNameStrategy::Record, Some(name)) => name.to_owned(),
            (SubjectNameStrategy::TopicRecord, Some(name)) => format!("{topic}-{name}"),
            (_, None) => return Some(invalid(format!("the schema with {key} has no record name"))),
        };
        if !schema.resolved.live_subjects.contains(&subject) {
            let reason = format!("the schema with {key} is not a version of the subject {subject}");
            let has_record_name = self.rule.strategy != SubjectNameStrategy::Topic;
            return Some(if has_record_name { invalid(reason) } else { Err(reason) });
        }
        let decoder = |schema: &Schema| Decoder { schema: schema.clone(), is_readable: is_readable() };
        Some(Ok(parsed.filter(|_| self.rule.decodes_payload).map(decoder)))
    }
}

fn unparsable(key: SchemaKey, why: &dyn std::fmt::Display) -> String {
    format!("the schema with {key} cannot be parsed: {why}")
}
