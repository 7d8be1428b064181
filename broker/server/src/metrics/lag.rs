//! Measures the lag of the groups that this broker coordinates, whatever their type.
//!
//! A share group's positions come from the share coordinators. They are stored, so they are also known while
//! the group has no members, and after a restart or a failover.

use crate::context::Context;
use controller::ClusterImage;
use coordinator::share_group::{ShareRequest, ShareResponse};
use coordinator::share_state::{SharePartitionKey, StateOperation, StoredState};
use coordinator::{GroupRequest, GroupResponse, GroupSummary, List};
use model::time::Duration;
use model::{BrokerId, CollectByInsert, Offset, PartitionIndex, PartitionKey};
use protocol::ErrorCode;
use shard::messages::LogStats;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum share-partitions whose state one measurement requests. The lag of the others is unknown.
const SHARE_PARTITIONS_MAX: usize = 50_000;
/// Timeout for the responses of all share coordinators.
const SHARE_STATE_TIMEOUT: Duration = Duration::from_secs(2);

/// The high watermarks that are known.
pub(crate) type Ends = BTreeMap<PartitionKey, Offset>;

/// The groups that this broker coordinates.
pub(crate) struct Groups {
    pub(crate) groups: Vec<Group>,
    /// False if a coordinator has stopped or is still loading.
    pub(crate) is_complete: bool,
}

/// A group with its positions, of which those of one topic are adjacent.
pub(crate) struct Group {
    pub(super) id: String,
    pub(super) members: usize,
    pub(super) is_share: bool,
    pub(crate) positions: Vec<Position>,
}

/// A group's position in one partition.
#[derive(Debug, PartialEq)]
pub(crate) struct Position {
    pub(super) topic: String,
    pub(super) index: PartitionIndex,
    /// The committed offset, or a share group's start offset. `None` if it is unknown.
    pub(super) offset: Option<i64>,
    /// The number of later records whose delivery is complete, if it is known. Only a share group has any.
    pub(super) completed: Option<i64>,
}

impl From<GroupSummary> for Group {
    fn from(GroupSummary { group, members, offsets }: GroupSummary) -> Group {
        // A negative offset means that there is none.
        let committed = offsets.into_iter().filter(|(_, _, offset)| offset.0 >= 0);
        let positions = committed.map(|(topic, index, offset)| Position {
            topic,
            index,
            offset: Some(offset.0),
            completed: Some(0),
        });
        Group { id: group, members, is_share: false, positions: positions.collect() }
    }
}

impl Position {
    /// The position of a share-partition, from the response of its share coordinator. There is none before
    /// the first fetch has set the start offset.
    pub(super) fn of_share(
        topic: &str,
        index: PartitionIndex,
        state: Result<StoredState, ErrorCode>,
    ) -> Option<Position> {
        let (offset, completed) = match state {
            Ok(state) if state.start_offset < 0 => return None,
            Ok(state) => {
                (Some(state.start_offset), (state.complete_count >= 0).then_some(state.complete_count.into()))
            }
            Err(_) => (None, None),
        };
        Some(Position { topic: topic.to_owned(), index, offset, completed })
    }

    /// The partition, unless it has been deleted.
    pub(crate) fn key(&self, image: &ClusterImage) -> Option<PartitionKey> {
        let topic = image.topic_named(&self.topic)?;
        topic.partition(self.index).map(|_| topic.key(self.index))
    }

    /// The number of offsets that the group has not processed, if it is known.
    pub(crate) fn lag(&self, image: &ClusterImage, ends: &Ends) -> Option<u64> {
        let lag = ends.get(&self.key(image)?)?.0.saturating_sub(self.offset?).saturating_sub(self.completed?);
        Some(lag.max(0).unsigned_abs())
    }
}

/// Queries this broker's group coordinators, and the share coordinators of their share groups.
pub(crate) async fn groups(context: &Context) -> Groups {
    let (mut groups, mut is_complete) = (Vec::new(), true);
    for pending in context.coordinators.broadcast(&GroupRequest::Survey).await {
        match pending.response().await.map(|response| response.body) {
            Ok(GroupResponse::Surveyed(surveyed)) => groups.extend(surveyed.into_iter().map(Group::from)),
            _ => is_complete = false,
        }
    }
    let mut share_ids = BTreeSet::new();
    let list = GroupRequest::List(List { types: vec!["share".to_owned()], ..List::default() });
    for pending in context.coordinators.broadcast(&list).await {
        match pending.response().await.map(|response| response.body) {
            Ok(GroupResponse::Listed(listed)) => share_ids.extend(listed.into_iter().map(|it| it.group)),
            _ => is_complete = false,
        }
    }
    groups.iter_mut().for_each(|group| group.is_share = share_ids.contains(&group.id));
    is_complete &= add_share_positions(context, &mut groups).await;
    Groups { groups, is_complete }
}

/// Returns false if the partitions of a share group are unknown.
async fn add_share_positions(context: &Context, groups: &mut [Group]) -> bool {
    let (image, mut keys, mut is_complete) = (context.image(), Vec::new(), true);
    for (at, group) in groups.iter().enumerate().filter(|(_, group)| group.is_share) {
        let describe = GroupRequest::Share(group.id.clone(), ShareRequest::Describe);
        let response = context.coordinators.send(&group.id, describe).await.response().await;
        let Ok(GroupResponse::Share(ShareResponse::Described(described))) = response.map(|it| it.body) else {
            is_complete = false;
            continue;
        };
        let id: Arc<str> = group.id.as_str().into();
        for (topic, indexes) in described.initialized {
            let Some(topic) = image.topic(topic) else { continue };
            let key =
                |index| SharePartitionKey { group: id.clone(), partition: topic.key(PartitionIndex(index)) };
            keys.extend(indexes.into_iter().map(|index| (at, &*topic.name, key(index))));
        }
    }
    if keys.is_empty() {
        return is_complete;
    }
    let summaries =
        keys.iter().take(SHARE_PARTITIONS_MAX).map(|(.., key)| (key.clone(), StateOperation::Summary));
    let summaries = summaries.collect();
    let service = context.shares.service(&context.settings).await;
    let mut states = service.call_all_until(summaries, context.now() + SHARE_STATE_TIMEOUT).await.into_iter();
    for (at, topic, key) in keys {
        let state = states.next().unwrap_or(Err(ErrorCode::CoordinatorNotAvailable));
        groups[at].positions.extend(Position::of_share(topic, key.partition.index, state));
    }
    is_complete
}

/// The high watermarks of the local logs that are current. A replica outside the ISR, or of a partition
/// without a leader, may have an old one, which would hide lag.
pub(crate) fn local_ends<'a>(
    image: &ClusterImage,
    me: BrokerId,
    logs: impl Iterator<Item = &'a LogStats>,
) -> Ends {
    let is_current = |key| image.partition(key).is_some_and(|it| it.leader.is_some() && it.isr.contains(&me));
    logs.filter(|log| is_current(log.partition))
        .map(|log| (log.partition, log.high_watermark))
        .collect_by_insert()
}

/// The partitions of the groups whose high watermarks must be requested from their leaders.
pub(crate) fn remote_partitions(
    image: &ClusterImage,
    groups: &[Group],
    local: &Ends,
) -> BTreeSet<PartitionKey> {
    let read = groups.iter().flat_map(|group| &group.positions).filter_map(|position| position.key(image));
    read.filter(|partition| !local.contains_key(partition)).collect_by_insert()
}
