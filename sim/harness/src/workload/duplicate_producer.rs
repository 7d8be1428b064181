//! Idempotent producers that resend old batches, often after many later ones have been written.
//!
//! Kafka's own client does this when it moves to a new leader while responses from the old one are
//! outstanding. Each attempt is an independent operation, and unacknowledged batches are resent in order. A
//! broker that has accepted a later batch must have the earlier ones, so if it rejects one of the producer's
//! last five with a sequence or producer error, that is recorded as a definite error. An older one is out of
//! order, as in Kafka, and must not be appended again. These producers use only durable topics.

use super::{Client, Session, code};
use bytes::Bytes;
use client::CallError;
use client::several::{self, TopicPartition};
use model::{PartitionIndex, ProducerId, Timestamp};
use protocol::ErrorCode;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::{ProduceRequest, ProduceResponse};
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::history::{Call, Reply, Step, Value};
use sim_runtime::runtime::SimTask;
use sim_scenario::scenario::{ClientKind, TopicSpec};
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The number of a producer's last batches that a broker recognizes as duplicates.
const RECOGNIZED: u64 = 5;
/// Range of the number of later batches sent before a duplicate.
const LATER_MIN: u64 = 1;
const LATER_MAX: u64 = 20;
/// Chance that a duplicate uses a new connection, possibly to a different leader, in parts per million.
const FRESH_PPM: u32 = 200_000;
/// `acks=all`: every ISR member has each acknowledged batch.
const ACKS: i16 = -1;

/// A duplicate producer's settings.
struct RepeaterSettings {
    number: u32,
    unanswered: usize,
    late_ppm: u32,
    batch_records: u64,
    value_bytes: u64,
    timeout_ms: u64,
    first_sequence: u64,
    epoch: i16,
}

struct DuplicateProducer {
    client: Client,
    settings: RepeaterSettings,
    topic: String,
    partition: i32,
    id: ProducerId,
    /// Recent batches, oldest first: the candidates for duplication, and all that are not acknowledged.
    sent: VecDeque<Sent>,
    /// The number of the first batch in `sent`.
    first: u64,
    /// The number of batches so far, for the tasks that await responses.
    made: Arc<AtomicU64>,
    /// Per broker: the number of leading batches that its log is known to have.
    has: BTreeMap<SocketAddr, u64>,
    /// The counter in the next record's value, and the distance of its sequence number from the first.
    next: u64,
    /// The session for duplicates.
    late: Option<Session>,
    /// Pending responses to duplicates, with the batch number and the broker.
    pending_duplicates: Vec<(u64, SocketAddr, SimTask<bool>)>,
}

struct Sent {
    values: Vec<Value>,
    batch: Bytes,
    acked: bool,
}

pub(super) async fn run(mut client: Client, kind: &ClientKind) {
    let ClientKind::DuplicateProducer {
        number,
        unanswered,
        late_percent,
        batch_records,
        value_bytes,
        timeout_ms,
        first_sequence,
        epoch,
    } = kind
    else {
        unreachable!("the client kind is not Repeater");
    };
    let settings = RepeaterSettings {
        number: *number,
        unanswered: u64::from(*unanswered).clamp(1, RECOGNIZED) as usize,
        late_ppm: late_percent * 10_000,
        batch_records: u64::from((*batch_records).max(1)),
        value_bytes: u64::from((*value_bytes).max(1)),
        timeout_ms: *timeout_ms,
        first_sequence: u64::from(*first_sequence),
        epoch: *epoch as i16,
    };
    let topics = super::durable(&client);
    let Some(TopicSpec { name: topic, partitions, .. }) = client.stream.pick(&topics).cloned() else {
        return;
    };
    let partition = client.stream.below(partitions.max(1) as u64) as i32;
    let Some(id) = init_producer_id(&mut client).await else { return };
    let (sent, has, pending_duplicates) = (VecDeque::new(), BTreeMap::new(), Vec::new());
    let mut repeater = DuplicateProducer {
        client,
        settings,
        topic,
        partition,
        id,
        sent,
        first: 0,
        made: Arc::default(),
        has,
        next: 0,
        late: None,
        pending_duplicates,
    };
    while let Some(session) = repeater.session().await {
        repeater.one_session(session).await;
    }
    for (_, _, reply) in repeater.pending_duplicates {
        // A task is aborted only when this machine is going down.
        let _ = reply.await;
    }
}

/// Obtains a producer ID.
async fn init_producer_id(client: &mut Client) -> Option<ProducerId> {
    let request = InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: i32::MAX,
        ..InitProducerIdRequest::default()
    };
    while let Some(mut session) = Session::open(client).await {
        let (version, deadline) = (session.version::<InitProducerIdRequest>(), client.after_ms(3_000));
        match session.connection.call(version, &request, deadline).await {
            Ok(result) if result.error_code == 0 => {
                client.observed(client.true_now(), Observation::ProducerId(result.producer_id));
                return Some(ProducerId(result.producer_id));
            }
            _ => client.rest_ms(100).await,
        }
    }
    None
}

impl DuplicateProducer {
    /// Opens a session, with the partition's leader if possible.
    async fn session(&mut self) -> Option<Session> {
        let session = Session::open(&mut self.client).await?;
        session.with_leader(&mut self.client, &self.topic, self.partition).await
    }

    /// Resends unacknowledged batches, then sends new ones until a request fails or the deadline passes.
    async fn one_session(&mut self, mut session: Session) {
        self.collect_duplicate_replies().await;
        let mut replies: VecDeque<(u64, SimTask<bool>)> = VecDeque::new();
        let mut again: VecDeque<u64> = (self.first..)
            .zip(&self.sent)
            .filter(|(_, sent)| !sent.acked)
            .map(|(number, _)| number)
            .collect();
        let leader = session.addr();
        let mut good = true;
        while good {
            if again.is_empty() {
                self.client.next_operation().await;
            }
            if self.client.over() {
                break;
            }
            while replies.front().is_some_and(|(_, reply)| reply.is_finished())
                || replies.len() >= self.in_flight_max()
            {
                let (number, reply) = replies.pop_front().expect("the queue is not empty");
                good = good && reply.await == Ok(true);
                if good {
                    self.mark_acked(number, leader);
                }
            }
            if !good {
                break;
            }
            let number = match again.pop_front() {
                Some(number) => number,
                None if self.client.stream.chance(self.settings.late_ppm) => {
                    self.repeat().await;
                    continue;
                }
                None => self.make(),
            };
            match self.send(&mut session, number).await {
                Some(reply) => replies.push_back((number, reply)),
                None => good = false,
            }
        }
        if !good {
            // The outcome of the requests in flight is then unknown.
            drop(session);
        }
        for (number, reply) in replies {
            if reply.await == Ok(true) {
                self.mark_acked(number, leader);
            }
        }
        if !good {
            self.client.rest_ms(50).await;
        }
    }

    /// The maximum number of batches in flight. A leader accepts any batch of an unknown producer as its
    /// first, so that one is sent alone.
    fn in_flight_max(&self) -> usize {
        if self.has.is_empty() { 1 } else { self.settings.unanswered }
    }

    /// Resends an earlier batch on a separate connection.
    async fn repeat(&mut self) {
        self.collect_duplicate_replies().await;
        let end = self.first + self.sent.len() as u64;
        let later = self.client.stream.between(LATER_MIN, LATER_MAX);
        let fresh = self.client.stream.chance(FRESH_PPM);
        let Some(number) = end.checked_sub(1 + later).filter(|number| *number >= self.first) else { return };
        let mut session = match self.late.take().filter(|_| !fresh) {
            Some(session) => session,
            None => match self.session().await {
                Some(session) => session,
                None => return,
            },
        };
        if let Some(reply) = self.send(&mut session, number).await {
            self.pending_duplicates.push((number, session.addr(), reply));
            self.late = Some(session);
        }
    }

    /// Processes the completed responses to duplicates, so that acknowledged batches are not retried.
    async fn collect_duplicate_replies(&mut self) {
        let pending_duplicates = std::mem::take(&mut self.pending_duplicates);
        let (finished, pending_duplicates) =
            pending_duplicates.into_iter().partition::<Vec<_>, _>(|(_, _, reply)| reply.is_finished());
        self.pending_duplicates = pending_duplicates;
        for (number, by, reply) in finished {
            if reply.await == Ok(true) {
                self.mark_acked(number, by);
            }
        }
    }

    /// Builds a new batch and returns its number.
    fn make(&mut self) -> u64 {
        let count = self.client.stream.between(1, self.settings.batch_records);
        let values: Vec<Value> = (self.next..self.next + count)
            .map(|counter| Value { client: self.settings.number, counter })
            .collect();
        let sequence = (self.settings.first_sequence + self.next) as i32 & i32::MAX;
        let mut builder = BatchBuilder::produced().producer(self.id, self.settings.epoch, sequence);
        let now = Timestamp(self.client.runtime.wall_ms());
        for value in &values {
            let length = self.client.stream.between(1, self.settings.value_bytes) as usize;
            let bytes = super::padded(*value, length, b'r');
            builder.push(now, None, Some(&bytes));
        }
        self.next += count;
        self.sent.push_back(Sent { values, batch: builder.build(), acked: false });
        self.made.fetch_add(1, Ordering::Relaxed)
    }

    /// Records that a broker has written a batch, and therefore all earlier ones.
    fn mark_acked(&mut self, number: u64, by: SocketAddr) {
        let has = self.has.entry(by).or_default();
        *has = (*has).max(number + 1);
        let written = (number + 1).saturating_sub(self.first) as usize;
        self.sent.iter_mut().take(written).for_each(|sent| sent.acked = true);
        while self.sent.len() as u64 > LATER_MAX + 1 && self.sent.front().is_some_and(|sent| sent.acked) {
            self.sent.pop_front();
            self.first += 1;
        }
    }

    /// Sends one attempt. The returned task yields whether the batch was written.
    async fn send(&self, session: &mut Session, number: u64) -> Option<SimTask<bool>> {
        let sent = &self.sent[(number - self.first) as usize];
        let tp = TopicPartition {
            topic: session.topic(&self.topic)?.clone(),
            partition: PartitionIndex(self.partition),
        };
        let has = self.has.get(&session.addr()).is_some_and(|has| number < *has);
        let (topic, partition, values) = (self.topic.clone(), self.partition, sent.values.clone());
        let op = self.client.invoke(Call::Produce { topic, partition, acks: ACKS, values });
        let batches = [(tp.clone(), sent.batch.clone())];
        let request = several::produce(&batches, ACKS, self.settings.timeout_ms as i32);
        let version = session.version::<ProduceRequest>();
        let pending = match session.connection.send(version, &request).await {
            Ok(pending) => pending,
            Err(e) => {
                self.client.info(op, e.to_string());
                return None;
            }
        };
        let deadline = self.client.after_ms(self.settings.timeout_ms + 500);
        let (recorder, name) = (self.client.context.recorder.clone(), self.client.name.clone());
        let made = self.made.clone();
        Some(self.client.runtime.spawn("repeater-answer", async move {
            let response = pending.response(deadline).await;
            let step = outcome(&response, &tp, has && made.load(Ordering::Relaxed) - number <= RECOGNIZED);
            let written = matches!(step, Step::Ok { .. });
            recorder.finish(&name, op, step);
            written
        }))
    }
}

/// The outcome of an attempt. `has` is whether the broker must recognize the batch.
fn outcome(reply: &Result<ProduceResponse, CallError>, tp: &TopicPartition, has: bool) -> Step {
    let result = match reply {
        Err(e) => return Step::Info { error: e.to_string() },
        Ok(response) => several::produced(response, tp),
    };
    let Some(result) = result else { return Step::Info { error: "nothing about it".into() } };
    let error = || code(result.error_code);
    match ErrorCode::from_code(result.error_code) {
        ErrorCode::None => Step::Ok { reply: Reply::Produced { base: result.base_offset } },
        // Stock clients take it for success, so the log must have the batch.
        ErrorCode::DuplicateSequenceNumber => Step::Ok { reply: Reply::Produced { base: -1 } },
        ErrorCode::OutOfOrderSequenceNumber
        | ErrorCode::UnknownProducerId
        | ErrorCode::InvalidProducerEpoch
        | ErrorCode::ProducerFenced
            if has =>
        {
            Step::Fail { error: error() }
        }
        _ => Step::Info { error: error() },
    }
}
