//! The transactional producer and the `read_committed` consumer of `broker/client`.
//!
//! The producer gets a new epoch after any request without a response. So the checkers permit no effect of a
//! late request in its transactions, in either protocol. A pipeline reads its input with raw requests.

use super::input::Pipeline;
use super::producer::{RESTART_MS, RESTART_PERCENT};
use super::router::Router;
use crate::workload::{Client, cluster};
use client::consumer::{ConsumeErrorKind, Consumer, ConsumerConfig, IsolationLevel, Progress, Reset, Start};
use client::group::{GroupMetadata, Offsets};
use client::producer::{
    Delivery, ProducerConfig, Record, TransactionConfig, TransactionError, TransactionalProducer,
};
use model::time::Duration;
use sim_checkers::checkers::transactions::{
    Name, Observed, Processed, ProducerEpoch, Read, Unsequenced, key_of,
};
use sim_checkers::history::Value;
use sim_scenario::scenario::transactions::{RETAINED, TransactionalProducer as Spec};

/// Time limit of one call.
const CALL_MS: u64 = 8_000;
const POLL_MS: u64 = 500;
/// The library does not show its producer ID and epoch.
const HIDDEN: ProducerEpoch = ProducerEpoch { id: -1, epoch: -1 };

/// What outlives a restart of the producer.
struct Application {
    spec: Spec,
    router: Router,
    pipeline: Option<Pipeline>,
    /// The numbers of records and of transactions so far.
    values: u64,
    transactions: u64,
}

pub(super) async fn produce(mut client: Client, spec: Spec) {
    let Some(router) = Router::open(&mut client, 0).await else { return };
    // The library does not show its attempts either, so it may fence other producers at any time.
    client.report(Observed::InitRequested {
        id: spec.id.clone(),
        timeout_ms: spec.timeout_ms,
        names_epoch: false,
    });
    let pipeline = spec.input.clone().map(Pipeline::new);
    let mut application = Application { spec, router, pipeline, values: 0, transactions: 0 };
    while !client.over() {
        match application.run_producer(&mut client).await {
            Err(TransactionError::InvalidState(why)) => panic!("the producer rejects a valid call: {why}"),
            Err(error) if error.is_fenced() => client.rest_ms(RESTART_MS).await,
            _ => client.rest_ms(50).await,
        }
    }
}

impl Application {
    /// Starts a producer, and runs transactions until the application drops it.
    async fn run_producer(&mut self, client: &mut Client) -> Result<(), TransactionError> {
        let config = ProducerConfig {
            linger: Duration::from_millis(client.stream.below(5)),
            batch_bytes: 1 << client.stream.between(7, 14),
            ..ProducerConfig::default()
        };
        let transactions = TransactionConfig {
            timeout: Duration::from_millis(self.spec.timeout_ms),
            protocol_v2: self.spec.new_protocol,
            ..TransactionConfig::new(&self.spec.id)
        };
        let security = client.security().await;
        let producer = TransactionalProducer::start_secured(
            &client.runtime,
            cluster(client),
            security,
            config,
            transactions,
        );
        let mut producer = producer.expect("the config is valid");
        producer.init(client.after_ms(CALL_MS)).await?;
        self.pipeline.iter_mut().for_each(Pipeline::forget_position);
        while !client.over() && !client.percent(RESTART_PERCENT) {
            client.next_operation().await;
            match self.run_transaction(client, &mut producer).await {
                Err(TransactionError::Abortable(_)) => {
                    producer.abort(client.after_ms(CALL_MS)).await?;
                    self.pipeline.iter_mut().for_each(Pipeline::forget_position);
                }
                result => result?,
            }
        }
        Ok(())
    }

    async fn run_transaction(
        &mut self,
        client: &mut Client,
        producer: &mut TransactionalProducer,
    ) -> Result<(), TransactionError> {
        let mut records = client.stream.between(1, u64::from(self.spec.records.max(1))) as usize;
        let mut input = None;
        if let Some(pipeline) = &mut self.pipeline {
            let Some(read) = pipeline.read(client, &mut self.router, records).await else { return Ok(()) };
            records = read.inputs.len();
            input = Some((read, pipeline.member()));
        }
        producer.begin().await?;
        self.transactions += 1;
        let name = Name(Value { client: self.spec.number, counter: self.transactions });
        client.report(Observed::Began { transaction: name, id: self.spec.id.clone(), producer: HIDDEN });
        input.iter().for_each(|(input, _)| client.report(Observed::Processed(name, input.clone())));
        let mut deliveries = Vec::new();
        for _ in 0..records {
            deliveries.push(self.send(client, producer, name).await?);
            let gap_ms = [0, 0, 5][client.stream.index(3)];
            client.rest_ms(gap_ms).await;
        }
        if let Some((Processed { group, tp, next, .. }, (member, generation))) = input.clone() {
            let offsets = Offsets::from([(tp, Progress { offset: next, leader_epoch: -1 })]);
            let group = GroupMetadata { group, generation, member, instance: None };
            producer.send_offsets(&offsets, &group, client.after_ms(CALL_MS)).await?;
        }
        if client.percent(self.spec.stall_percent) {
            client.rest_ms(self.spec.timeout_ms + 300).await;
        }
        let commits = !client.percent(self.spec.abort_percent);
        match commits {
            true => commit(client, producer, name).await?,
            false => producer.abort(client.after_ms(CALL_MS)).await?,
        }
        for (value, delivery) in deliveries {
            // After a commit, the logs must have a record even if the producer reports it as undelivered.
            let base = delivery.await.map(|delivered| delivered.offset);
            if commits || base.is_ok() {
                client.report(Observed::Written { values: vec![value], base: base.ok().flatten() });
            }
        }
        if let (Some(pipeline), Some((input, _)), true) = (&mut self.pipeline, input, commits) {
            pipeline.advance(input.next);
        }
        Ok(())
    }

    /// Sends a new record to a random partition.
    async fn send(
        &mut self,
        client: &mut Client,
        producer: &mut TransactionalProducer,
        name: Name,
    ) -> Result<(Value, Delivery), TransactionError> {
        let tp = client.any_partition().expect("the scenario has transactional topics");
        let value = Value { client: self.spec.number, counter: self.values };
        self.values += 1;
        client.report(Observed::Sent { transaction: Some(name), tp: tp.clone(), values: vec![value] });
        let record = Record {
            topic: tp.0,
            partition: Some(tp.1),
            key: Some(key_of(value).into()),
            value: Some(client.padded(value).into()),
            ..Record::default()
        };
        Ok((value, producer.send(record).await?))
    }
}

async fn commit(
    client: &Client,
    producer: &mut TransactionalProducer,
    name: Name,
) -> Result<(), TransactionError> {
    client.report(Observed::Requested(name, Unsequenced::Commit));
    // No later transaction has the epoch of an unanswered attempt.
    client.report(Observed::Responded(name, Unsequenced::Commit));
    let result = producer.commit(client.after_ms(CALL_MS)).await;
    match &result {
        Ok(()) => client.report(Observed::Committed(name)),
        Err(error) if error.may_be_committed() => {}
        Err(error) => client.report(Observed::NotCommitted(name, error.to_string())),
    }
    result
}

/// Reads one partition without retention from its first record on.
pub(super) async fn consume(mut client: Client) {
    let tp = loop {
        let tp = client.any_partition().expect("the scenario has transactional topics");
        if tp.0 != RETAINED {
            break tp;
        }
    };
    let config = ConsumerConfig {
        reset: Reset::Error,
        partition_max_bytes: 1 << client.stream.between(8, 16),
        poll_records_max: 1 << client.stream.between(2, 9),
        ..ConsumerConfig::default()
    };
    let (security, isolation) = (client.security().await, IsolationLevel::ReadCommitted);
    let mut consumer =
        Consumer::secured(client.runtime.clone(), cluster(&client), security, config, isolation);
    let mut from = 0;
    consumer.assign(&tp.0, tp.1, Start::At(from));
    while !client.over() {
        client.next_operation().await;
        let polled = match consumer.poll(client.after_ms(POLL_MS)).await {
            Ok(polled) => polled,
            Err(error)
                if matches!(error.trouble, ConsumeErrorKind::NoTopic | ConsumeErrorKind::Refused(_)) =>
            {
                consumer.assign(&tp.0, tp.1, Start::At(from));
                continue;
            }
            Err(error) => return client.report(Observed::Corrupt(tp, error.to_string())),
        };
        let mut records = Vec::new();
        let mut next = from;
        for record in polled {
            let value = match Value::from_record(None, record.value.as_deref()) {
                Ok(value) if record.offset >= next => value,
                Ok(value) => {
                    return client.report(Observed::Corrupt(tp, format!("{value} precedes offset {next}")));
                }
                Err(why) => return client.report(Observed::Corrupt(tp, why.to_string())),
            };
            records.push((record.offset, value));
            next = record.offset + 1;
        }
        if next > from {
            let read = Read { tp: tp.clone(), from, next, records };
            client.report(Observed::Read(read));
            from = next;
        }
    }
}
