//! What the auditors with a model share: expectations, and a producer and consumer for a topic of their own.
//!
//! Such an auditor works in *rounds*. Each round starts from a known state, and knows from Kafka's rules what
//! every response must be. A missing response or a retriable error ends the round without a verdict.
//! Each prediction also holds during faults, as far as the [`Assumptions`] of its round do.

use super::{Client, REQUEST_MS, Session, call, leader_session};
use crate::workload::code;
use bytes::Bytes;
use client::single::{self, FetchLimits, Topic};
use model::{Instant, Offset, PartitionIndex, Timestamp};
use protocol::ErrorCode;
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::audits::responses::Assumptions;
use sim_checkers::history::{COMPACTED, Call, Reply, Value};
use std::fmt::Debug;

/// Interval between attempts while a change takes effect.
const RETRY_MS: u64 = 250;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 20 };

/// The error code of a response, unless it only says that the client must try again or elsewhere. The
/// `error_causes` checker requires a cause for those errors.
pub(super) fn verdict(code: i16) -> Option<ErrorCode> {
    use ErrorCode::*;
    let code = ErrorCode::from_code(code);
    let is_transient = matches!(
        code,
        NotLeaderOrFollower
            | RequestTimedOut
            | NotEnoughReplicas
            | NotEnoughReplicasAfterAppend
            | NotCoordinator
            | CoordinatorLoadInProgress
            | CoordinatorNotAvailable
            | NotController
            | KafkaStorageError
    );
    (!is_transient).then_some(code)
}

/// One round of an auditor.
#[derive(Clone, Copy)]
pub(super) struct Round {
    began: Instant,
    assumptions: Assumptions,
}

impl Round {
    /// As [`Round::expect`] for no error. A broker whose metadata lags may not know the topic, which only
    /// ends the round.
    pub(super) fn expect_success(self, client: &Client, what: &str, code: ErrorCode) -> Option<()> {
        let is_unknown = matches!(code, ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId);
        if is_unknown { None } else { self.expect(client, what, code, ErrorCode::None) }
    }

    pub(super) fn begin(client: &Client) -> Round {
        Round::assuming(client, Assumptions::default())
    }

    pub(super) fn assuming(client: &Client, assumptions: Assumptions) -> Round {
        Round { began: client.true_now(), assumptions }
    }

    /// The same round, for a prediction that depends on a time limit.
    pub(super) fn timed(mut self) -> Round {
        self.assumptions.time_limit = true;
        self
    }

    /// The same round, for a prediction that depends on state that the group coordinator has only in memory.
    pub(super) fn without_reload(mut self) -> Round {
        self.assumptions.no_reload = true;
        self
    }

    /// The same round, for predictions that hold after its timeout.
    pub(super) fn without_timeout(mut self) -> Round {
        self.assumptions.timeout_ms = None;
        self
    }

    /// The same round, for predictions that a request of an earlier round can make wrong. `abandoned_at` is
    /// when a round last ended early.
    pub(super) fn after(mut self, abandoned_at: Option<Instant>) -> Round {
        self.assumptions.abandoned_at = abandoned_at;
        self
    }

    /// Reports a comparison with the model. Returns `None` if the result differs.
    pub(super) fn expect<T: PartialEq + Debug>(
        self,
        client: &Client,
        what: &str,
        found: T,
        expected: T,
    ) -> Option<()> {
        let difference = (found != expected).then(|| format!("{what}: {found:?} instead of {expected:?}"));
        client.observed(self.began, Observation::Compared(self.assumptions, difference));
        (found == expected).then_some(())
    }
}

/// The time that a change has to take effect.
pub(super) struct Timeout(Instant);

impl Timeout {
    pub(super) fn of_ms(client: &Client, ms: u64) -> Timeout {
        Timeout(client.after_ms(ms))
    }

    /// Sleeps and returns true if the caller should look again, because the result is not `done` yet.
    pub(super) async fn waits(&self, client: &Client, done: bool) -> bool {
        let waits = !done && client.runtime.now() < self.0;
        if waits {
            client.runtime.sleep_until(client.after_ms(RETRY_MS)).await;
        }
        waits
    }
}

/// A batch that can be sent more than once.
#[derive(Clone)]
pub(super) struct Batch {
    values: Vec<Value>,
    bytes: Bytes,
}

/// A connection to the leader of the only partition of an auditor's topic.
pub(super) struct OwnLog {
    pub(super) session: Session,
    pub(super) topic: Topic,
}

impl OwnLog {
    pub(super) async fn open(client: &mut Client) -> Option<OwnLog> {
        let name = client.name.clone();
        leader_session(client, &name, 0).await.map(|(session, topic)| OwnLog { session, topic })
    }

    /// Builds a batch whose values have at least `len` bytes each.
    pub(super) fn batch(
        &self,
        mut builder: BatchBuilder,
        values: Vec<Value>,
        len: usize,
        timestamp: i64,
    ) -> Batch {
        let is_compacted = self.topic.name.starts_with(COMPACTED);
        for value in &values {
            let mut bytes = format!("{value} ").into_bytes();
            bytes.resize(len.max(bytes.len()), b'a');
            let key = is_compacted.then(|| value.key());
            let is_tombstone = is_compacted && value.tombstone() == Some(*value);
            builder.push(
                Timestamp(timestamp),
                key.as_ref().map(String::as_bytes),
                (!is_tombstone).then_some(&bytes),
            );
        }
        Batch { values, bytes: builder.build() }
    }

    /// Produces with `acks=all` and records the operation. Returns the error code and the base offset.
    pub(super) async fn produce(
        &mut self,
        client: &Client,
        Batch { values, bytes }: Batch,
    ) -> Option<(ErrorCode, i64)> {
        let request = single::produce(&self.topic, PartitionIndex(0), -1, REQUEST_MS as i32, bytes);
        let op =
            client.invoke(Call::Produce { topic: self.topic.name.clone(), partition: 0, acks: -1, values });
        let response = call(client, &mut self.session, 0, &request).await;
        let (error, base) = client.finish_produce(op, response.as_ref(), |_| false)?;
        Some((verdict(error)?, base))
    }

    /// Sends DeleteRecords for `offset`, which means `to`, and records the operation. Returns the error code
    /// and the low watermark.
    pub(super) async fn delete(
        &mut self,
        client: &Client,
        offset: i64,
        to: i64,
        timeout_ms: u64,
    ) -> Option<(ErrorCode, i64)> {
        let op = client.invoke(Call::DeleteRecords { topic: self.topic.name.clone(), partition: 0, to });
        let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset }];
        let topics = vec![DeleteRecordsTopic { name: self.topic.name.clone(), partitions }];
        let request = DeleteRecordsRequest { topics, timeout_ms: timeout_ms as i32 };
        let response = call(client, &mut self.session, 0, &request).await;
        let result = response.as_ref().and_then(|it| it.topics.first()?.partitions.first());
        let result = result.map(|it| (it.error_code, it.low_watermark));
        match result {
            Some((0, offset)) => client.ok(op, Reply::Offset { offset }),
            _ => client.info(op, result.map_or("no response".into(), |(error, _)| code(error))),
        }
        let (error, low_watermark) = result?;
        Some((verdict(error)?, low_watermark))
    }

    /// Reads the values from an offset up to the high watermark, or returns the error code.
    pub(super) async fn read(
        &mut self,
        client: &Client,
        mut from: i64,
    ) -> Option<Result<Vec<Value>, ErrorCode>> {
        let mut values = Vec::new();
        loop {
            let request = single::fetch(&self.topic, PartitionIndex(0), Offset(from), LIMITS);
            let response = call(client, &mut self.session, 0, &request).await?;
            let data = single::fetched(&response)?;
            if data.error_code != 0 {
                return verdict(data.error_code).map(Err);
            }
            let (records, next) = client.context.batches.read_from(from, data).ok()?;
            values.extend(records.into_iter().map(|(_, value)| value));
            if next >= data.high_watermark {
                return Some(Ok(values));
            }
            from = next;
        }
    }
}
