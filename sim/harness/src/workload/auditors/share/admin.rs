//! The admin requests for the share group: its configs and its start offsets.

use super::super::{Client, Session, call};
use super::{GROUP, dead_letters};
use crate::workload::{config_admin, coordinators};
use protocol::ErrorCode;
use protocol::messages::alter_share_group_offsets::{self as alter, AlterShareGroupOffsetsRequest};
use protocol::messages::delete_share_group_offsets::{self as delete, DeleteShareGroupOffsetsRequest};
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
};
use sim_checkers::checkers::membership::Partition;
use std::collections::BTreeMap;

/// `ConfigResource.Type`.
pub(in super::super) const GROUP_RESOURCE: i8 = 32;
/// The first DescribeShareGroupOffsets version with the lag.
const LAG_FROM: i16 = 1;

/// Sets the group's `share.auto.offset.reset`, its isolation level and its dead-letter topic.
pub(crate) async fn configure(client: &mut Client, read_committed: bool) -> Result<(), String> {
    let reset = if client.settings().share_starts_at_latest() { "latest" } else { "earliest" };
    while let Some(mut session) = Session::open(client).await {
        if set_configs(client, &mut session, GROUP.id(), reset, read_committed).await.is_some()
            && dead_letters::configure(client, &mut session).await.is_some()
        {
            return Ok(());
        }
        client.rest_ms(100).await;
    }
    Err("its configs cannot be set".into())
}

/// Makes one attempt to set the first two for any group. Returns `None` on any error.
pub(in super::super) async fn set_configs(
    client: &Client,
    session: &mut Session,
    group: &str,
    reset: &str,
    read_committed: bool,
) -> Option<()> {
    let isolation = if read_committed { "read_committed" } else { "read_uncommitted" };
    let configs = [("share.auto.offset.reset", reset), ("share.isolation.level", isolation)];
    alter_configs(client, session, group, configs).await
}

pub(super) async fn alter_configs(
    client: &Client,
    session: &mut Session,
    group: &str,
    configs: [(&str, &str); 2],
) -> Option<()> {
    let request = config_admin::alter_request(GROUP_RESOURCE, group, &configs.map(|it| (it.0, Some(it.1))));
    (call(client, session, 0, &request).await?.responses.first()?.error_code == 0).then_some(())
}

/// The start offset and the lag of each partition that has state. `kept` has the connection to the
/// coordinator until a request fails.
pub(super) async fn describe(
    client: &mut Client,
    kept: &mut Option<Session>,
) -> Option<BTreeMap<Partition, (i64, i64)>> {
    let mut session = match kept.take() {
        Some(session) => session,
        None => coordinators::session(client, GROUP.id()).await?,
    };
    let groups = vec![DescribeShareGroupOffsetsRequestGroup { group_id: GROUP.id().into(), topics: None }];
    let mut response =
        call(client, &mut session, LAG_FROM, &DescribeShareGroupOffsetsRequest { groups }).await?;
    let group = response.groups.pop()?;
    *kept = (group.error_code == 0).then_some(session);
    let mut offsets = BTreeMap::new();
    for topic in group.topics {
        for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
            offsets.insert((topic.topic_name.clone(), it.partition_index), (it.start_offset, it.lag));
        }
    }
    Some(offsets)
}

/// Sets the start offset of a partition. Returns `None` on any error.
pub(in super::super) async fn reset(
    client: &mut Client,
    group: &str,
    (topic, index): &Partition,
    start_offset: i64,
) -> Option<()> {
    let mut session = coordinators::session(client, group).await?;
    let partitions =
        vec![alter::AlterShareGroupOffsetsRequestPartition { partition_index: *index, start_offset }];
    let topics = vec![alter::AlterShareGroupOffsetsRequestTopic { topic_name: topic.clone(), partitions }];
    let request = AlterShareGroupOffsetsRequest { group_id: group.into(), topics };
    let response = call(client, &mut session, 0, &request).await?;
    (response.responses.first()?.partitions.first()?.error_code == 0).then_some(())
}

/// Deletes the state of a topic. Returns `None` unless the topic has no state afterwards.
pub(super) async fn delete(client: &mut Client, topic: &str) -> Option<()> {
    let mut session = coordinators::session(client, GROUP.id()).await?;
    let topics = vec![delete::DeleteShareGroupOffsetsRequestTopic { topic_name: topic.into() }];
    let request = DeleteShareGroupOffsetsRequest { group_id: GROUP.id().into(), topics };
    let code = call(client, &mut session, 0, &request).await?.responses.first()?.error_code;
    matches!(ErrorCode::from_code(code), ErrorCode::None | ErrorCode::UnknownTopicOrPartition).then_some(())
}
