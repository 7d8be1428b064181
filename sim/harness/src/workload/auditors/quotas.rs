//! An auditor that sets a byte rate quota for its own client ID, produces or fetches as fast as the broker
//! lets it, and removes the quota.

use super::{Client, Session, batch_of, call, leader_session, produce};
use client::single::{self, FetchLimits, Topic};
use model::{Offset, PartitionIndex};
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, OpData, RequestedEntryData,
};
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::audits::quotas::{Charged, QuotaUse};
use sim_checkers::history::Value;
use sim_checkers::time::whole_ms;

const PRODUCER_RATE: &str = "producer_byte_rate";
const CONSUMER_RATE: &str = "consumer_byte_rate";
/// The requests of one round. Each moves one second's worth of the quota, and the default window is 11 s.
const REQUESTS: usize = 15;
/// The longest time for which a broker stops reading the connection.
const THROTTLE_MAX_MS: u64 = 3_000;
/// A fetch returns one batch.
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 };

/// The state of one round.
struct Round<'a> {
    session: Session,
    topic: Topic,
    partition: i32,
    bytes_per_s: u64,
    /// The value that was produced last.
    value: &'a mut Value,
    /// Its offset.
    offset: i64,
}

pub(super) async fn run(mut client: Client, number: u32) {
    let mut value = Value { client: number, counter: 0 };
    // An earlier process with this client ID may have left a quota change in a throttled connection.
    client.rest_ms(2 * THROTTLE_MAX_MS).await;
    while let Some((name, partition)) = client.any_partition().filter(|_| !client.over()) {
        client.next_operation().await;
        let Some((session, topic)) = leader_session(&mut client, &name, partition).await else { continue };
        let key = if client.stream.chance(500_000) { PRODUCER_RATE } else { CONSUMER_RATE };
        let bytes_per_s = client.stream.between(1_000, 2_000);
        let mut round = Round { session, topic, partition, bytes_per_s, value: &mut value, offset: 0 };
        // After an error the quota stays, and the next round replaces it.
        let _ = round.run(&client, key).await;
    }
}

impl Round<'_> {
    async fn run(&mut self, client: &Client, key: &'static str) -> Option<()> {
        let began = client.true_now();
        self.set_quota(client, None).await?;
        self.transfer(client, PRODUCER_RATE).await?;
        self.set_quota(client, Some(key)).await?;
        let mut requests = Vec::new();
        for _ in 0..REQUESTS {
            requests.push(self.transfer(client, key).await?);
        }
        self.set_quota(client, None).await?;
        let throttle_after_ms = self.transfer(client, key).await?.throttle_ms;
        let used = QuotaUse { key, bytes_per_s: self.bytes_per_s, requests, throttle_after_ms };
        client.observed(began, Observation::QuotaUse(used));
        Some(())
    }

    /// Sets the quota `limited` and removes the other.
    async fn set_quota(&mut self, client: &Client, limited: Option<&str>) -> Option<()> {
        let entity =
            vec![EntityData { entity_type: "client-id".into(), entity_name: Some(client.name.clone()) }];
        let op = |key: &str| OpData {
            key: key.into(),
            value: self.bytes_per_s as f64,
            remove: limited != Some(key),
        };
        let entries = vec![RequestedEntryData { entity, ops: vec![op(PRODUCER_RATE), op(CONSUMER_RATE)] }];
        let request = AlterClientQuotasRequest { entries, validate_only: false };
        let response = call(client, &mut self.session, 0, &request).await?;
        (response.entries.first()?.error_code == 0).then_some(())
    }

    /// Produces a record, or fetches the last one.
    async fn transfer(&mut self, client: &Client, key: &str) -> Option<Charged> {
        let began = client.true_now();
        let (bytes, throttle_ms) = if key == PRODUCER_RATE {
            // In a compacted topic, only odd counters belong to deleted keys.
            self.value.counter += 2;
            let (len, now) = (self.bytes_per_s as usize, client.runtime.wall_ms());
            let batch = batch_of(BatchBuilder::produced(), &self.topic, *self.value, len, now);
            let (bytes, tp) = (batch.len(), (&self.topic, self.partition));
            let (offset, throttle_ms) = produce(client, &mut self.session, tp, *self.value, batch).await?;
            self.offset = offset;
            (bytes, throttle_ms)
        } else {
            let request =
                single::fetch(&self.topic, PartitionIndex(self.partition), Offset(self.offset), LIMITS);
            let response = call(client, &mut self.session, 0, &request).await?;
            let data = single::fetched(&response);
            if data.is_some_and(|data| data.error_code != 0) {
                return None;
            }
            (data.map_or(0, |data| data.records.len()), response.throttle_time_ms)
        };
        let took_ms = whole_ms(client.true_now() - began);
        Some(Charged { bytes: bytes as u64, took_ms, throttle_ms: u64::try_from(throttle_ms).ok()? })
    }
}
