//! An auditor that administers a topic of its own, and compares each response with Kafka's rules: config
//! levels, size limits, DeleteRecords, idempotence, reassignments and their throttle.
//!
//! Rounds leave their traces, such as a log start inside a batch or a batch above the size limit. Later
//! rounds and faults then make new replicas copy such a log.

use super::producer_expiry::init_producer_id;
use super::rounds::{OwnLog, Round, Timeout, verdict};
use super::{Client, EARLIEST, LATEST, REQUEST_MS, call};
use crate::workload::{BROKER_CONFIGS, TOPIC_CONFIGS, code, config_admin};
use model::{Instant, ProducerId};
use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::audits::responses::Assumptions;
use sim_checkers::history::{Call, Reply, Value};

const MINUTE_MS: i64 = 60_000;
/// The default of `message.timestamp.after.max.ms`.
const AFTER_MAX_MS: i64 = 60 * MINUTE_MS;
/// The replication throttle, in bytes per second.
const THROTTLE_RATE: usize = 800;
/// Time limits for a config to reach the leader, and for a reassignment to complete.
const APPLY_MS: u64 = 4_000;
const REASSIGN_MS: u64 = 10_000;

/// One config of one topic or broker.
#[derive(Clone, Copy)]
struct ConfigKey<'a> {
    resource_type: i8,
    name: &'a str,
    config: &'a str,
}

impl<'a> ConfigKey<'a> {
    fn topic(name: &'a str, config: &'a str) -> Self {
        ConfigKey { resource_type: TOPIC_CONFIGS, name, config }
    }

    fn broker(name: &'a str, config: &'a str) -> Self {
        ConfigKey { resource_type: BROKER_CONFIGS, name, config }
    }
}

/// The state of one round.
struct Audit<'a> {
    client: &'a mut Client,
    round: Round,
    log: OwnLog,
    /// The last value that was produced.
    value: &'a mut Value,
}

pub(super) async fn run(mut client: Client, number: u32) {
    let mut value = Value { client: number, counter: 0 };
    let mut abandoned_at = None;
    while !client.over() {
        client.next_operation().await;
        let round = Round::assuming(
            &client,
            Assumptions { same_leader: true, wall_clocks: true, ..Default::default() },
        );
        let Some(log) = OwnLog::open(&mut client).await else { continue };
        let is_audit_phase = number % 2 == 1;
        let mut audit = Audit { client: &mut client, round, log, value: &mut value };
        let completed = weighted!(audit.client.stream, {
            1 => audit.config_levels().await,
            2 => audit.size_limit().await,
            2 => audit.delete_records(abandoned_at).await,
            1 => audit.idempotence().await,
            // A fault could leave the throttle in place, and keep a replica from catching up.
            1 if is_audit_phase => audit.throttled_reassignment().await,
            2 => audit.any_reassignment().await,
        });
        if completed.is_none() {
            abandoned_at = Some(client.true_now());
        }
    }
}

impl Audit<'_> {
    fn values(&mut self, count: u64) -> Vec<Value> {
        let next = |_| {
            self.value.counter += 1;
            *self.value
        };
        (0..count).map(next).collect()
    }

    /// Produces one record until the result is `expected`.
    async fn produce_until(
        &mut self,
        what: &str,
        len: usize,
        ahead_ms: i64,
        expected: ErrorCode,
    ) -> Option<()> {
        let timeout = Timeout::of_ms(self.client, APPLY_MS);
        loop {
            let values = self.values(1);
            let batch = self.log.batch(
                BatchBuilder::produced(),
                values,
                len,
                self.client.runtime.wall_ms() + ahead_ms,
            );
            let (found, _) = self.log.produce(self.client, batch).await?;
            if !timeout.waits(self.client, found == expected).await {
                return self.round.timed().expect(self.client, what, found, expected);
            }
        }
    }

    /// Sets or deletes a config.
    async fn configure(&mut self, key: ConfigKey<'_>, value: Option<impl ToString>) -> Option<()> {
        let ConfigKey { resource_type, name, config } = key;
        let value = value.map(|value| value.to_string());
        let request = config_admin::alter_request(resource_type, name, &[(config, value.as_deref())]);
        let response = call(self.client, &mut self.log.session, 0, &request).await?;
        let found = verdict(response.responses.first()?.error_code)?;
        self.round.expect(self.client, &format!("a change of {config}"), found, ErrorCode::None)
    }

    /// A topic's config overrides its leader's, which overrides the cluster's. Deleting one uncovers the
    /// next.
    async fn config_levels(&mut self) -> Option<()> {
        let (topic, leader) = (self.log.topic.name.clone(), self.leader()?.to_string());
        let levels = [
            ConfigKey::topic(topic.as_str(), "message.timestamp.after.max.ms"),
            ConfigKey::broker(leader.as_str(), "log.message.timestamp.after.max.ms"),
            ConfigKey::broker("", "log.message.timestamp.after.max.ms"),
        ];
        let mut model = [None; 3];
        for level in levels {
            self.configure(level, None::<i64>).await?;
        }
        for _ in 0..6 {
            let level = self.client.stream.index(levels.len());
            let new = self.client.stream.between(2, 5) as i64 * 10 * MINUTE_MS;
            model[level] = model[level].xor(Some(new));
            self.configure(levels[level], model[level]).await?;
            let limit = model.iter().flatten().next().copied().unwrap_or(AFTER_MAX_MS);
            let what = |side| {
                format!("a timestamp {side} the limit, with {model:?} at topic, broker and cluster level")
            };
            self.produce_until(&what("below"), 0, limit - 5 * MINUTE_MS, ErrorCode::None).await?;
            self.produce_until(&what("above"), 0, limit + 5 * MINUTE_MS, ErrorCode::InvalidTimestamp).await?;
        }
        Some(())
    }

    /// `max.message.bytes` applies to new batches. The limit stays below a batch that is in the log.
    async fn size_limit(&mut self) -> Option<()> {
        let topic = self.log.topic.name.clone();
        self.configure(ConfigKey::topic(&topic, "max.message.bytes"), None::<i64>).await?;
        self.produce_until("a large batch without a limit", 1_500, 0, ErrorCode::None).await?;
        self.configure(ConfigKey::topic(&topic, "max.message.bytes"), Some(1_000)).await?;
        self.produce_until("a batch above max.message.bytes", 1_500, 0, ErrorCode::MessageTooLarge).await
    }

    /// Sends DeleteRecords and records the operation.
    async fn delete(&mut self, to: i64) -> Option<ErrorCode> {
        Some(self.log.delete(self.client, to, to, REQUEST_MS - 1_000).await?.0)
    }

    async fn earliest(&mut self) -> Option<i64> {
        self.log.session.offset(self.client, &self.log.topic, 0, EARLIEST).await
    }

    /// DeleteRecords accepts every offset up to the high watermark, and never moves the log start back.
    async fn delete_records(&mut self, abandoned_at: Option<Instant>) -> Option<()> {
        self.round = self.round.after(abandoned_at);
        let values = self.values(3);
        let batch =
            self.log.batch(BatchBuilder::produced(), values.clone(), 0, self.client.runtime.wall_ms());
        let (found, base) = self.log.produce(self.client, batch).await?;
        self.round.expect(self.client, "a small batch", found, ErrorCode::None)?;
        let start = self.earliest().await?;
        let to = [start / 2, base, base + 1, base + 2, base + 3, base + 4][self.client.stream.index(6)];
        let (what, is_valid) =
            (format!("DeleteRecords to {to} in a log from {start} to {}", base + 3), to <= base + 3);
        let found = self.delete(to).await?;
        self.round.expect(
            self.client,
            &what,
            found,
            if is_valid { ErrorCode::None } else { ErrorCode::OffsetOutOfRange },
        )?;
        let (found, start) = (self.earliest().await?, if is_valid { start.max(to) } else { start });
        self.round.expect(self.client, &format!("the earliest offset after {what}"), found, start)?;
        if start > 0 {
            let found = self.log.read(self.client, start - 1).await?;
            self.round.expect(
                self.client,
                "a fetch below the log start",
                found,
                Err(ErrorCode::OffsetOutOfRange),
            )?;
        }
        let (from, kept) = (start.max(base), values[(start - base).clamp(0, 3) as usize..].to_vec());
        let found = self.log.read(self.client, from).await?;
        self.round.expect(self.client, &format!("the records after {what}"), found, Ok(kept))
    }

    /// A leader recognizes a retry even if its records are deleted, and rejects gaps and stale epochs.
    async fn idempotence(&mut self) -> Option<()> {
        let id = ProducerId(init_producer_id(self.client).await?);
        let batches = [(0, 0), (0, 5), (1, 0), (0, 1)].map(|(epoch, sequence)| {
            let values = self.values(1);
            self.log.batch(
                BatchBuilder::produced().producer(id, epoch, sequence),
                values,
                0,
                self.client.runtime.wall_ms(),
            )
        });
        let [first, after_gap, next_epoch, stale_epoch] = batches;
        let (found, base) = self.log.produce(self.client, first.clone()).await?;
        self.round.expect(self.client, "a producer's first batch", found, ErrorCode::None)?;
        if self.client.stream.chance(700_000) {
            self.delete(base + 1).await?;
        }
        let found = self.log.produce(self.client, first).await?;
        self.round.expect(self.client, "a retry", found, (ErrorCode::None, base))?;
        for (what, batch, expected) in [
            ("a batch after a sequence gap", after_gap, ErrorCode::OutOfOrderSequenceNumber),
            ("the first batch of a new producer epoch", next_epoch, ErrorCode::None),
            ("a batch of a stale producer epoch", stale_epoch, ErrorCode::InvalidProducerEpoch),
        ] {
            let (found, _) = self.log.produce(self.client, batch).await?;
            self.round.expect(self.client, what, found, expected)?;
        }
        Some(())
    }

    /// Starts a reassignment, or cancels it with `None`, and records the operation.
    async fn reassign(&mut self, replicas: Option<Vec<i32>>) -> Option<ErrorCode> {
        let name = self.log.topic.name.clone();
        let op = self.client.invoke(Call::MovePartition {
            topic: name.clone(),
            partition: 0,
            brokers: replicas.clone(),
        });
        let partitions = vec![ReassignablePartition { partition_index: 0, replicas }];
        let request = AlterPartitionReassignmentsRequest {
            topics: vec![ReassignableTopic { name, partitions }],
            timeout_ms: REQUEST_MS as i32,
            allow_replication_factor_change: true,
        };
        let response = call(self.client, &mut self.log.session, 0, &request).await;
        let result = response.as_ref().and_then(|response| response.responses.first()?.partitions.first());
        match result.map(|result| result.error_code) {
            Some(0) => self.client.ok(op, Reply::Done),
            found => self.client.info(op, found.map_or("no response".into(), code)),
        }
        // An administrator cordons one directory of a broker, and a fault may take away the others.
        let is_cordoned = self.client.settings().log_dir_paths().len() > 1
            && result?.error_message.as_ref().is_some_and(|message| message.contains("cordoned"));
        verdict(result?.error_code).filter(|_| !is_cordoned)
    }

    /// The ID of the connected broker.
    fn leader(&self) -> Option<i32> {
        let context = &self.client.context;
        Some(context.ids[context.brokers.iter().position(|addr| *addr == self.log.session.addr())?])
    }

    async fn any_reassignment(&mut self) -> Option<()> {
        let (count, cancels) =
            (self.client.stream.between(2, 3) as usize, self.client.stream.chance(400_000));
        self.reassignment(count, cancels).await
    }

    /// The traffic of in-sync followers does not count against the replication throttle.
    async fn throttled_reassignment(&mut self) -> Option<()> {
        self.reassignment(2, false).await?;
        let (topic, leader) = (self.log.topic.name.clone(), self.leader()?.to_string());
        let replicas = ConfigKey::topic(topic.as_str(), "leader.replication.throttled.replicas");
        self.configure(ConfigKey::broker(&leader, "leader.replication.throttled.rate"), Some(THROTTLE_RATE))
            .await?;
        self.configure(replicas, Some("*")).await?;
        // At the throttled rate, these bytes would take longer than the reassignment may.
        for _ in 0..40 {
            self.produce_until("a small batch", THROTTLE_RATE, 0, ErrorCode::None).await?;
        }
        let end = self.log.session.offset(self.client, &self.log.topic, 0, LATEST).await?;
        self.delete(end - 1).await?;
        self.reassignment(3, false).await?;
        self.configure(replicas, None::<&str>).await
    }

    /// A reassignment ends with exactly its target replicas, all in sync. The leader stays one of them, so
    /// that no leader change suspends the time limits of other auditors.
    async fn reassignment(&mut self, count: usize, cancels: bool) -> Option<()> {
        let mut target = vec![self.leader()?];
        let mut others: Vec<i32> =
            self.client.context.ids.iter().copied().filter(|id| *id != target[0]).collect();
        while target.len() < count && !others.is_empty() {
            target.push(others.swap_remove(self.client.stream.index(others.len())));
        }
        let found = self.reassign(Some(target.clone())).await?;
        self.round.expect(self.client, "a reassignment", found, ErrorCode::None)?;
        if cancels {
            return self.reassign(None).await.map(drop);
        }
        let (timeout, mut sorted) = (Timeout::of_ms(self.client, REASSIGN_MS), target.clone());
        sorted.sort_unstable();
        let expected = (target, sorted);
        loop {
            let metadata = self.log.session.refresh(self.client).await.ok()?;
            let topic = metadata.topics.into_iter().find(|topic| topic.topic_id == self.log.topic.id.0)?;
            let mut partition = topic.partitions.into_iter().next()?;
            partition.isr_nodes.sort_unstable();
            let found = (partition.replica_nodes, partition.isr_nodes);
            if !timeout.waits(self.client, found == expected).await {
                return self.round.timed().expect(
                    self.client,
                    "the replicas and the ISR after a reassignment",
                    found,
                    expected,
                );
            }
        }
    }
}
