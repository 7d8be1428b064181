//! Produces with acks=all during an outage: to the healthy brokers, which must acknowledge, and to the
//! cut-off ones, which must not.

use super::owed::{Owed, healthy_in_sync, owed};
use super::{Majority, REQUEST_TIMEOUT_MS};
use crate::workload::{Poll, Session, code};
use client::single::{self, FetchLimits, Topic};
use model::{PartitionIndex, PartitionKey, Timestamp};
use protocol::ErrorCode;
use protocol::messages::produce::ProduceRequest;
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::{Attempt, Finding};
use sim_checkers::history::{COMPACTED, Call, Reply, Value, definite};

/// The producer number in the values. No client of a workload has it.
const PRODUCER: u32 = 999_999;
/// Counters advance by this much, so that no value is one of a pair with a tombstone.
const COUNTER_STEP: u64 = 2;
/// The timeout that a produce request states.
const PRODUCE_TIMEOUT_MS: i32 = 2_000;
/// Maximum number of partitions that are written on each cut-off broker.
const CUT_OFF_WRITES_MAX: usize = 2;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 16 };

/// Errors for records that the topic's configs do not permit.
const INVALID: [ErrorCode; 3] =
    [ErrorCode::MessageTooLarge, ErrorCode::RecordListTooLarge, ErrorCode::InvalidTimestamp];

impl Majority {
    /// Makes one attempt to produce a record and fetch it, if the partition must be available.
    pub(super) async fn write(&mut self, name: &str, index: i32) -> Result<(), String> {
        let mut session = self.any_healthy().await?;
        let topics = self.describe(&mut session).await?;
        let Some(partition) = topics.partition(name, index) else {
            let may_be_missing = !topics.complete || self.client.may_vanish(name);
            return if may_be_missing { Ok(()) } else { Err("is not in the metadata".into()) };
        };
        let leader = match owed(partition, &topics, &self.demands, &self.client.context.wiped) {
            Owed::Nothing => return Ok(()),
            Owed::Change(why) => return Err(why),
            Owed::Writes(leader) => leader,
        };
        let required = self.min_insync(name).unwrap_or(usize::MAX).min(partition.replica_nodes.len());
        if healthy_in_sync(partition, &self.demands) < required {
            return Ok(());
        }
        let mut session = self.connect(leader).await?;
        let topic = session.topic(name).cloned().ok_or(format!("is unknown to its leader {leader}"))?;
        let from = match self.produce(&mut session, &topic, index).await {
            Ok(base) => base,
            Err(Some(error)) if INVALID.iter().any(|invalid| *invalid as i16 == error) => return Ok(()),
            Err(error) => {
                let why = error.map_or("no response".to_string(), code);
                return Err(format!("accepts no produce with acks=all at its leader {leader}: {why}"));
            }
        };
        let assign =
            self.client.invoke(Call::Assign { topic: name.into(), partition: index, from, in_epochs: false });
        self.client.ok(assign, Reply::Done);
        match session.poll(&self.client, &topic, index, from, LIMITS).await {
            Poll::Read { next, .. } if next > from => Ok(()),
            _ => Err(format!("does not serve an acknowledged record at its leader {leader}")),
        }
    }

    /// A topic's `min.insync.replicas`; `None` if a client may have changed it.
    fn min_insync(&self, name: &str) -> Option<usize> {
        let spec = self.client.context.topics.iter().find(|topic| topic.name == name)?;
        let own = spec.configs.get("min.insync.replicas").and_then(|min| min.parse().ok());
        let is_unchanged = !self.client.recorder().reconfigured_topics().contains(&spec.name);
        is_unchanged.then(|| own.unwrap_or(self.demands.default_min_insync))
    }

    /// Produces to some of the partitions that a cut-off broker believes it leads, and reports each
    /// acknowledgement.
    pub(super) async fn produce_to_cut_off(&mut self, broker: i32, partitions: &[(String, i32)]) {
        let Ok(mut session) = self.connect(broker).await else { return };
        let led = partitions.iter().filter(|(name, index)| session.is_with_leader(name, *index));
        let led: Vec<_> =
            led.filter_map(|(name, index)| Some((session.topic(name)?.clone(), *index))).collect();
        for (topic, index) in led.into_iter().take(CUT_OFF_WRITES_MAX) {
            self.client.recorder().attempted(Attempt::FencedWrite);
            match self.produce(&mut session, &topic, index).await {
                Ok(_) => self.client.recorder().found(&Finding::Acknowledged {
                    broker,
                    partition: PartitionKey { topic: topic.id, index: PartitionIndex(index) },
                    request: "a produce with acks=all",
                    healthy: &self.demands.healthy,
                }),
                Err(Some(_)) => {}
                Err(None) => return,
            }
        }
    }

    /// Produces one record and records the operation. Returns its offset, or the error code if there is one.
    async fn produce(
        &mut self,
        session: &mut Session,
        topic: &Topic,
        index: i32,
    ) -> Result<i64, Option<i16>> {
        self.produced += 1;
        let (client, value) =
            (&self.client, Value { client: PRODUCER, counter: COUNTER_STEP * self.produced });
        let key = topic.name.starts_with(COMPACTED).then(|| value.key());
        let mut batch = BatchBuilder::produced();
        let timestamp = Timestamp(client.runtime.wall_ms());
        batch.push(timestamp, key.as_deref().map(str::as_bytes), Some(format!("{value} ").as_bytes()));
        let request = single::produce(topic, PartitionIndex(index), -1, PRODUCE_TIMEOUT_MS, batch.build());
        let call =
            Call::Produce { topic: topic.name.clone(), partition: index, acks: -1, values: vec![value] };
        let (op, version) = (client.invoke(call), session.highest::<ProduceRequest>());
        let response = session.connection.call(version, &request, client.after_ms(REQUEST_TIMEOUT_MS)).await;
        let Some(produced) = response.as_ref().ok().and_then(single::produced) else {
            client.info(op, "no response");
            return Err(None);
        };
        match produced.error_code {
            0 => {
                client.ok(op, Reply::Produced { base: produced.base_offset });
                return Ok(produced.base_offset);
            }
            error if definite(error) => client.fail(op, code(error)),
            error => client.info(op, code(error)),
        }
        Err(Some(produced.error_code))
    }
}
