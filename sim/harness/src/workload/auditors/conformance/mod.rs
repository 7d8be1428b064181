//! The clients of invariant I125. At the end of a run, they compare the healthy cluster with exact models.
//!
//! Their topics have one replica and no other client, so no prediction depends on the run's faults. Their
//! records are not in the history, because no read-back follows. A missing response or a retriable error ends
//! one model's requests without a verdict.

mod authorization;
mod entries;
mod fetches;
mod fixture;
mod invalid_batches;
mod log;
mod logins;
mod messages;
mod mutation_quota;
mod quotas;
mod required_acls;
mod retention;
mod revocation;
mod sequence_restarts;
mod tokens;
mod topic_limits;

use super::rounds::{self, OwnLog};
use super::{Client, PartitionInEpoch, REQUEST_MS, Session, call, leader_session, list_offset};
use crate::workload::topic_admin;
use bytes::Bytes;
use client::single::{self, Topic};
use model::{PartitionIndex, Timestamp};
use protocol::ErrorCode;
use protocol::messages::describe_quorum::DescribeQuorumRequest;
use protocol::messages::produce::{PartitionProduceResponse, ProduceRequest};
use records::batch::BatchBuilder;
use serde_json::json;
use sim_checkers::checkers::Rule;
use sim_checkers::checkers::admin::Observed;
use sim_checkers::checkers::admin::conformance::PRODUCE;
use sim_checkers::checkers::audits::Observation;
use sim_scenario::scenario::TopicSpec;
use sim_scenario::scenario::security::is_secured;
use std::fmt::Debug;

/// The first Produce version with zstd.
const PRODUCE_ZSTD_FROM: i16 = 7;
const RETRY_MS: u64 = 50;

/// Runs the models of request handling. To save CPU time, a run draws some of them.
pub(crate) async fn check_requests(mut client: Client) -> Option<()> {
    let client = &mut client;
    let is_secured = client.recorder().conditions(|run| is_secured(&run.configs));
    if client.stream.chance(400_000) {
        topic_limits::check(client).await;
    }
    (is_secured || client.stream.chance(500_000)).then_some(())?;
    let mut fixture = fixture::Fixture::create(client).await?;
    if entries::check(client, &mut fixture).await.is_some() {
        fetches::check(client, &mut fixture).await;
    }
    entries::check_offsets(client, &mut fixture).await;
    sequence_restarts::check(client, &mut fixture.log).await;
    if is_secured {
        tokens::check(client).await;
        authorization::check(client, &fixture).await;
        revocation::check(client, &mut fixture).await;
    }
    client.stream.chance(500_000).then_some(())?;
    mutation_quota::check(client, fixture).await
}

/// Runs the models of the log, logins and byte rate quotas.
pub(crate) async fn run(mut client: Client, has_steady_clocks: bool) {
    log::check(&mut client).await;
    logins::check(&mut client).await;
    if has_steady_clocks {
        retention::check(&mut client).await;
    }
    // This model is the last, because its quotas stay if it ends early.
    quotas::check(&mut client).await;
}

/// Reports a comparison with a model. Returns `None` if the result differs.
fn expect<T: PartialEq + Debug>(
    client: &Client,
    rule: Rule,
    what: &str,
    found: T,
    expected: T,
) -> Option<()> {
    let difference = (found != expected).then(|| format!("{what}: {found:?} instead of {expected:?}"));
    client.observed(client.true_now(), Observation::Admin(Observed::Conformance(rule, difference)));
    (found == expected).then_some(())
}

/// The error code of a response, unless the client must try again.
fn verdict(code: i16) -> Option<ErrorCode> {
    rounds::verdict(code)
        .filter(|code| !matches!(code, ErrorCode::OffsetNotAvailable | ErrorCode::LeaderNotAvailable))
}

/// Creates a topic with one partition, and waits until its leader serves it.
async fn create(client: &mut Client, name: &str, configs: &[(&str, String)]) -> Option<OwnLog> {
    create_from(client, TopicSpec::plain(name, 1, true), configs).await
}

async fn create_from(client: &mut Client, mut spec: TopicSpec, configs: &[(&str, String)]) -> Option<OwnLog> {
    let defaults = [
        ("cleanup.policy", "delete"),
        ("compression.type", "producer"),
        ("message.timestamp.type", "CreateTime"),
        ("min.insync.replicas", "1"),
        ("retention.ms", "-1"),
    ];
    spec.configs.extend(defaults.map(|(key, value)| (key.to_string(), value.to_string())));
    spec.configs.extend(configs.iter().map(|(key, value)| (key.to_string(), value.clone())));
    topic_admin::ensure_created(client, &spec).await?;
    while !client.over() {
        if let Some((session, topic)) = leader_session(client, &spec.name, 0).await {
            let mut log = OwnLog { session, topic };
            if offset(client, &mut log, super::LATEST).await.is_some() {
                return Some(log);
            }
        }
        client.rest_ms(RETRY_MS).await;
    }
    None
}

async fn offset(client: &Client, log: &mut OwnLog, timestamp: i64) -> Option<i64> {
    let led = PartitionInEpoch { topic: &log.topic, partition: 0, epoch: -1 };
    Some(list_offset(client, &mut log.session, led, timestamp).await?.offset)
}

/// The ID and the epoch of the active controller.
async fn quorum_leader(client: &mut Client, session: &mut Session) -> Option<(i32, i32)> {
    let request = json!({"topics": {"topic": "__cluster_metadata", "partitions": {}}});
    let response = messages::api::<DescribeQuorumRequest>()
        .send(client, &mut session.connection, &request)
        .await
        .filter(|it| !it.is_retriable())?;
    response.select("leader_id").parse().ok().zip(response.select("leader_epoch").parse().ok())
}

/// Builds a batch with one record, whose value has `len` bytes.
fn one_record(mut builder: BatchBuilder, timestamp: i64, len: usize) -> Bytes {
    let value = vec![b'a'; len];
    builder.push(Timestamp(timestamp), None, Some(value.as_slice()));
    builder.build()
}

fn produce_request(topic: &Topic, batch: Bytes) -> ProduceRequest {
    single::produce(topic, PartitionIndex(0), -1, REQUEST_MS as i32, batch)
}

/// Produces a valid batch, which must get the offset `end`.
async fn append(
    client: &Client,
    log: &mut OwnLog,
    batch: Bytes,
    end: i64,
) -> Option<PartitionProduceResponse> {
    let request = produce_request(&log.topic, batch);
    let response = call(client, &mut log.session, PRODUCE_ZSTD_FROM, &request).await?;
    let produced = single::produced(&response)?;
    let found = (verdict(produced.error_code)?, produced.base_offset);
    expect(client, PRODUCE, "the result of a valid batch", found, (ErrorCode::None, end))?;
    Some(produced.clone())
}
