//! A transactional producer on raw requests. It writes new records, or one for each record of its input.
//!
//! Like a stock client, it commits only if all its writes were acknowledged, and it gets a new epoch after
//! any request with an unknown outcome. Unlike one, it may write to a partition that it has not added, and
//! continue after it was fenced. In the new protocol, a batch may overtake the one before it, and the marker
//! of the previous transaction may arrive again.

use super::input::Pipeline;
use super::requests::{self, Identity};
use super::router::{Failure, Router, Target};
use super::setup::transaction_version;
use super::{batch_of, late_marker};
use crate::workload::Client;
use client::single;
use model::Instant;
use protocol::{ApiKey, ErrorCode};
use sim_checkers::checkers::TopicPartition;
use sim_checkers::checkers::transactions::{Name, Observed, Processed, ProducerEpoch};
use sim_checkers::history::Value;
use sim_scenario::scenario::transactions::{LATEST_VERSION, TransactionalProducer};
use std::collections::{BTreeMap, BTreeSet};

/// Mean time before a fenced producer starts again.
pub(super) const RESTART_MS: u64 = 1_500;
/// Percentage of transactions after which the producer starts again without a reason.
pub(super) const RESTART_PERCENT: u32 = 4;
/// Percentage of writes of the old protocol that omit AddPartitionsToTxn or AddOffsetsToTxn.
const UNADDED_PERCENT: u32 = 4;
/// Percentage of transactions that InitProducerId aborts instead of EndTxn, among those with an unanswered
/// request or in the last epoch.
const ABORT_BY_INIT_PERCENT: u32 = 40;
/// The highest epoch that a producer gets. A run reaches it once for each ID, so its transactions end in an
/// unusual way more often than others.
const LAST_EPOCH: i16 = i16::MAX - 1;
const LAST_EPOCH_STALL_PERCENT: u32 = 40;
/// Percentage of writes of the new protocol whose second batch arrives first.
const OVERTAKE_PERCENT: u32 = 30;
/// Percentage of writes of the new protocol after which the previous marker arrives again.
const LATE_MARKER_PERCENT: u32 = 30;
/// Percentage of transactions with an input that read again after their first writes. A cycle of reads needs
/// such a transaction.
const READ_AGAIN_PERCENT: u32 = 30;
/// The producer numbers of the harness's own transactions begin here.
const HARNESS_NUMBERS_FROM: u32 = 3_900;

struct Producer {
    spec: TransactionalProducer,
    router: Router,
    coordinator: Target,
    pipeline: Option<Pipeline>,
    /// The latest epoch, unless the coordinator has rejected it.
    epoch: Option<ProducerEpoch>,
    /// The next sequence number of each partition in that epoch.
    sequences: BTreeMap<TopicPartition, i32>,
    /// The partitions whose marker has that epoch, and whether it commits.
    markers: BTreeMap<TopicPartition, bool>,
    /// The numbers of records and of transactions so far.
    values: u64,
    transactions: u64,
}

/// An open transaction.
struct Transaction {
    name: Name,
    identity: Identity,
    added: BTreeSet<TopicPartition>,
    /// Whether a write has failed, so that the sequence numbers may have a gap.
    has_failed: bool,
}

impl Transaction {
    /// Whether the next write is sent without adding its partition. That is safe only once the coordinator
    /// has accepted another partition. Until then, the write could join the previous transaction before its
    /// marker.
    fn omits_add(&self, client: &mut Client) -> bool {
        !self.added.is_empty() && client.percent(UNADDED_PERCENT)
    }
}

/// Reports a failure for which the checkers require a reason. INVALID_TXN_STATE needs none in the old
/// protocol, in which this producer may omit a partition or end a transaction that has none.
fn report_failure(
    client: &Client,
    router: &Router,
    producer: ProducerEpoch,
    api: ApiKey,
    tp: Option<TopicPartition>,
    failure: Failure,
) {
    use ErrorCode::*;
    let code = match failure {
        Failure::Fenced => ProducerFenced,
        Failure::Rejected(code @ (OutOfOrderSequenceNumber | InvalidProducerIdMapping)) => code,
        Failure::Rejected(code @ (InvalidTxnState | TransactionAbortable)) if router.new_protocol => code,
        _ => return,
    };
    client.report(Observed::Rejected { producer, api, code, tp });
}

pub(super) async fn run(mut client: Client, spec: TransactionalProducer) {
    let Some(mut producer) = Producer::open(&mut client, spec).await else { return };
    while !client.over() {
        match producer.run_epochs(&mut client).await {
            Err(Failure::Fenced) => client.rest_ms(RESTART_MS).await,
            Err(_) => client.rest_ms(50).await,
            Ok(()) => {}
        }
    }
    producer.router.close().await;
}

/// Leaves one transaction open, and returns as soon as the commit of another is acknowledged.
pub(crate) async fn leave_unfinished(mut client: Client) {
    for (number, commits) in (HARNESS_NUMBERS_FROM..).zip([false, true]) {
        let spec = TransactionalProducer {
            number,
            id: format!("id-{}-{number}", client.name),
            new_protocol: client.percent(50),
            timeout_ms: 3_000,
            input: None,
            records: 6,
            abort_percent: 0,
            stall_percent: 0,
            late_percent: 0,
            library: false,
        };
        let Some(mut producer) = Producer::open(&mut client, spec).await else { return };
        if producer.init(&mut client).await.is_ok() {
            let mut transaction = producer.begin(&client);
            if producer.write(&mut client, &mut transaction, 6).await.is_ok() && commits {
                // If it fails, the transaction times out.
                let _ = producer.end(&mut client, &transaction, true).await;
            }
        }
    }
}

impl Producer {
    async fn open(client: &mut Client, spec: TransactionalProducer) -> Option<Producer> {
        Some(Producer {
            router: Router::open(client, spec.late_percent).await?,
            coordinator: Target::TransactionCoordinator(spec.id.clone()),
            pipeline: spec.input.clone().map(Pipeline::new),
            spec,
            epoch: None,
            sequences: BTreeMap::new(),
            markers: BTreeMap::new(),
            values: 0,
            transactions: 0,
        })
    }

    /// Sends InitProducerId, and runs transactions until the producer needs another one.
    async fn run_epochs(&mut self, client: &mut Client) -> Result<(), Failure> {
        self.init(client).await?;
        loop {
            client.next_operation().await;
            if client.over() || !self.run_transaction(client).await? || client.percent(RESTART_PERCENT) {
                return Ok(());
            }
        }
    }

    async fn init(&mut self, client: &mut Client) -> Result<(), Failure> {
        let session = self.router.session(client, &self.coordinator).await.ok_or(Failure::Unanswered)?;
        let Some(version) = transaction_version(client, session).await else {
            self.router.forget(&self.coordinator);
            return Err(Failure::Unanswered);
        };
        self.router.new_protocol = self.spec.new_protocol && version >= LATEST_VERSION;
        let current = self.epoch.take().filter(|_| client.percent(70));
        let (began, request) =
            (client.true_now(), requests::init(&self.spec.id, self.spec.timeout_ms, current));
        let response = self.router.send(client, &self.coordinator, None, request).await;
        if let (Some(current), Err(failure)) = (current, &response) {
            report_failure(client, &self.router, current, ApiKey::InitProducerId, None, *failure);
        }
        let response = response?;
        self.adopt(
            client,
            began,
            ProducerEpoch { id: response.producer_id, epoch: response.producer_epoch },
            true,
        );
        self.pipeline.iter_mut().for_each(Pipeline::forget_position);
        Ok(())
    }

    fn adopt(&mut self, client: &Client, began: Instant, producer: ProducerEpoch, fences: bool) {
        client.report_since(began, Observed::Granted { id: self.spec.id.clone(), producer, fences });
        self.epoch = Some(producer);
        self.sequences.clear();
        self.markers.clear();
    }

    fn begin(&mut self, client: &Client) -> Transaction {
        let (id, producer) = (self.spec.id.clone(), self.epoch.expect("the producer has an epoch"));
        self.transactions += 1;
        let name = Name(Value { client: self.spec.number, counter: self.transactions });
        client.report(Observed::Began { transaction: name, id: id.clone(), producer });
        Transaction { name, identity: Identity { id, producer }, added: BTreeSet::new(), has_failed: false }
    }

    /// Returns whether the producer can continue in its epoch.
    async fn run_transaction(&mut self, client: &mut Client) -> Result<bool, Failure> {
        let records_max = u64::from(self.spec.records.max(1));
        let mut records = client.stream.between(1, records_max) as usize;
        let mut input = None;
        if let Some(pipeline) = &mut self.pipeline {
            let Some(read) = pipeline.read(client, &mut self.router, records).await else { return Ok(true) };
            records = read.inputs.len();
            input = Some(read);
        }
        let mut transaction = self.begin(client);
        input.iter().for_each(|input| client.report(Observed::Processed(transaction.name, input.clone())));
        let is_last_epoch = transaction.identity.producer.epoch == LAST_EPOCH;
        let stall_percent = if is_last_epoch { LAST_EPOCH_STALL_PERCENT } else { self.spec.stall_percent };
        let stalls_at = client.percent(stall_percent).then(|| client.stream.below(3));
        let (ignores_fencing, mut result) = (client.percent(50), Ok(()));
        let first = client.stream.between(0, records as u64) as usize;
        // Two groups of writes and the offsets, each followed by a chance to stall.
        for step in 0..3 {
            if result.is_err() && !(result == Err(Failure::Fenced) && ignores_fencing) {
                break;
            }
            if let (1, Some(pipeline), Some(input)) = (step, &self.pipeline, &mut input)
                && client.percent(READ_AGAIN_PERCENT)
                && let Some(more) =
                    pipeline.read_more(client, &mut self.router, input, records_max as usize).await
            {
                records += more;
                client.report(Observed::Processed(transaction.name, input.clone()));
            }
            let done = match (step, &input) {
                (0, _) => self.write(client, &mut transaction, first).await,
                (1, _) => self.write(client, &mut transaction, records - first).await,
                (_, Some(input)) => self.commit_offset(client, &transaction, input).await,
                (_, None) => Ok(()),
            };
            result = result.and(done);
            transaction.has_failed = result.is_err();
            if stalls_at == Some(step) && !self.stall(client).await {
                return Ok(false);
            }
        }
        if (result == Err(Failure::Unanswered) || is_last_epoch) && client.percent(ABORT_BY_INIT_PERCENT) {
            return Ok(false);
        }
        let commit = match result {
            Ok(()) => !client.percent(self.spec.abort_percent),
            Err(failure) => failure == Failure::Fenced && ignores_fencing && input.is_none(),
        };
        self.end(client, &transaction, commit).await?;
        if let (Some(pipeline), Some(input)) = (&mut self.pipeline, input) {
            match result {
                Ok(()) if commit => pipeline.advance(input.next),
                Ok(()) => {}
                Err(_) => pipeline.forget_position(),
            }
        }
        // In the old protocol, only InitProducerId resets the sequence numbers.
        result.or_else(|failure| if self.router.new_protocol { Ok(()) } else { Err(failure) })?;
        Ok(true)
    }

    /// Stops in the middle of a transaction. Returns false to abandon it.
    async fn stall(&mut self, client: &mut Client) -> bool {
        if let Some(pipeline) = self.pipeline.as_mut().filter(|_| client.percent(30)) {
            pipeline.rejoin_unnoticed(client, &mut self.router).await;
            return true;
        }
        let pauses = client.percent(70);
        if pauses {
            client.rest_ms(self.spec.timeout_ms + 300).await;
        }
        pauses && client.percent(70)
    }

    /// Writes `count` new records to random partitions.
    async fn write(
        &mut self,
        client: &mut Client,
        transaction: &mut Transaction,
        mut count: usize,
    ) -> Result<(), Failure> {
        while count > 0 {
            let tp = client.any_partition().expect("the scenario has transactional topics");
            let records = client.stream.between(1, count.min(4) as u64) as usize;
            count -= records;
            if !self.router.new_protocol && !transaction.added.contains(&tp) && !transaction.omits_add(client)
            {
                let request = transaction.identity.add_partition(&tp);
                match self.router.send(client, &self.coordinator, None, request).await {
                    Ok(_) => _ = transaction.added.insert(tp.clone()),
                    // The leader must reject the write too.
                    Err(Failure::Fenced) if client.percent(50) => {}
                    Err(failure) => return Err(failure),
                }
            }
            self.produce(client, transaction, tp, records).await?;
        }
        Ok(())
    }

    /// Sends `count` records to a partition, in one batch or in several that are in flight together.
    async fn produce(
        &mut self,
        client: &mut Client,
        Transaction { name, identity, has_failed, .. }: &Transaction,
        tp: TopicPartition,
        count: usize,
    ) -> Result<(), Failure> {
        let counters = self.values..self.values + count as u64;
        self.values = counters.end;
        let values: Vec<Value> =
            counters.map(|counter| Value { client: self.spec.number, counter }).collect();
        let batch_records = client.stream.between(1, count as u64) as usize;
        let sequence = self.sequences.entry(tp.clone()).or_default();
        let mut requests = Vec::new();
        for values in values.chunks(batch_records) {
            let batch = batch_of(client, identity.batch(*sequence), values);
            *sequence += values.len() as i32;
            requests.push(identity.produce(self.router.topic(&tp.0), tp.1, batch));
        }
        client.report(Observed::Sent { transaction: Some(*name), tp: tp.clone(), values: values.clone() });
        let (began, leader) = (client.true_now(), Target::Leader(tp.clone()));
        // In the old protocol, a leader that does not know the producer accepts any sequence number.
        if self.router.new_protocol && requests.len() > 1 && client.percent(OVERTAKE_PERCENT) {
            let second = &requests[1..2];
            if self.router.attempt(client, &leader, None, second, &mut Vec::new()).await.is_none() {
                self.router.forget(&leader);
            }
        }
        let responses = self.router.send_all(client, &leader, None, &requests).await;
        if let (Err(failure), false) = (&responses, has_failed) {
            report_failure(
                client,
                &self.router,
                identity.producer,
                ApiKey::Produce,
                Some(tp.clone()),
                *failure,
            );
        }
        let responses = responses?;
        for (values, response) in values.chunks(batch_records).zip(responses) {
            let base =
                single::produced(&response).map(|produced| produced.base_offset).filter(|base| *base >= 0);
            client.report(Observed::Written { values: values.to_vec(), base });
        }
        client.report_since(began, Observed::Accepted { transaction: *name, api: "Produce" });
        if let Some(commit) = self.markers.get(&tp).copied()
            && client.percent(LATE_MARKER_PERCENT)
        {
            late_marker::repeat(client, &mut self.router, tp, identity.producer, commit).await;
        }
        Ok(())
    }

    async fn commit_offset(
        &mut self,
        client: &mut Client,
        transaction @ Transaction { name, identity, .. }: &Transaction,
        Processed { group, tp, next, .. }: &Processed,
    ) -> Result<(), Failure> {
        if !self.router.new_protocol && !transaction.omits_add(client) {
            match self.router.send(client, &self.coordinator, None, identity.add_offsets(group)).await {
                Ok(_) => {}
                // The group coordinator must reject the offset too.
                Err(Failure::Fenced) if client.percent(50) => {}
                Err(failure) => return Err(failure),
            }
        }
        let input = (self.router.topic(&tp.0), tp.1);
        let mut request = identity.commit_offset(group, input, *next, name.0.to_string());
        let pipeline = self.pipeline.as_ref().expect("the transaction has an input");
        (request.member_id, request.generation_id_or_member_epoch) = pipeline.member();
        let (began, target) = (client.true_now(), Target::GroupCoordinator(group.clone()));
        let response = self.router.send(client, &target, Some(*name), request).await;
        response.inspect_err(|failure| {
            report_failure(client, &self.router, identity.producer, ApiKey::TxnOffsetCommit, None, *failure)
        })?;
        client.report_since(began, Observed::Accepted { transaction: *name, api: "TxnOffsetCommit" });
        Ok(())
    }

    async fn end(
        &mut self,
        client: &mut Client,
        Transaction { name, identity, has_failed, .. }: &Transaction,
        commit: bool,
    ) -> Result<(), Failure> {
        let began = client.true_now();
        let response = self.router.send(client, &self.coordinator, Some(*name), identity.end(commit)).await;
        let response = response.inspect_err(|failure| {
            report_failure(client, &self.router, identity.producer, ApiKey::EndTxn, None, *failure);
            if commit && *failure == Failure::Rejected(ErrorCode::InvalidTxnState) {
                client.report(Observed::NotCommitted(*name, "EndTxn failed with InvalidTxnState".into()));
            }
        })?;
        if commit {
            client.report_since(began, Observed::Accepted { transaction: *name, api: "EndTxn" });
            client.report(Observed::Committed(*name));
        }
        if self.router.new_protocol {
            let producer = ProducerEpoch { id: response.producer_id, epoch: response.producer_epoch };
            let written = std::mem::take(&mut self.sequences);
            self.adopt(client, began, producer, false);
            if producer.id == identity.producer.id && !has_failed {
                self.markers = written.into_keys().map(|tp| (tp, commit)).collect();
            }
        }
        Ok(())
    }
}
