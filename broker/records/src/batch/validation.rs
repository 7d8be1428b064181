//! Validates the records of a produced batch in one streaming pass, as Kafka's `LogValidator` does.
//!
//! | finding | result |
//! |---|---|
//! | wrong max timestamp; a LogAppendTime or delete horizon flag set by the client | the header is corrected |
//! | framing that Java reads and librdkafka does not; a codec other than the topic's | the batch is rewritten |
//! | wrong offset deltas | renumbered, but rejected in a compressed batch that keeps its codec, as in Kafka |
//! | wrong record count, malformed record, payload that Java cannot decompress | rejected |
//! | no key on a compacted topic, timestamp out of range | rejected, with the index of each such record |

use super::{
    BatchError, BatchHeader, Compression, DECOMPRESSED_BYTES_MAX, HEADER_LEN, ProduceRules,
    ProduceValidationError, Produced, Progress, Recompression, RecordProblem, RecordSummary, Rewrite,
    Scanner, TimestampType, check_envelope,
};
use crate::compression::{CompressionError, DecodeLimits, Framing};
use bytes::Bytes;
use model::Timestamp;
use std::ops::ControlFlow;

/// The reason why a batch failed validation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejection {
    /// The reason that decides the error code. An invalid timestamp outranks a missing key, as in Kafka.
    pub why: ProduceValidationError,
    /// The first records with an invalid timestamp or a missing key, in order (KIP-467).
    pub faults: Vec<ProduceValidationError>,
}

/// A batch whose records passed validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validated {
    /// The corrected header, with the CRC for the producer's payload.
    pub header: BatchHeader,
    decompressed_bytes: usize,
    framing: Framing,
    /// The first record whose offset delta is not its index.
    misnumbered: Option<u32>,
}

/// A validation in progress.
pub struct Validation<'a> {
    produced: &'a Produced,
    /// The producer's header without the flags that only a broker may set.
    header: BatchHeader,
    scanner: Scanner<'a>,
    findings: Findings,
}

/// The validation state after the records scanned so far.
struct Findings {
    /// Whether each record needs a key.
    keys: bool,
    /// The valid timestamps, besides -1.
    earliest: i64,
    latest: i64,
    /// Set if the client flagged the batch as LogAppendTime where Kafka rejects every record for that.
    flagged: Option<Timestamp>,
    max_timestamp: Timestamp,
    misnumbered: Option<u32>,
    rejection: Option<Rejection>,
    faults_max: usize,
}

impl<'a> Validation<'a> {
    /// Starts on a batch that passed [`check_envelope`]. A rejection lists at most `faults_max` records.
    pub fn new(
        produced: &'a Produced,
        rules: &ProduceRules,
        limits: DecodeLimits,
        faults_max: usize,
    ) -> Result<Validation<'a>, Rejection> {
        let sent = produced.header;
        let attributes =
            sent.attributes.with_timestamp_type(TimestampType::CreateTime).with_delete_horizon(false);
        let header = BatchHeader { attributes, ..sent };
        let is_create_time = rules.timestamp_type == TimestampType::CreateTime;
        let (earliest, latest) = match is_create_time {
            true => (
                rules.now.0.saturating_sub(rules.before_max_ms),
                rules.now.0.saturating_add(rules.after_max_ms),
            ),
            false => (i64::MIN, i64::MAX),
        };
        // Kafka takes the max timestamp of a flagged batch as the timestamp of each record.
        let claimed = sent.max_timestamp;
        let is_valid =
            is_create_time && claimed != Timestamp::NONE && (earliest..=latest).contains(&claimed.0);
        let findings = Findings {
            keys: rules.keys,
            earliest,
            latest,
            flagged: (sent.timestamp_type() == TimestampType::LogAppendTime && !is_valid).then_some(claimed),
            max_timestamp: Timestamp::NONE,
            misnumbered: None,
            rejection: None,
            faults_max,
        };
        Ok(Validation { produced, header, scanner: Scanner::new(header, &produced.batch, limits)?, findings })
    }

    /// Decompressed bytes validated so far.
    pub fn read_bytes(&self) -> usize {
        self.scanner.read_bytes()
    }

    /// The decompressed size of the largest record so far, without its length field.
    pub fn longest_record(&self) -> usize {
        self.scanner.longest_record
    }

    /// Validates about `bytes` more decompressed bytes. Returns `None` until the batch is finished.
    pub fn step(&mut self, bytes: usize) -> Result<Option<Validated>, Rejection> {
        let findings = &mut self.findings;
        let progress = self.scanner.scan(bytes, |record| {
            findings.add(record);
            ControlFlow::Continue(())
        })?;
        if progress != Progress::Finished {
            return Ok(None);
        }
        let framing = self.scanner.framing();
        if framing == Framing::NotJava {
            return Err(
                BatchError::Compression(CompressionError::Malformed(self.header.compression())).into()
            );
        }
        if let Some(rejection) = findings.rejection.take() {
            return Err(rejection);
        }
        let mut header = BatchHeader { max_timestamp: findings.max_timestamp, ..self.header };
        if header != self.produced.header {
            header.crc = header.computed_crc(&self.produced.batch[HEADER_LEN..]);
        }
        let decompressed_bytes = self.scanner.read_bytes();
        Ok(Some(Validated { header, decompressed_bytes, framing, misnumbered: findings.misnumbered }))
    }
}

impl Findings {
    #[inline(always)]
    fn add(&mut self, record: RecordSummary) {
        let RecordSummary { index, offset_delta, timestamp, has_key } = record;
        self.max_timestamp = self.max_timestamp.max(timestamp);
        if offset_delta != index as i32 {
            self.misnumbered.get_or_insert(index);
        }
        let is_in_range =
            (self.earliest..=self.latest).contains(&timestamp.0) || timestamp == Timestamp::NONE;
        if self.keys && !has_key {
            self.fault(ProduceValidationError::NoKey { index });
        } else if !is_in_range || self.flagged.is_some() {
            let timestamp = self.flagged.unwrap_or(timestamp).0;
            self.fault(ProduceValidationError::Timestamp { timestamp, index: Some(index) });
        }
    }

    #[cold]
    fn fault(&mut self, fault: ProduceValidationError) {
        let is_timestamp = matches!(fault, ProduceValidationError::Timestamp { .. });
        let why = if is_timestamp && self.flagged.is_some() {
            ProduceValidationError::LogAppendTime
        } else {
            fault
        };
        let rejection = self.rejection.get_or_insert(Rejection { why, faults: Vec::new() });
        if is_timestamp && matches!(rejection.why, ProduceValidationError::NoKey { .. }) {
            rejection.why = why;
        }
        if rejection.faults.len() < self.faults_max {
            rejection.faults.push(fault);
        }
    }
}

impl Validated {
    /// The rewrite that the batch needs for a topic that stores the codec `to`, or `None` if the producer's
    /// payload can be stored. `level` is the topic's level for that codec.
    pub fn rewrite(&self, to: Compression, level: Option<i32>) -> Result<Option<Rewrite>, Rejection> {
        let keeps_codec = to == self.header.compression();
        match self.misnumbered {
            Some(index) if keeps_codec && to != Compression::None => {
                Err(BatchError::Record { index, problem: RecordProblem::Offset }.into())
            }
            None if keeps_codec && self.framing <= Framing::Padded => Ok(None),
            misnumbered => Ok(Some(Rewrite {
                to,
                level,
                renumber: misnumbered.is_some(),
                decompressed_bytes: self.decompressed_bytes,
            })),
        }
    }
}

impl From<ProduceValidationError> for Rejection {
    fn from(why: ProduceValidationError) -> Rejection {
        Rejection { why, faults: Vec::new() }
    }
}

impl From<BatchError> for Rejection {
    fn from(error: BatchError) -> Rejection {
        ProduceValidationError::Corrupt(error).into()
    }
}

/// Validates one partition's data in a single call, and repairs it if needed. The batch keeps its codec.
///
/// This may decompress [`DECOMPRESSED_BYTES_MAX`] bytes without a pause. An async task should step through a
/// [`Validation`] for a compressed batch.
pub fn validate(bytes: &Bytes, rules: &ProduceRules, faults_max: usize) -> Result<Produced, Rejection> {
    let produced = check_envelope(bytes, rules)?;
    let limits = DecodeLimits::up_to(DECOMPRESSED_BYTES_MAX);
    let validated = Validation::new(&produced, rules, limits, faults_max)?.step(usize::MAX)?;
    let validated = validated.expect("a step without a limit finishes the batch");
    let Some(rewrite) = validated.rewrite(validated.header.compression(), None)? else {
        return Ok(Produced { header: validated.header, batch: produced.batch });
    };
    let mut recompression = Recompression::with(validated.header, &produced.batch, rewrite, limits)?;
    recompression.step(usize::MAX)?;
    Ok(recompression.finish_within(rules.batch_bytes_max)?)
}

/// As [`validate`], without the list of invalid records.
pub fn check_produced(bytes: &Bytes, rules: &ProduceRules) -> Result<Produced, ProduceValidationError> {
    validate(bytes, rules, 0).map_err(|rejection| rejection.why)
}

#[cfg(test)]
#[path = "validation_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "validation_test.rs"]
mod tests;
