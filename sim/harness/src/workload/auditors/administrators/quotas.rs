//! Sets and removes the quotas of the producers, consumers and group members.
//!
//! Each entity has a client ID, so a quota that stays does not slow down the harness or the auditors.

use super::super::{Client, Session, call};
use super::Targets;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, OpData, RequestedEntryData,
};
use sim_scenario::scenario::ClientKind;
use sim_scenario::scenario::security::{WORKLOAD, is_secured};

pub(super) async fn alter(client: &mut Client, session: &mut Session, targets: &Targets) -> Option<()> {
    let target = client.stream.pick(&targets.clients)?;
    let user =
        if client.recorder().conditions(|run| is_secured(&run.configs)) { WORKLOAD } else { "ANONYMOUS" };
    let mut entity =
        vec![EntityData { entity_type: "client-id".into(), entity_name: Some(target.name.clone()) }];
    if client.random_flag() {
        entity.push(EntityData {
            entity_type: "user".into(),
            entity_name: client.random_flag().then(|| user.into()),
        });
    }
    let mut keys = vec!["consumer_byte_rate", "request_percentage"];
    // With `acks=0`, no response would show the checkers that the producer is throttled.
    if !matches!(target.kind, ClientKind::Producer { .. }) {
        keys.push("producer_byte_rate");
    }
    let op = |key: &str| OpData {
        key: key.into(),
        value: f64::from(1_000 << client.stream.below(5)),
        remove: client.stream.chance(300_000),
    };
    let entries = vec![RequestedEntryData { entity, ops: keys.into_iter().map(op).collect() }];
    let request = AlterClientQuotasRequest { entries, validate_only: client.stream.chance(100_000) };
    call(client, session, 0, &request).await.map(drop)
}
