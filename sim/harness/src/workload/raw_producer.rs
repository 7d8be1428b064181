//! Producers on raw Produce requests, with varied batch sizes, codecs, acks and pipelining. Some batches are
//! deliberately invalid.

use super::{Client, Session, code, odd_batches};
use bytes::Bytes;
use client::several::{self, TopicPartition};
use client::{CallError, Pending};
use model::time::{Duration, Instant};
use model::{PartitionIndex, Timestamp};
use protocol::ErrorCode;
use protocol::messages::produce::{ProduceRequest, ProduceResponse};
use records::batch::{BatchBuilder, Compression, HEADER_LEN};
use runtime::Runtime;
use sim_checkers::history::{Call, Reply, Step, Value, definite};
use sim_runtime::runtime::SimTask;
use sim_scenario::scenario::{ClientKind, Codec};
use std::collections::VecDeque;

/// A producer's settings.
struct ProducerSettings<'a> {
    number: u32,
    acks: i16,
    in_flight: usize,
    partitions: u64,
    batch_records: u64,
    value_bytes: u64,
    codecs: &'a [Codec],
    broken_ppm: u32,
    timeout_ms: u64,
}

/// The defect of a batch that the broker must reject.
#[derive(Clone, Copy)]
enum Defect {
    /// A flipped bit in the records.
    Checksum,
    /// An invalid format version.
    Magic,
    /// A partition that the topic does not have.
    Partition,
    /// A record count that does not match the records.
    Count,
    /// No batch at all.
    Nothing,
}

pub(super) async fn run(mut client: Client, kind: &ClientKind) {
    let ClientKind::Producer {
        number,
        acks,
        in_flight,
        partitions,
        batch_records,
        value_bytes,
        codecs,
        broken_ppm,
        timeout_ms,
    } = kind
    else {
        unreachable!("the client kind is not Producer");
    };
    let settings = ProducerSettings {
        number: *number,
        acks: *acks,
        in_flight: (*in_flight).max(1) as usize,
        partitions: u64::from((*partitions).max(1)),
        batch_records: u64::from((*batch_records).max(1)),
        value_bytes: u64::from((*value_bytes).max(1)),
        codecs,
        broken_ppm: *broken_ppm,
        timeout_ms: *timeout_ms,
    };
    let mut counter = 0;
    while let Some(session) = Session::open(&mut client).await {
        one_session(&mut client, session, &settings, &mut counter).await;
    }
}

/// Sends until the connection fails or the deadline passes, then waits for the requests in flight.
async fn one_session(
    client: &mut Client,
    mut session: Session,
    settings: &ProducerSettings<'_>,
    counter: &mut u64,
) {
    let mut in_flight: VecDeque<SimTask<bool>> = VecDeque::new();
    loop {
        client.next_operation().await;
        if client.over() {
            break;
        }
        while in_flight.front().is_some_and(SimTask::is_finished) || in_flight.len() >= settings.in_flight {
            let oldest = in_flight.pop_front().expect("the queue is not empty");
            if oldest.await != Ok(true) {
                // Dropping the session fails the other requests, whose outcome is then unknown.
                drop(session);
                return drain(in_flight).await;
            }
        }
        match send(client, &mut session, settings, counter).await {
            Ok(Some(reply)) => in_flight.push_back(reply),
            Ok(None) => {}
            Err(()) => break,
        }
    }
    drain(in_flight).await;
}

async fn drain(in_flight: VecDeque<SimTask<bool>>) {
    for reply in in_flight {
        // A task is aborted only when this machine is going down.
        let _ = reply.await;
    }
}

/// A batch in flight, recorded as its own operation.
struct Sent {
    op: u64,
    tp: TopicPartition,
    broken: bool,
}

/// Sends one request. The returned task yields whether the connection is still usable.
async fn send(
    client: &mut Client,
    session: &mut Session,
    settings: &ProducerSettings<'_>,
    counter: &mut u64,
) -> Result<Option<SimTask<bool>>, ()> {
    let mut batches: Vec<(TopicPartition, Bytes)> = Vec::new();
    let mut sent = Vec::new();
    for _ in 0..client.stream.between(1, settings.partitions) {
        let Some((name, partition)) = client.any_partition_led(session) else { break };
        // Topics that exist from the start are never deleted.
        let Some(topic) = session.topic(&name).cloned() else { return Err(()) };
        let mut tp = TopicPartition { topic, partition: PartitionIndex(partition) };
        if batches.iter().any(|(other, _)| *other == tp) {
            continue;
        }
        let count = client.stream.between(1, settings.batch_records);
        let values: Vec<Value> =
            (0..count).map(|n| Value { client: settings.number, counter: *counter + n }).collect();
        *counter += count;
        let mut batch = batch(client, settings, &values);
        let broken = client.stream.chance(settings.broken_ppm);
        if broken {
            (batch, tp) = make_invalid(client, batch, tp);
        } else if settings.broken_ppm > 0 {
            batch = odd_batches::repairable(batch);
        }
        let (topic, partition) = (tp.topic.name.clone(), tp.partition.0);
        let op = client.invoke(Call::Produce { topic, partition, acks: settings.acks, values });
        sent.push(Sent { op, tp: tp.clone(), broken });
        batches.push((tp, batch));
    }
    if batches.is_empty() {
        // The connected broker leads no partition, or there are no topics.
        client.rest_ms(20).await;
        return if client.brokers() == 1 { Ok(None) } else { Err(()) };
    }
    let version = session.version::<ProduceRequest>();
    let request = several::produce(&batches, settings.acks, settings.timeout_ms as i32);
    if settings.acks == 0 {
        let result = session.connection.send_unanswered(version, &request).await;
        for Sent { op, broken, .. } in sent {
            match &result {
                // There is no response, but the broker must not store an invalid batch.
                Ok(()) if broken => client.fail(op, "sent broken"),
                Ok(()) => client.ok(op, Reply::Produced { base: -1 }),
                Err(e) => client.info(op, e.to_string()),
            }
        }
        return result.map(|()| None).map_err(|_| ());
    }
    match session.connection.send(version, &request).await {
        Ok(pending) => {
            let deadline = client.after_ms(settings.timeout_ms + 500);
            Ok(Some(wait(client, sent, pending, deadline)))
        }
        Err(e) => {
            sent.iter().for_each(|sent| client.info(sent.op, e.to_string()));
            Err(())
        }
    }
}

/// Spawns a task that waits for the response and records it.
fn wait(
    client: &Client,
    sent: Vec<Sent>,
    pending: Pending<ProduceRequest>,
    deadline: Instant,
) -> SimTask<bool> {
    let (recorder, name) = (client.context.recorder.clone(), client.name.clone());
    client.runtime.spawn("producer-answer", async move {
        let reply = pending.response(deadline).await;
        let mut usable = !matches!(&reply, Err(CallError::Closed(_) | CallError::TimedOut));
        for Sent { op, tp, .. } in sent {
            // After a leader change, end the session. The next one refreshes the metadata.
            let result = reply.as_ref().ok().and_then(|reply| several::produced(reply, &tp));
            usable &= result.is_none_or(|result| result.error_code != ErrorCode::NotLeaderOrFollower as i16);
            recorder.finish(&name, op, outcome(&reply, &tp));
        }
        usable
    })
}

/// The outcome of one batch, according to the response.
fn outcome(reply: &Result<ProduceResponse, CallError>, tp: &TopicPartition) -> Step {
    let info = |error: String| Step::Info { error };
    match reply {
        Err(e) => info(e.to_string()),
        Ok(response) => match several::produced(response, tp) {
            None => info("nothing about it".into()),
            Some(result) if result.error_code == 0 => {
                Step::Ok { reply: Reply::Produced { base: result.base_offset } }
            }
            Some(result) if definite(result.error_code) => Step::Fail { error: code(result.error_code) },
            Some(result) => info(code(result.error_code)),
        },
    }
}

fn batch(client: &mut Client, settings: &ProducerSettings<'_>, values: &[Value]) -> Bytes {
    let codec = client.stream.pick(settings.codecs).copied().unwrap_or(Codec::None);
    let mut builder = BatchBuilder::produced().compression(compression(codec));
    let now = client.runtime.wall_ms();
    for value in values {
        let length = client.stream.between(1, settings.value_bytes) as usize;
        let bytes = super::padded(*value, length, b'a' + (value.counter % 26) as u8);
        // Timestamps may be out of order, as when a client's clock jumps.
        let timestamp = Timestamp(now - client.stream.between(0, 50) as i64);
        builder.push(timestamp, None, Some(&bytes));
    }
    builder.build()
}

pub(super) fn compression(codec: Codec) -> Compression {
    match codec {
        Codec::None => Compression::None,
        Codec::Gzip => Compression::Gzip,
        Codec::Snappy => Compression::Snappy,
        Codec::Lz4 => Compression::Lz4,
        Codec::Zstd => Compression::Zstd,
    }
}

/// Makes a batch or its target partition invalid.
fn make_invalid(client: &mut Client, batch: Bytes, mut tp: TopicPartition) -> (Bytes, TopicPartition) {
    let kinds = [Defect::Checksum, Defect::Magic, Defect::Partition, Defect::Count, Defect::Nothing];
    let mut bytes = batch.to_vec();
    match kinds[client.stream.index(kinds.len())] {
        Defect::Count | Defect::Partition | Defect::Nothing
            if let Some(invalid) = odd_batches::invalid(&batch) =>
        {
            return (invalid, tp);
        }
        Defect::Checksum => {
            let at = client.stream.between(HEADER_LEN as u64, bytes.len() as u64 - 1) as usize;
            bytes[at] ^= 1 << client.stream.below(8);
        }
        Defect::Magic => bytes[16] = client.stream.between(3, 127) as u8,
        Defect::Partition => tp.partition.0 += 1000,
        Defect::Count => bytes[60] ^= 1,
        Defect::Nothing => bytes.clear(),
    }
    (bytes.into(), tp)
}

/// How long the harness waits for clients to finish after the fault phase before it kills them.
pub const CLIENT_GRACE_PERIOD: Duration = Duration::from_secs(15);
