//! Validates and recompresses batches in the connection's task, so that decompression never delays a shard.
//!
//! `records::batch::Validation` has the rules. An uncompressed batch that stays uncompressed is left to the
//! shard, unless its topic has schema validation. A rejection also travels to the shard, which first checks
//! that it is the leader, as Kafka does.

use super::registry_topic;
use super::schema_scan::{SchemaFault, SchemaScan};
use super::schemas::{SchemaBatch, SchemaCheck};
use super::unapplied::Unapplied;
use crate::context::Context;
use crate::security::Access;
use crate::support::decompression::SizeClass;
use crate::support::request_memory::Reservation;
use bytes::Bytes;
use controller::{ClusterImage, Topic};
use kraft::tiered_topics;
use model::config::{BrokerSettings, CompressionType, SchemaValidation};
use model::{Offset, Timestamp, TopicId};
use protocol::ErrorCode;
use records::batch::{
    BatchError, BatchHeader, Compression, ProduceRules, ProduceValidationError, Produced, Recompression,
    Rejection, Rewrite, Validated, Validation, check_envelope,
};
use records::compression::CompressionError;
use runtime::{YIELD_BYTES, yield_now};
use shard::messages::{AppendRejection, ProducePart};
use shard::{error_codes, produce_rules};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::SemaphorePermit;

/// Once a request has made the broker process this much, its remaining compressed batches are rejected.
const REQUEST_BYTES_MAX: usize = 2 << 30;

/// A request that has processed this much moves to the memory pool for slow requests.
const SLOW_FROM_BYTES: usize = 4 << 20;
/// If that pool is full, the request's batches beyond this much get a retriable error.
const FAST_BYTES_MAX: usize = 32 << 20;

/// The assumed ratio of compression. Other tasks run before a batch that would take long to decompress.
const USUAL_RATIO: usize = 4;

/// Bytes to recompress between two yields: about a millisecond of gzip.
const REWRITE_YIELD_BYTES: usize = 32 * 1024;

/// Topics whose rules one connection caches.
const CACHED_TOPICS_MAX: usize = 64;

/// The rules of the topics that a connection produces to. Resolving them costs as much as a small request.
#[derive(Default)]
pub(super) struct RulesCache {
    /// The end offset of the image that they come from.
    image: Offset,
    rules: BTreeMap<TopicId, TopicRules>,
}

#[derive(Clone, Copy)]
struct TopicRules {
    batch: ProduceRules,
    /// `max.decompressed.message.bytes`. As in Kafka, it applies only to compressed batches.
    record_bytes_max: usize,
}

/// What a request holds until a batch is appended: the slot that pays for the memory of a rewritten batch,
/// and the schema registry's write turn.
pub(super) type Held<'a> = [Option<SemaphorePermit<'a>>; 2];

/// What the records of a batch are compared with.
#[derive(Clone, Copy)]
enum Contents<'a> {
    Unchecked,
    /// The schemas of this topic.
    Schemas(&'a str, SchemaValidation),
    /// The state of the registry, whose topic gets the batch.
    Registry,
}

/// Why a scan of a batch's records failed.
enum ScanError {
    Invalid(Rejection),
    RecordTooLarge,
}

impl From<ScanError> for AppendRejection {
    fn from(error: ScanError) -> AppendRejection {
        match error {
            ScanError::Invalid(rejection) => error_codes::rejected(rejection),
            ScanError::RecordTooLarge => AppendRejection {
                message: Some(
                    "a record exceeds the configured maximum record size (max.decompressed.message.bytes)",
                ),
                ..ErrorCode::InvalidRecord.into()
            },
        }
    }
}

/// Validates the batches of one request.
pub(super) struct Validator<'a> {
    context: &'a Arc<Context>,
    image: &'a ClusterImage,
    access: &'a Access,
    cache: &'a mut RulesCache,
    memory: &'a mut Reservation,
    /// Compressed and decompressed bytes processed for this request, in total and at the last yield.
    processed: usize,
    yielded_at: usize,
    /// Bytes of rewritten batches that the request may still keep without a slot: at first, its own size.
    allowance: usize,
    schemas: SchemaCheck,
}

impl<'a> Validator<'a> {
    pub(super) fn new(
        context: &'a Arc<Context>,
        image: &'a ClusterImage,
        access: &'a Access,
        cache: &'a mut RulesCache,
        memory: &'a mut Reservation,
        request_bytes: usize,
    ) -> Validator<'a> {
        let (allowance, schemas) = (request_bytes, SchemaCheck::default());
        Validator { context, image, access, cache, memory, processed: 0, yielded_at: 0, allowance, schemas }
    }

    /// The records of the last batch that schema validation has rejected.
    pub(super) fn take_schema_faults(&mut self) -> Vec<SchemaFault> {
        std::mem::take(&mut self.schemas.faults)
    }

    /// Sets `part.validated`, and replaces `part.batch` if it has to be rewritten.
    ///
    /// If the result holds anything, the caller must have the batch appended and drop the result before it
    /// validates another part.
    pub(super) async fn validate(
        &mut self,
        topic: &Topic,
        part: &mut ProducePart,
        earlier: &mut Unapplied,
    ) -> Held<'a> {
        // The shard rejects a malformed header.
        let Ok(sent) = BatchHeader::parse(&part.batch).map(|header| header.compression()) else {
            return Held::default();
        };
        let (settings, overrides) = (self.context.request_settings(), self.image.overrides_of(topic));
        let requested = settings.compression(overrides);
        let to = codec(requested).unwrap_or(sent);
        let contents = if &*topic.name == model::SCHEMAS_TOPIC
            && self.context.registry.is_enabled
            && part.partition.index.0 == 0
        {
            Contents::Registry
        } else {
            SchemaValidation::of(overrides)
                .map_or(Contents::Unchecked, |it| Contents::Schemas(&topic.name, it))
        };
        if sent == Compression::None && to == Compression::None && matches!(contents, Contents::Unchecked) {
            return Held::default();
        }
        // This thread may have to run the shards that those requests have woken.
        earlier.wait().await;
        let level = settings.compression_level(overrides, requested);
        let mut rules = self.rules(topic);
        (rules.batch.now, rules.batch.zstd) = (self.context.wall(), part.zstd);
        // Boxed, to keep the future of an uncompressed request small.
        let checked = Box::pin(self.check(part, &rules, to, level, contents)).await;
        let (header, held) = match checked {
            Ok((header, held)) => (Ok(header), held),
            Err(rejected) => (Err(rejected), Held::default()),
        };
        part.validated = Some(header);
        held
    }

    /// The error for data that is not exactly one batch in a format that the request's version allows. Kafka
    /// reports this error in preference to an invalid `acks`.
    pub(super) fn framing_error(
        &mut self,
        topic: &Topic,
        batch: &Bytes,
        zstd: bool,
    ) -> Option<AppendRejection> {
        use ProduceValidationError::{Corrupt, Magic, MoreThanOneBatch, NoBatch, ZstdTooEarly};
        let why = check_envelope(batch, &ProduceRules { zstd, ..self.rules(topic).batch }).err()?;
        matches!(
            why,
            NoBatch
                | MoreThanOneBatch
                | Magic(_)
                | ZstdTooEarly
                | Corrupt(BatchError::Truncated { .. } | BatchError::TrailingBytes { .. })
        )
        .then(|| error_codes::produce(why))
    }

    fn rules(&mut self, topic: &Topic) -> TopicRules {
        let cache = &mut *self.cache;
        if cache.image != self.image.end() || cache.rules.len() > CACHED_TOPICS_MAX {
            *cache = RulesCache { image: self.image.end(), rules: BTreeMap::new() };
        }
        *cache.rules.entry(topic.id).or_insert_with(|| {
            let BrokerSettings { node_id, given, .. } = &self.context.settings;
            let layers = self.image.layers(&topic.name, *node_id, given);
            let config = tiered_topics::log_config(self.image, &topic.name, &self.context.settings);
            TopicRules {
                batch: produce_rules(&config, true, Timestamp::NONE),
                record_bytes_max: layers.decompressed_record_bytes_max(),
            }
        })
    }

    async fn check(
        &mut self,
        part: &mut ProducePart,
        rules: &TopicRules,
        to: Compression,
        level: Option<i32>,
        contents: Contents<'_>,
    ) -> Result<(BatchHeader, Held<'a>), AppendRejection> {
        if self.processed >= REQUEST_BYTES_MAX {
            let too_large = CompressionError::TooLarge { cap_bytes: REQUEST_BYTES_MAX };
            return Err(error_codes::rejected(BatchError::Compression(too_large).into()));
        }
        if self.processed >= SLOW_FROM_BYTES && !self.move_to_slow() && self.processed >= FAST_BYTES_MAX {
            return Err(ErrorCode::RequestTimedOut.into());
        }
        if self.processed - self.yielded_at + USUAL_RATIO * part.batch.len() > YIELD_BYTES {
            self.yielded_at = self.processed;
            yield_now().await;
        }
        // A payload takes time even if it decompresses to nothing.
        self.processed += part.batch.len();
        let produced = check_envelope(&part.batch, &rules.batch).map_err(error_codes::produce)?;
        let (validated, class) = self.scan(&produced, rules, part.faults_max).await?;
        let mut turn = None;
        if let Contents::Registry = contents {
            self.move_to_slow();
            let (batch, faults) = (produced.batch.clone(), &mut self.schemas.faults);
            turn = Some(registry_topic::check(self.context, batch, class, part.faults_max, faults).await?);
        } else if let Contents::Schemas(topic, validation) = contents {
            let scan = SchemaScan { batch: produced.batch.clone(), cap_bytes: class.bytes_max(), validation };
            let rights = self.access.clone().into();
            let batch = SchemaBatch { topic, rights, scan, class, faults_max: part.faults_max };
            self.schemas.check(self.context, self.memory, batch).await?;
        }
        let Some(rewrite) = validated.rewrite(to, level).map_err(error_codes::rejected)? else {
            part.batch = produced.batch;
            return Ok((validated.header, [None, turn]));
        };
        // A small batch is rewritten even if the pool is full: ordinary load gets back-pressure, not errors.
        self.move_to_slow();
        let slot = self.context.decompression.slot(class).await;
        let source = Produced { header: validated.header, batch: produced.batch };
        let rewritten = recompress(&source, rewrite, class, rules.batch.batch_bytes_max).await;
        let Produced { header, batch } = rewritten.map_err(error_codes::rejected)?;
        let allowance = self.allowance.checked_sub(batch.len());
        self.allowance = allowance.unwrap_or(self.allowance);
        (part.keeps_alive, part.batch) = (batch.len(), batch);
        Ok((header, [allowance.is_none().then_some(slot), turn]))
    }

    fn move_to_slow(&mut self) -> bool {
        self.context.request_memory.move_to_slow(self.memory)
    }

    /// Validates the records in the smallest size class that is large enough for them.
    async fn scan(
        &mut self,
        produced: &Produced,
        rules: &TopicRules,
        faults_max: usize,
    ) -> Result<(Validated, SizeClass), AppendRejection> {
        for class in SizeClass::ALL {
            if class != SizeClass::Small && !self.move_to_slow() {
                return Err(ErrorCode::RequestTimedOut.into());
            }
            match self.scan_in(class, produced, rules, faults_max).await {
                Err(ScanError::Invalid(rejection))
                    if class != SizeClass::Large && is_too_large(&rejection) => {}
                result => return Ok((result?, class)),
            }
        }
        unreachable!("the largest class gives a result")
    }

    async fn scan_in(
        &mut self,
        class: SizeClass,
        produced: &Produced,
        rules: &TopicRules,
        faults_max: usize,
    ) -> Result<Validated, ScanError> {
        let (_slot, step_bytes) = match class {
            SizeClass::Small => (None, usize::MAX),
            _ => (Some(self.context.decompression.slot(class).await), YIELD_BYTES),
        };
        let mut validation = Validation::new(produced, &rules.batch, class.limits(), faults_max)
            .map_err(ScanError::Invalid)?;
        let is_compressed = produced.header.compression() != Compression::None;
        let result = loop {
            match validation.step(step_bytes).transpose() {
                _ if is_compressed && validation.longest_record() > rules.record_bytes_max => {
                    break Err(ScanError::RecordTooLarge);
                }
                Some(result) => break result.map_err(ScanError::Invalid),
                None => yield_now().await,
            }
        };
        // A failed decoder may have decompressed more than the validation has read.
        self.processed +=
            if result.is_ok() { validation.read_bytes() } else { validation.read_bytes().max(YIELD_BYTES) };
        result
    }
}

async fn recompress(
    source: &Produced,
    rewrite: Rewrite,
    class: SizeClass,
    max: usize,
) -> Result<Produced, Rejection> {
    let mut recompression = Recompression::with(source.header, &source.batch, rewrite, class.limits())?;
    while !recompression.step(REWRITE_YIELD_BYTES)? {
        if recompression.batch_len() > max {
            return Err(ProduceValidationError::TooLarge { bytes: recompression.batch_len(), max }.into());
        }
        yield_now().await;
    }
    Ok(recompression.finish_within(max)?)
}

fn is_too_large(rejection: &Rejection) -> bool {
    matches!(
        rejection.why,
        ProduceValidationError::Corrupt(BatchError::Compression(CompressionError::TooLarge { .. }))
    )
}

/// The codec that `compression.type` demands, or `None` for `producer`.
fn codec(requested: CompressionType) -> Option<Compression> {
    match requested {
        CompressionType::Producer => None,
        CompressionType::Uncompressed => Some(Compression::None),
        CompressionType::Gzip => Some(Compression::Gzip),
        CompressionType::Snappy => Some(Compression::Snappy),
        CompressionType::Lz4 => Some(Compression::Lz4),
        CompressionType::Zstd => Some(Compression::Zstd),
    }
}
