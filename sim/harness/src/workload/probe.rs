//! A healthy client that measures its latency. Each round opens a connection, produces one large record and
//! fetches it back. Both requests are long enough to need memory from the broker's pools.

use super::{Client, Poll, Session, code};
use client::single::{self, FetchLimits, Topic};
use model::{PartitionIndex, Timestamp};
use protocol::messages::produce::ProduceRequest;
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::Probed;
use sim_checkers::history::{Call, Reply, Value};
use sim_checkers::time::{Instant, whole_ms};

/// How long it waits for a produce response. The harness lets clients finish for longer, so a timeout is
/// reported.
const TIMEOUT_MS: u64 = 3_000;

const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 1, max_bytes: 50 << 20 };

pub(super) async fn run(mut client: Client, number: u32, value_bytes: u32, limit_ms: u64) {
    for counter in 0.. {
        client.next_operation().await;
        let Some((name, partition)) = client.any_partition() else { return };
        let Some(session) = Session::open(&mut client).await else { return };
        let Some(mut session) = session.with_leader(&mut client, &name, partition).await else { return };
        let Some(topic) = session.topic(&name).cloned() else { continue };

        let value = Value { client: number, counter };
        let began = client.true_now();
        let base = produce(&client, &mut session, (&topic, partition), value, value_bytes as usize).await;
        report(&client, "produce", began, limit_ms, base.is_some());
        let Some(base) = base else { continue };
        let assign = client.invoke(Call::Assign { topic: name, partition, from: base, in_epochs: false });
        client.ok(assign, Reply::Done);

        let began = client.true_now();
        let poll = session.poll(&client, &topic, partition, base, LIMITS).await;
        report(&client, "fetch", began, limit_ms, matches!(poll, Poll::Read { next, .. } if next > base));
    }
}

/// Reports to the checkers a request that started at `began` and has just ended.
fn report(client: &Client, request: &str, began: Instant, limit_ms: u64, served: bool) {
    let took_ms = whole_ms(client.true_now() - began);
    client.recorder().probed(&Probed { client: client.name(), request, took_ms, limit_ms, served });
}

/// Produces one record, and returns its offset if the broker acknowledges it.
async fn produce(
    client: &Client,
    session: &mut Session,
    (topic, partition): (&Topic, i32),
    value: Value,
    value_bytes: usize,
) -> Option<i64> {
    let mut bytes = format!("{value} ").into_bytes();
    bytes.resize(value_bytes.max(bytes.len()), b'x');
    let mut batch = BatchBuilder::produced();
    batch.push(Timestamp(client.runtime.wall_ms()), None, Some(&bytes));
    let request = single::produce(topic, PartitionIndex(partition), -1, TIMEOUT_MS as i32, batch.build());
    let op =
        client.invoke(Call::Produce { topic: topic.name.clone(), partition, acks: -1, values: vec![value] });
    let version = session.highest::<ProduceRequest>();
    let response = session.connection.call(version, &request, client.after_ms(TIMEOUT_MS)).await;
    match response.as_ref().map(single::produced) {
        Ok(Some(produced)) if produced.error_code == 0 => {
            client.ok(op, Reply::Produced { base: produced.base_offset });
            return Some(produced.base_offset);
        }
        Ok(produced) => client.info(op, code(produced.map_or(-1, |produced| produced.error_code))),
        Err(error) => client.info(op, error.to_string()),
    }
    None
}
