//! The clients of the transactional topics. They report to the checkers of transactions instead of the
//! history.

pub(super) mod consumer;
pub(super) mod input;
mod late_marker;
mod library;
mod producer;
mod read_back;
pub(super) mod requests;
pub(super) mod router;
mod setup;

pub(crate) use producer::leave_unfinished;
pub(crate) use read_back::read_back;
pub(crate) use setup::{prepare, transaction_version};

use super::{Client, reassigner, record_deleter};
use bytes::Bytes;
use client::single;
use model::{Instant, PartitionIndex, Timestamp};
use protocol::messages::produce::ProduceRequest;
use records::batch::{BatchBuilder, Compression};
use router::{REQUEST_MS, Router, Target};
use runtime::Runtime;
use sim_checkers::checkers::transactions::{Observed, key_of};
use sim_checkers::history::Value;
use sim_scenario::scenario::transactions::{RETAINED, TransactionalClient};
use std::sync::Arc;

/// Maximum length of a record's value.
const VALUE_BYTES_MAX: u64 = 120;
/// Percentage of a reassigner's requests that cancel a reassignment.
const CANCELS_PERCENT: u32 = 10;

/// Runs a client whose context has the transactional topics.
pub(super) async fn run(mut client: Client, kind: TransactionalClient) {
    match kind {
        TransactionalClient::Producer(spec) if spec.library => library::produce(client, spec).await,
        TransactionalClient::Producer(spec) => producer::run(client, spec).await,
        TransactionalClient::Consumer => consumer::run(client).await,
        TransactionalClient::LibraryConsumer => library::consume(client).await,
        TransactionalClient::PlainProducer { number } => write_plain_records(client, number).await,
        TransactionalClient::Deleter => {
            let retained = client.context.topics.iter().filter(|topic| topic.name == RETAINED);
            client.context.topics = Arc::new(retained.cloned().collect());
            record_deleter::run(client).await;
        }
        TransactionalClient::Reassigner => reassigner::run(client, CANCELS_PERCENT).await,
        TransactionalClient::Upgrader => setup::upgrade(client).await,
    }
}

impl Client {
    /// Reports to the checkers of transactions.
    fn report(&self, observed: Observed) {
        self.report_since(self.true_now(), observed);
    }

    /// Reports the result of a request that was first sent at `began`.
    fn report_since(&self, began: Instant, observed: Observed) {
        self.recorder().transactional(&self.name, began, observed);
    }

    /// Draws true in `percent` of the calls.
    fn percent(&mut self, percent: u32) -> bool {
        self.stream.chance(10_000 * percent)
    }

    /// A record's value, with padding.
    fn padded(&mut self, value: Value) -> Vec<u8> {
        let mut bytes = format!("{value} ").into_bytes();
        bytes.resize(bytes.len().max(self.stream.between(1, VALUE_BYTES_MAX) as usize), b'a');
        bytes
    }
}

/// Builds a batch with these values. Some batches are compressed.
pub(super) fn batch_of(client: &mut Client, builder: BatchBuilder, values: &[Value]) -> Bytes {
    let mut builder = if client.percent(10) { builder.compression(Compression::Snappy) } else { builder };
    for value in values {
        let padded = client.padded(*value);
        builder.push(Timestamp(client.runtime.wall_ms()), Some(&key_of(*value)), Some(&padded));
    }
    builder.build()
}

/// Sends each record once, without a producer ID.
async fn write_plain_records(mut client: Client, number: u32) {
    let Some(mut router) = Router::open(&mut client, 0).await else { return };
    for counter in 0.. {
        client.next_operation().await;
        let Some(tp) = client.any_partition().filter(|_| !client.over()) else { return };
        write_plain_record(&mut client, &mut router, tp, Value { client: number, counter }).await;
    }
}

pub(super) async fn write_plain_record(
    client: &mut Client,
    router: &mut Router,
    tp: (String, i32),
    value: Value,
) {
    let values = vec![value];
    let batch = batch_of(client, BatchBuilder::produced(), &values);
    let request = single::produce(router.topic(&tp.0), PartitionIndex(tp.1), -1, REQUEST_MS as i32, batch);
    client.report(Observed::Sent { transaction: None, tp: tp.clone(), values: values.clone() });
    let target = Target::Leader(tp);
    let response = router.call::<ProduceRequest>(client, &target, 0, &request).await;
    match response.as_ref().and_then(single::produced).filter(|produced| produced.error_code == 0) {
        Some(produced) => client.report(Observed::Written { values, base: Some(produced.base_offset) }),
        None => router.forget(&target),
    }
}
