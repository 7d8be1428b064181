//! An auditor that takes a new transactional ID through a commit, an abort, a timeout and its expiry, or
//! deletes a topic of its open transaction.

use super::lookups::{MAX_TIMESTAMP, MAX_TIMESTAMP_FROM};
use super::rounds::{Round, Timeout};
use super::{Client, Session, call};
use crate::workload::topic_admin::{self, Created};
use crate::workload::transactions::consumer::{self};
use crate::workload::transactions::input::offset_fetch;
use crate::workload::transactions::requests::{self, Api, Identity};
use crate::workload::transactions::router::{Failure, Router, Target};
use crate::workload::transactions::{batch_of, transaction_version};
use crate::workload::{BROKER_CONFIGS, LATEST, config_admin};
use client::single::{self, FetchLimits, Topic};
use model::PartitionIndex;
use protocol::ErrorCode;
use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use runtime::Runtime;
use sim_checkers::checkers::TopicPartition;
use sim_checkers::checkers::audits::responses::Assumptions;
use sim_checkers::checkers::support::conditions::SLACK_MS;
use sim_checkers::checkers::transactions::ProducerEpoch;
use sim_checkers::history::Value;
use sim_checkers::time::{Duration, Instant, MILLISECOND};
use sim_scenario::scenario::transactions::LATEST_VERSION;
use sim_scenario::scenario::{RECREATED, TopicSpec};
use std::sync::Arc;

/// The timeout of the transactions that must end in time, and of the one that must time out.
const LONG_MS: u64 = 10_000;
const SHORT_MS: u64 = 2_000;
/// The longest interval between the coordinator's checks that a scenario sets.
const INTERVAL_MS_MAX: u64 = 1_000;
/// The longest `transactional.id.expiration.ms` that the auditor waits for.
const EXPIRATION_MS_MAX: u64 = 5_000;
/// Time for the brokers to learn of a new topic.
const METADATA_MS: u64 = 100;

/// One round, with its transactional ID.
struct Audit<'a> {
    client: &'a mut Client,
    round: Round,
    router: Router,
    tp: TopicPartition,
    topic: Topic,
    group: String,
    identity: Identity,
    sequence: i32,
    /// The producer number and the next counter.
    next: Value,
}

pub(super) async fn run(mut client: Client, number: u32) {
    client.context.topics = Arc::new(vec![TopicSpec::plain(&client.name, 1, true)]);
    let mut abandoned_at = None;
    for n in 1.. {
        client.next_operation().await;
        let assumptions = Assumptions {
            same_leader: true,
            same_coordinators: true,
            wall_clocks: true,
            timeout_ms: Some(SHORT_MS),
            abandoned_at,
            ..Default::default()
        };
        let round = Round::assuming(&client, assumptions);
        let Some(router) = Router::open(&mut client, 0).await else { return };
        let (name, producer) = (client.name.clone(), ProducerEpoch { id: -1, epoch: -1 });
        let mut audit = Audit {
            round,
            topic: router.topic(&name).clone(),
            router,
            group: format!("{name}-{number}"),
            identity: Identity { id: format!("{name}-{number}-{n}"), producer },
            tp: (name, 0),
            sequence: 0,
            next: Value { client: number, counter: 100 * n },
            client: &mut client,
        };
        if audit.run().await.is_none() {
            abandoned_at = Some(client.true_now());
        }
    }
}

impl Audit<'_> {
    async fn run(&mut self) -> Option<()> {
        // An earlier round may have left its transaction open.
        self.wait_until_stable(LONG_MS).await?.then_some(())?;
        let session = self.router.session(self.client, &self.coordinator()).await?;
        let version = transaction_version(self.client, session).await?;
        self.router.new_protocol = version >= LATEST_VERSION && self.client.stream.chance(500_000);
        let request = requests::init(&self.identity.id, i32::MAX as u64, None);
        let expected = Failure::Rejected(ErrorCode::InvalidTransactionTimeout);
        self.expect_failure("InitProducerId with the longest timeout", request, &[expected]).await?;
        if self.client.stream.chance(250_000) {
            self.end_after_deletion().await
        } else if self.client.stream.chance(500_000) {
            self.init(LONG_MS).await?;
            self.commit_and_abort().await
        } else {
            self.init(SHORT_MS).await?;
            let aborted_after = self.time_out().await?;
            self.expire(aborted_after).await
        }
    }

    /// Commits a transaction, and aborts the next one at once.
    async fn commit_and_abort(&mut self) -> Option<()> {
        let offset = self.next.counter as i64;
        let began_ms = self.client.runtime.wall_ms();
        let (base, committed) = self.write().await?;
        self.commit_offset(offset).await?;
        let stable = self.latest(true).await?;
        self.round.expect(self.client, "the last stable offset", stable, base)?;
        for timestamp in [began_ms, MAX_TIMESTAMP] {
            let found = self.search_committed(timestamp).await?;
            let what = format!("a read_committed search for {timestamp} finds the open transaction");
            self.round.expect(self.client, &what, found >= base, false)?;
        }
        let first = self.described_first_offset().await?;
        self.round.expect(self.client, "the first offset in DescribeProducers", first, Some(base))?;
        let state = self.described_state().await?;
        self.round.expect(
            self.client,
            "the state in DescribeTransactions",
            state.as_deref(),
            Some("Ongoing"),
        )?;
        let (code, _) = self.fetch_offset(true).await?;
        self.round.expect(self.client, "a stable OffsetFetch", code, ErrorCode::UnstableOffsetCommit)?;
        let (_, previous) = self.fetch_offset(false).await?;
        self.round.expect(self.client, "a pending offset is visible", previous == offset, false)?;
        self.end(true).await?;
        self.write().await?;
        self.commit_offset(offset + 1).await?;
        let aborted = self.identity.clone();
        self.end(false).await?;
        let expected = Failure::Rejected(ErrorCode::InvalidTxnState);
        self.expect_failure("a commit after the abort", aborted.end(true), &[expected]).await?;
        let is_stable = self.wait_until_stable(SLACK_MS).await?;
        self.round.timed().expect(self.client, "the log is stable after the abort", is_stable, true)?;
        let read = self.read_committed(base, 0).await?;
        self.round.expect(self.client, "the committed records", read, committed)?;
        let (timeout, mut fetched) = (Timeout::of_ms(self.client, SLACK_MS), self.fetch_offset(true).await?);
        while timeout.waits(self.client, fetched.0 != ErrorCode::UnstableOffsetCommit).await {
            fetched = self.fetch_offset(true).await?;
        }
        self.round.expect(self.client, "the offset after the abort", fetched, (ErrorCode::None, offset))
    }

    /// Deletes a topic for which the open transaction has a record and an offset. The coordinator must still
    /// complete the transaction.
    async fn end_after_deletion(&mut self) -> Option<()> {
        // The read-back skips a topic with this prefix.
        let name = format!("{RECREATED}-{}", self.identity.id);
        let replicas = self.client.brokers().min(3) as i16;
        let spec = TopicSpec { replicas, ..TopicSpec::plain(&name, 1, true) };
        let mut session = Session::open(self.client).await?;
        let created = topic_admin::create(self.client, &mut session, &spec).await;
        let begun = if created == Created::Yes { self.begin_in(&name).await } else { None };
        let mut session = Session::open(self.client).await?;
        topic_admin::delete(self.client, &mut session, &name).await;
        begun?;
        let (base, written) = self.write().await?;
        let commits = self.client.stream.chance(500_000);
        self.end(commits).await?;
        let timeout = Timeout::of_ms(self.client, SLACK_MS);
        let is_complete = loop {
            // The ID may expire once the transaction is complete.
            let is_complete = self.described_state().await?.is_none_or(|state| state.starts_with("Complete"));
            if !timeout.waits(self.client, is_complete).await {
                break is_complete;
            }
        };
        self.round.timed().expect(
            self.client,
            "a transaction with a deleted topic is complete",
            is_complete,
            true,
        )?;
        let is_stable = self.wait_until_stable(SLACK_MS).await?;
        self.round.timed().expect(self.client, "the remaining topic is stable", is_stable, true)?;
        let read = self.read_committed(base, 0).await?;
        let expected = if commits { written } else { Vec::new() };
        self.round.expect(self.client, "the committed records of the remaining topic", read, expected)
    }

    /// Begins a transaction with a record and an offset in a new topic. An error only ends the round,
    /// because a broker may not know the topic yet.
    async fn begin_in(&mut self, name: &str) -> Option<()> {
        self.client.rest_ms(METADATA_MS).await;
        let topic = Session::open(self.client).await?.topic(name)?.clone();
        self.init(LONG_MS).await?;
        let (tp, coordinator) = ((name.to_owned(), 0), self.coordinator());
        if !self.router.new_protocol {
            self.router.send(self.client, &coordinator, None, self.identity.add_partition(&tp)).await.ok()?;
            self.router
                .send(self.client, &coordinator, None, self.identity.add_offsets(&self.group))
                .await
                .ok()?;
        }
        let batch = batch_of(self.client, self.identity.batch(0), &[self.next]);
        self.next.counter += 1;
        let produce = self.identity.produce(&topic, 0, batch);
        self.router.send(self.client, &Target::Leader(tp), None, produce).await.ok()?;
        let commit = self.identity.commit_offset(&self.group, (&topic, 0), 1, String::new());
        let target = Target::GroupCoordinator(self.group.clone());
        self.router.send(self.client, &target, None, commit).await.ok().map(|_| ())
    }

    /// Lets a transaction time out while a fetch waits for it. Returns a time before the abort.
    async fn time_out(&mut self) -> Option<Instant> {
        let began = self.client.true_now();
        let (base, _) = self.write().await?;
        let wait_ms = SHORT_MS + INTERVAL_MS_MAX + SLACK_MS;
        let written = self.client.true_now();
        let read = self.read_committed(base, wait_ms).await?;
        let now = self.client.true_now();
        // The timeout is meant to expire from here on.
        self.round = self.round.without_timeout();
        self.round.expect(self.client, "the committed records after the timeout", read, Vec::new())?;
        // Timestamps have whole milliseconds.
        self.round.expect(
            self.client,
            "the fetch waited for the timeout",
            now - began >= Duration::from_millis(SHORT_MS - 1),
            true,
        )?;
        self.round.timed().expect(
            self.client,
            "the timeout ended the fetch",
            now - written < Duration::from_millis(wait_ms),
            true,
        )?;
        let expected = [
            Failure::Fenced,
            Failure::Rejected(ErrorCode::InvalidTxnState),
            Failure::Rejected(ErrorCode::InvalidProducerIdMapping),
        ];
        self.expect_failure("a commit after the timeout", self.identity.end(true), &expected).await?;
        Some(began + Duration::from_millis(SHORT_MS - 1))
    }

    /// Waits until the transactional ID expires, if the brokers' expiration is short.
    async fn expire(&mut self, last_used: Instant) -> Option<()> {
        let expiration_ms = self.expiration_ms().await?;
        if expiration_ms > EXPIRATION_MS_MAX {
            return Some(());
        }
        let timeout = Timeout::of_ms(self.client, expiration_ms + INTERVAL_MS_MAX + SLACK_MS);
        let mut state = self.described_state().await?;
        while timeout.waits(self.client, state.is_none()).await {
            state = self.described_state().await?;
        }
        self.round.timed().expect(self.client, "the state of an expired transactional ID", state, None)?;
        let is_due = self.client.true_now() + MILLISECOND >= last_used + Duration::from_millis(expiration_ms);
        self.round.expect(self.client, "the transactional ID was idle for its expiration", is_due, true)
    }

    fn coordinator(&self) -> Target {
        Target::TransactionCoordinator(self.identity.id.clone())
    }

    /// Sends requests that must succeed.
    async fn expect_success<Q: Api>(&mut self, target: Target, requests: &[Q]) -> Option<Vec<Q::Response>> {
        match self.router.send_all(self.client, &target, None, requests).await {
            Ok(responses) => Some(responses),
            // With a short expiration, the ID may expire between two requests.
            Err(Failure::Unanswered | Failure::Rejected(ErrorCode::InvalidProducerIdMapping)) => None,
            Err(failure) => {
                self.round.expect(self.client, &format!("the error of {:?}", Q::KEY), Some(failure), None);
                None
            }
        }
    }

    /// Sends a request to the coordinator that must fail in one of these ways.
    async fn expect_failure<Q: Api>(&mut self, what: &str, request: Q, expected: &[Failure]) -> Option<()> {
        match self.router.send(self.client, &self.coordinator(), None, request).await.err() {
            Some(failure) if expected.contains(&failure) => Some(()),
            Some(Failure::Unanswered | Failure::Rejected(ErrorCode::InvalidProducerIdMapping)) => None,
            found => self.round.expect(self.client, what, found, Some(expected[0])),
        }
    }

    async fn init(&mut self, timeout_ms: u64) -> Option<()> {
        let request = requests::init(&self.identity.id, timeout_ms, None);
        let response = self.expect_success(self.coordinator(), &[request]).await?.remove(0);
        self.identity.producer = ProducerEpoch { id: response.producer_id, epoch: response.producer_epoch };
        Some(())
    }

    /// Writes two batches that are in flight together. Returns the first offset and the values.
    async fn write(&mut self) -> Option<(i64, Vec<Value>)> {
        if !self.router.new_protocol {
            self.expect_success(self.coordinator(), &[self.identity.add_partition(&self.tp)]).await?;
        }
        let (mut requests, mut values) = (Vec::new(), Vec::new());
        for _ in 0..2 {
            let batch = batch_of(self.client, self.identity.batch(self.sequence), &[self.next]);
            requests.push(self.identity.produce(&self.topic, 0, batch));
            values.push(self.next);
            self.sequence += 1;
            self.next.counter += 1;
        }
        let responses = self.expect_success(Target::Leader(self.tp.clone()), &requests).await?;
        Some((single::produced(&responses[0])?.base_offset, values))
    }

    async fn commit_offset(&mut self, offset: i64) -> Option<()> {
        if !self.router.new_protocol {
            self.expect_success(self.coordinator(), &[self.identity.add_offsets(&self.group)]).await?;
        }
        let request = self.identity.commit_offset(&self.group, (&self.topic, 0), offset, String::new());
        self.expect_success(Target::GroupCoordinator(self.group.clone()), &[request]).await.map(|_| ())
    }

    async fn end(&mut self, commit: bool) -> Option<()> {
        let response = self.expect_success(self.coordinator(), &[self.identity.end(commit)]).await?.remove(0);
        if self.router.new_protocol {
            let next = ProducerEpoch { epoch: self.identity.producer.epoch + 1, ..self.identity.producer };
            let found = ProducerEpoch { id: response.producer_id, epoch: response.producer_epoch };
            self.round.expect(self.client, "the epoch after EndTxn", found, next)?;
            (self.identity.producer, self.sequence) = (next, 0);
        }
        Some(())
    }

    /// The last stable offset, or else the high watermark.
    async fn latest(&mut self, read_committed: bool) -> Option<i64> {
        let session = self.router.session(self.client, &Target::Leader(self.tp.clone())).await?;
        consumer::list_offset(self.client, session, (&self.topic, 0), LATEST, read_committed).await
    }

    /// The offset that ListOffsets finds for a timestamp with `read_committed`, or -1.
    async fn search_committed(&mut self, timestamp: i64) -> Option<i64> {
        let mut request = single::list_offsets(&self.topic, PartitionIndex(0), timestamp);
        request.isolation_level = 1;
        let target = Target::Leader(self.tp.clone());
        let response = self.router.call(self.client, &target, MAX_TIMESTAMP_FROM, &request).await?;
        single::listed(&response).filter(|listed| listed.error_code == 0).map(|listed| listed.offset)
    }

    /// Returns whether the last stable offset reaches the high watermark in time.
    async fn wait_until_stable(&mut self, ms: u64) -> Option<bool> {
        let timeout = Timeout::of_ms(self.client, ms);
        loop {
            let is_stable = self.latest(true).await? == self.latest(false).await?;
            if !timeout.waits(self.client, is_stable).await {
                return Some(is_stable);
            }
        }
    }

    /// The committed values from an offset on. The first fetch waits for up to `wait_ms`.
    async fn read_committed(&mut self, mut from: i64, wait_ms: u64) -> Option<Vec<Value>> {
        let session = self.router.session(self.client, &Target::Leader(self.tp.clone())).await?;
        let mut limits = FetchLimits { max_wait_ms: wait_ms as i32, min_bytes: 1, max_bytes: 1 << 20 };
        let mut values = Vec::new();
        loop {
            let fetched = consumer::fetch(self.client, session, (&self.topic, 0), from, true, limits);
            let read = fetched.await.ok()?;
            if read.next == from {
                return Some(values);
            }
            values.extend(read.records.iter().map(|(_, value)| *value));
            (from, limits.max_wait_ms) = (read.next, 0);
        }
    }

    async fn fetch_offset(&mut self, require_stable: bool) -> Option<(ErrorCode, i64)> {
        let session = self.router.session(self.client, &Target::GroupCoordinator(self.group.clone())).await?;
        let fetched =
            offset_fetch(self.client, session, &self.group, (&self.topic.name, 0), require_stable).await;
        fetched.map(|(code, offset, _)| (code, offset))
    }

    /// The first offset of the producer's open transaction, if the leader knows the producer.
    async fn described_first_offset(&mut self) -> Option<Option<i64>> {
        let topics = vec![TopicRequest { name: self.topic.name.clone(), partition_indexes: vec![0] }];
        let (target, request) = (Target::Leader(self.tp.clone()), DescribeProducersRequest { topics });
        let response = self.router.call(self.client, &target, 0, &request).await?;
        let partition = response.topics.first()?.partitions.first().filter(|found| found.error_code == 0)?;
        let own =
            partition.active_producers.iter().find(|found| found.producer_id == self.identity.producer.id);
        Some(own.map(|own| own.current_txn_start_offset))
    }

    /// The state of the transactional ID, if the coordinator knows it.
    async fn described_state(&mut self) -> Option<Option<String>> {
        let request = DescribeTransactionsRequest { transactional_ids: vec![self.identity.id.clone()] };
        let response = self.router.call(self.client, &self.coordinator(), 0, &request).await?;
        let described = response.transaction_states.into_iter().next()?;
        match ErrorCode::from_code(described.error_code) {
            ErrorCode::None => Some(Some(described.transaction_state)),
            ErrorCode::TransactionalIdNotFound => Some(None),
            _ => None,
        }
    }

    /// The brokers' `transactional.id.expiration.ms`.
    async fn expiration_ms(&mut self) -> Option<u64> {
        let (broker, addr) = (self.client.context.ids[0], self.client.context.brokers[0]);
        let mut session = Session::open_at(self.client, addr).await?;
        let request = config_admin::describe_request(
            BROKER_CONFIGS,
            &broker.to_string(),
            Some("transactional.id.expiration.ms"),
        );
        let response = call(self.client, &mut session, 0, &request).await?;
        response.results.first()?.configs.first()?.value.as_ref()?.parse().ok()
    }
}
