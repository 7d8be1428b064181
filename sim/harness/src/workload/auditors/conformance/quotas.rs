//! Sets byte rate quotas on random entities, and predicts which one applies to a client ID.
//!
//! One request always exceeds the low rate and never the high one, whatever the client sent before. The
//! entity that must apply gets one of the rates, and all others get the other.

use super::{append, create, expect, one_record, produce_request, verdict};
use crate::workload::auditors::rounds::{OwnLog, Timeout};
use crate::workload::auditors::{Client, Session, call};
use client::single::{self, FetchLimits, Topic};
use model::{Offset, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, OpData, RequestedEntryData,
};
use records::batch::BatchBuilder;
use sim_checkers::checkers::admin::conformance::{QUOTA_ENTITIES, SHARED_QUOTAS};
use sim_scenario::scenario::security::is_secured;
use std::net::SocketAddr;

const PRODUCER_RATE: &str = "producer_byte_rate";
const CONSUMER_RATE: &str = "consumer_byte_rate";
const LOW: f64 = 1.0;
const HIGH: f64 = 1e12;
const VALUE_BYTES: usize = 500;
/// The smallest request stays within this rate, and [`BURST_BYTES`] exceed it for almost a minute.
const SHARED_RATE: f64 = 300.0;
const BURST_BYTES: usize = 20_000;
/// The client ID that entities name.
const CLIENT_ID: &str = "limited client/1";
/// Time limit for a quota change to reach the leader.
const APPLY_MS: u64 = 10_000;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 };

/// The user or the client ID of an entity.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Part {
    Named,
    Default,
    Absent,
}

/// The user and the client ID of each entity, in Kafka's order of precedence.
const ENTITIES: [(Part, Part); 8] = [
    (Part::Named, Part::Named),
    (Part::Named, Part::Default),
    (Part::Named, Part::Absent),
    (Part::Default, Part::Named),
    (Part::Default, Part::Default),
    (Part::Default, Part::Absent),
    (Part::Absent, Part::Named),
    (Part::Absent, Part::Default),
];

/// The rate of each entity that has one.
type Rates = [Option<f64>; ENTITIES.len()];

pub(super) async fn check(client: &mut Client) -> Option<()> {
    let mut log = create(client, "conformance-quotas", &[]).await?;
    append(client, &mut log, one_record(BatchBuilder::produced(), 1, VALUE_BYTES), 0).await?;
    let leader = log.session.addr();
    if client.stream.chance(400_000) {
        check_sharing(client, &mut log).await?;
    }
    for client_id in [Some(CLIENT_ID), None, Some(CLIENT_ID), Some(""), Some(CLIENT_ID), Some("other")] {
        let stream = &mut client.stream;
        let key = if stream.chance(500_000) { PRODUCER_RATE } else { CONSUMER_RATE };
        let (own, others) = if stream.chance(600_000) { (LOW, HIGH) } else { (HIGH, LOW) };
        let first = stream.index(ENTITIES.len());
        let mut rates: Rates =
            std::array::from_fn(|at| (at >= first && stream.chance(750_000)).then_some(others));
        let applies = (0..ENTITIES.len()).find(|at| {
            rates[*at].is_some() && (ENTITIES[*at].1 != Part::Named || client_id == Some(CLIENT_ID))
        });
        if let Some(at) = applies {
            rates[at] = Some(own);
        }
        alter(client, &mut log.session, key, rates).await?;
        let (expected, timeout) = (applies.is_some() && own < others, Timeout::of_ms(client, APPLY_MS));
        let mut found = is_throttled(client, leader, &log.topic, key, client_id, VALUE_BYTES).await?;
        while timeout.waits(client, found == expected).await {
            found = is_throttled(client, leader, &log.topic, key, client_id, VALUE_BYTES).await?;
        }
        let set: Vec<_> = ENTITIES.iter().zip(rates).filter_map(|(it, rate)| Some((it, rate?))).collect();
        let what = format!("client ID {client_id:?} is throttled, with {key} by user and client ID {set:?}");
        expect(client, QUOTA_ENTITIES, &what, found, expected)?;
    }
    for key in [PRODUCER_RATE, CONSUMER_RATE] {
        alter(client, &mut log.session, key, Rates::default()).await?;
    }
    Some(())
}

/// One client ID exceeds a quota. Another one is then throttled only if the entity has no client ID.
async fn check_sharing(client: &mut Client, log: &mut OwnLog) -> Option<()> {
    let (at, leader) = (client.stream.index(ENTITIES.len()), log.session.addr());
    let rates = std::array::from_fn(|it| (it == at).then_some(SHARED_RATE));
    alter(client, &mut log.session, PRODUCER_RATE, rates).await?;
    let timeout = Timeout::of_ms(client, APPLY_MS);
    while !is_throttled(client, leader, &log.topic, PRODUCER_RATE, Some(CLIENT_ID), BURST_BYTES).await? {
        if !timeout.waits(client, false).await {
            return expect(client, SHARED_QUOTAS, "a burst is throttled", false, true);
        }
    }
    let found = is_throttled(client, leader, &log.topic, PRODUCER_RATE, Some("second"), 0).await?;
    let what = format!("two client IDs share the quota of {:?}", ENTITIES[at]);
    expect(client, SHARED_QUOTAS, &what, found, ENTITIES[at].1 == Part::Absent)
}

/// The name of the client's user in a quota entity.
pub(super) fn user(client: &Client) -> &'static str {
    if client.recorder().conditions(|run| is_secured(&run.configs)) { client.user } else { "ANONYMOUS" }
}

/// Sets or removes one quota of every entity. The other quota stays, and must have no effect on this one.
async fn alter(client: &Client, session: &mut Session, key: &str, rates: Rates) -> Option<()> {
    let user = user(client);
    let mut entries = Vec::new();
    for ((of_user, of_client), rate) in ENTITIES.into_iter().zip(rates) {
        let entity = [("user", of_user, user), ("client-id", of_client, CLIENT_ID)]
            .into_iter()
            .filter(|(_, part, _)| *part != Part::Absent)
            .map(|(kind, part, name)| EntityData {
                entity_type: kind.into(),
                entity_name: (part == Part::Named).then(|| name.into()),
            })
            .collect();
        let ops = vec![OpData { key: key.into(), value: rate.unwrap_or_default(), remove: rate.is_none() }];
        entries.push(RequestedEntryData { entity, ops });
    }
    let response =
        call(client, session, 0, &AlterClientQuotasRequest { entries, validate_only: false }).await?;
    let found: Vec<ErrorCode> =
        response.entries.iter().map(|it| verdict(it.error_code)).collect::<Option<_>>()?;
    expect(
        client,
        QUOTA_ENTITIES,
        "the results of AlterClientQuotas",
        found,
        vec![ErrorCode::None; ENTITIES.len()],
    )
}

/// Sends one request on a new connection, because the broker stops reading a throttled one.
async fn is_throttled(
    client: &mut Client,
    leader: SocketAddr,
    topic: &Topic,
    key: &str,
    client_id: Option<&str>,
    value_bytes: usize,
) -> Option<bool> {
    let mut session = Session::open_at(client, leader).await?;
    session.connection.set_client_id(client_id);
    let throttle_ms = if key == PRODUCER_RATE {
        let request = produce_request(topic, one_record(BatchBuilder::produced(), 1, value_bytes));
        call(client, &mut session, 0, &request).await?.throttle_time_ms
    } else {
        let request = single::fetch(topic, PartitionIndex(0), Offset(0), LIMITS);
        call(client, &mut session, 0, &request).await?.throttle_time_ms
    };
    Some(throttle_ms > 0)
}
