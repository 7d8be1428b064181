//! An auditor that commits one offset for each of a few groups without members, and then watches the offsets.
//!
//! OffsetCommit versions 2 to 4 carry a retention time, so an offset can expire within seconds while those of
//! other clients keep the broker's `offsets.retention.minutes`.

use super::groups::EXPIRING;
use super::{Client, REQUEST_MS};
use crate::workload::coordinators;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use sim_checkers::checkers::audits::Observation;

/// The number of groups that the auditor commits for in each phase.
const GROUPS: u64 = 8;
/// The retention time that selects the broker's.
const BROKER_RETENTION: i64 = -1;

pub(super) async fn run(mut client: Client, number: u32) {
    // In the audit phase, the auditor also watches the groups of the fault phase.
    let mut groups = GROUPS * u64::from(number % 2);
    let groups_max = groups + GROUPS;
    while !client.over() {
        client.next_operation().await;
        if groups == 0 || groups < groups_max && client.stream.chance(200_000) {
            let group = format!("{}-{groups}-{EXPIRING}", client.name);
            groups += 1;
            commit(&mut client, group).await;
        } else {
            let group = format!("{}-{}-{EXPIRING}", client.name, client.stream.below(groups));
            fetch(&mut client, group).await;
        }
    }
}

async fn commit(client: &mut Client, group: String) -> Option<()> {
    let mut session = coordinators::session(client, &group).await?;
    let retention_time_ms = weighted!(client.stream, {
        1 => BROKER_RETENTION,
        1 => client.stream.between(1, 5_000) as i64,
        2 => client.stream.between(5_000, 120_000) as i64,
    });
    let partition = OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() };
    let topic = OffsetCommitRequestTopic {
        name: client.name.clone(),
        partitions: vec![partition],
        ..Default::default()
    };
    let request = OffsetCommitRequest {
        group_id: group.clone(),
        generation_id_or_member_epoch: -1,
        retention_time_ms,
        topics: vec![topic],
        ..Default::default()
    };
    let (version, began) = (client.stream.between(2, 4) as i16, client.true_now());
    let response = session.connection.call(version, &request, client.after_ms(REQUEST_MS)).await.ok()?;
    response.topics.first()?.partitions.first().filter(|result| result.error_code == 0)?;
    let retention_ms = u64::try_from(retention_time_ms).ok();
    client.observed(began, Observation::OffsetCommitted { group, retention_ms });
    Some(())
}

async fn fetch(client: &mut Client, group: String) -> Option<()> {
    let (mut session, began) = (coordinators::session(client, &group).await?, client.true_now());
    let offsets = coordinators::fetch_all(client, &mut session, &group).await?;
    let found = offsets.iter().any(|(.., offset)| *offset >= 0);
    client.observed(began, Observation::OffsetFetched { group, found });
    Some(())
}
