//! Searches the other clients' topics by timestamp, at both isolation levels.

use super::super::lookups::{MAX_TIMESTAMP, MAX_TIMESTAMP_FROM};
use super::super::{Client, EARLIEST, LATEST, Session, call, leader_epoch};
use client::single;
use model::PartitionIndex;
use runtime::Runtime;
use sim_checkers::checkers::admin::admin_responses::SEARCHES;

/// Lists the earliest offset, searches, and lists the latest offset. The requests use one connection and one
/// leader epoch, so neither bound can decrease between them.
pub(super) async fn search(client: &mut Client, session: &mut Session) -> Option<()> {
    let metadata = session.refresh(client).await.ok()?;
    let (name, partition) = client.any_partition_led(session)?;
    let mut request = single::list_offsets(session.topic(&name)?, PartitionIndex(partition), EARLIEST);
    request.topics[0].partitions[0].current_leader_epoch = leader_epoch(&metadata, &name, partition)?;
    request.isolation_level = client.random_flag().into();
    let recent = client.runtime.wall_ms() - client.stream.below(1_000) as i64;
    let targets = [EARLIEST, 0, recent, MAX_TIMESTAMP, LATEST];
    let mut offsets = Vec::new();
    for target in targets {
        request.topics[0].partitions[0].timestamp = target;
        let response = call(client, session, MAX_TIMESTAMP_FROM, &request).await?;
        offsets.push(single::listed(&response).filter(|it| it.error_code == 0)?.offset);
    }
    let [earliest, found @ .., latest] = offsets.as_slice() else {
        unreachable!("each target has an offset")
    };
    let holds = found.iter().all(|offset| *offset == -1 || (*earliest..*latest).contains(offset));
    client.verify(SEARCHES, holds, || {
        let level = request.isolation_level;
        format!("{name}-{partition}: at isolation level {level}, ListOffsets for {targets:?} got {offsets:?}")
    });
    Some(())
}
