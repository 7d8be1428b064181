//! Producers on raw Produce requests, with varied batch sizes, codecs, acks and pipelining. Some batches are
//! deliberately invalid.

use super::{Client, Session, code, odd_batches};
use crate::history::{Call, Reply, Step, Value, definite};
use crate::runtime::{SimRuntime, SimTask};
use crate::scenario::{ClientKind, Codec};
use ::runtime::Runtime;
use bytes::Bytes;
use client::several::{self, Place};
use client::{CallError, Pending};
use model::time::{Duration, Instant};
use model::{PartitionIndex, Timestamp};
use protocol::ErrorCode;
use protocol::messages::produce::{ProduceRequest, ProduceResponse};
use records::batch::{BatchBuilder, Compression, HEADER_LEN};
use std::collections::VecDeque;

/// A producer's settings.
struct Manner<'a> {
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
enum Broken {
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
        unreachable!("a producer's kind");
    };
    let manner = Manner {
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
        one_session(&mut client, session, &manner, &mut counter).await;
    }
}

/// Sends until the connection fails or the deadline passes, then waits for the requests in flight.
async fn one_session(client: &mut Client, mut session: Session, manner: &Manner<'_>, counter: &mut u64) {
    let mut under_way: VecDeque<SimTask<bool>> = VecDeque::new();
    loop {
        client.next_operation().await;
        if client.over() {
            break;
        }
        while under_way.front().is_some_and(SimTask::is_finished) || under_way.len() >= manner.in_flight {
            let oldest = under_way.pop_front().expect("there is a first one");
            if oldest.await != Ok(true) {
                // Dropping the session fails the other requests, whose outcome is then unknown.
                drop(session);
                return drain(under_way).await;
            }
        }
        match send(client, &mut session, manner, counter).await {
            Ok(Some(answer)) => under_way.push_back(answer),
            Ok(None) => {}
            Err(()) => break,
        }
    }
    drain(under_way).await;
}

async fn drain(under_way: VecDeque<SimTask<bool>>) {
    for answer in under_way {
        // A task is aborted only when this machine is going down.
        let _ = answer.await;
    }
}

/// A batch in flight, recorded as its own operation.
struct Sent {
    op: u64,
    place: Place,
    broken: bool,
}

/// Sends one request. The returned task yields whether the connection is still usable.
async fn send(
    client: &mut Client,
    session: &mut Session,
    manner: &Manner<'_>,
    counter: &mut u64,
) -> Result<Option<SimTask<bool>>, ()> {
    let mut batches: Vec<(Place, Bytes)> = Vec::new();
    let mut sent = Vec::new();
    for _ in 0..client.stream.between(1, manner.partitions) {
        let Some((name, partition)) = client.any_partition_led(session) else { break };
        // Topics that exist from the start are never deleted.
        let Some(topic) = session.topic(&name).cloned() else { return Err(()) };
        let mut place = Place { topic, partition: PartitionIndex(partition) };
        if batches.iter().any(|(other, _)| *other == place) {
            continue;
        }
        let count = client.stream.between(1, manner.batch_records);
        let values: Vec<Value> =
            (0..count).map(|n| Value { client: manner.number, counter: *counter + n }).collect();
        *counter += count;
        let mut batch = batch(client, manner, &values);
        let broken = client.stream.chance(manner.broken_ppm);
        if broken {
            (batch, place) = spoil(client, batch, place);
        } else if manner.broken_ppm > 0 {
            batch = odd_batches::repairable(batch);
        }
        let (topic, partition) = (place.topic.name.clone(), place.partition.0);
        let op = client.invoke(Call::Produce { topic, partition, acks: manner.acks, values });
        sent.push(Sent { op, place: place.clone(), broken });
        batches.push((place, batch));
    }
    if batches.is_empty() {
        // The connected broker leads no partition, or there are no topics.
        client.rest_ms(20).await;
        return if client.brokers() == 1 { Ok(None) } else { Err(()) };
    }
    let version = session.version::<ProduceRequest>();
    let request = several::produce(&batches, manner.acks, manner.timeout_ms as i32);
    if manner.acks == 0 {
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
            let deadline = client.after_ms(manner.timeout_ms + 500);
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
    pending: Pending<SimRuntime, ProduceRequest>,
    deadline: Instant,
) -> SimTask<bool> {
    let (hub, name) = (client.around.hub.clone(), client.name.clone());
    client.runtime.spawn("producer-answer", async move {
        let answer = pending.answer(deadline).await;
        let mut usable = !matches!(&answer, Err(CallError::Closed(_) | CallError::TimedOut));
        for Sent { op, place, .. } in sent {
            // After a leader change, end the session. The next one refreshes the metadata.
            let told = answer.as_ref().ok().and_then(|answer| several::produced(answer, &place));
            usable &= told.is_none_or(|told| told.error_code != ErrorCode::NotLeaderOrFollower as i16);
            hub.finish(&name, op, outcome(&answer, &place));
        }
        usable
    })
}

/// The outcome of one batch, according to the response.
fn outcome(answer: &Result<ProduceResponse, CallError>, place: &Place) -> Step {
    let info = |error: String| Step::Info { error };
    match answer {
        Err(e) => info(e.to_string()),
        Ok(response) => match several::produced(response, place) {
            None => info("nothing about it".into()),
            Some(told) if told.error_code == 0 => {
                Step::Ok { reply: Reply::Produced { base: told.base_offset } }
            }
            Some(told) if definite(told.error_code) => Step::Fail { error: code(told.error_code) },
            Some(told) => info(code(told.error_code)),
        },
    }
}

fn batch(client: &mut Client, manner: &Manner<'_>, values: &[Value]) -> Bytes {
    let codec = client.stream.pick(manner.codecs).copied().unwrap_or(Codec::None);
    let mut builder = BatchBuilder::produced().compression(match codec {
        Codec::None => Compression::None,
        Codec::Gzip => Compression::Gzip,
        Codec::Snappy => Compression::Snappy,
        Codec::Lz4 => Compression::Lz4,
        Codec::Zstd => Compression::Zstd,
    });
    let now = client.runtime.wall_ms();
    for value in values {
        let mut bytes = value.to_string().into_bytes();
        let length = client.stream.between(1, manner.value_bytes) as usize;
        if bytes.len() < length {
            bytes.push(b' ');
            let filler = b'a' + (value.counter % 26) as u8;
            bytes.resize(length.max(bytes.len()), filler);
        }
        // Timestamps may be out of order, as when a client's clock jumps.
        let timestamp = Timestamp(now - client.stream.between(0, 50) as i64);
        builder.push(timestamp, None, Some(&bytes));
    }
    builder.build()
}

/// Makes a batch or its target partition invalid.
fn spoil(client: &mut Client, batch: Bytes, mut place: Place) -> (Bytes, Place) {
    let kinds = [Broken::Checksum, Broken::Magic, Broken::Partition, Broken::Count, Broken::Nothing];
    let mut bytes = batch.to_vec();
    match kinds[client.stream.index(kinds.len())] {
        Broken::Count | Broken::Partition | Broken::Nothing
            if let Some(invalid) = odd_batches::invalid(&batch) =>
        {
            return (invalid, place);
        }
        Broken::Checksum => {
            let at = client.stream.between(HEADER_LEN as u64, bytes.len() as u64 - 1) as usize;
            bytes[at] ^= 1 << client.stream.below(8);
        }
        Broken::Magic => bytes[16] = client.stream.between(3, 127) as u8,
        Broken::Partition => place.partition.0 += 1000,
        Broken::Count => bytes[60] ^= 1,
        Broken::Nothing => bytes.clear(),
    }
    (bytes.into(), place)
}

/// How long the harness waits for clients to finish after the fault phase before it kills them.
pub const LAST_WORDS: Duration = Duration::from_secs(15);
