//! ConsumerGroupHeartbeat and ShareGroupHeartbeat, with topic names in place of topic IDs.

use super::super::{Client, Session, call};
use super::warmups::Warmups;
use super::{Group, Subscription};
use model::Uuid;
use protocol::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, TopicPartitions};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use sim_checkers::checkers::membership::Partitions;
use std::collections::BTreeMap;

/// The first ConsumerGroupHeartbeat version with regular expressions.
const REGEX_FROM: i16 = 1;
/// The time that a member has to release partitions. It is at least the session timeout of a scenario.
pub(super) const REBALANCE_TIMEOUT_MS: u64 = 4_000;

/// A request. Fields that are `None` have not changed.
pub(super) struct Heartbeat<'a> {
    pub(super) member: &'a str,
    pub(super) instance: Option<&'a str>,
    pub(super) epoch: i32,
    pub(super) subscription: Option<&'a Subscription>,
    pub(super) owned: Option<&'a Partitions>,
    pub(super) warmups: &'a Warmups,
}

/// A response.
pub(super) struct Response {
    pub(super) error_code: i16,
    pub(super) epoch: i32,
    pub(super) assigned: Option<Partitions>,
}

impl Heartbeat<'_> {
    /// Returns `None` without a response, or if the broker's metadata lacks an assigned topic.
    pub(super) async fn send(
        &self,
        group: Group,
        client: &Client,
        session: &mut Session,
    ) -> Option<Response> {
        match group {
            Group::Consumer | Group::Mixed => self.send_consumer(group, client, session).await,
            Group::Share => self.send_share(client, session).await,
            Group::Streams => self.send_streams(client, session).await,
        }
    }

    /// Only a heartbeat with all fields has the rack.
    pub(super) fn rack(&self, client: &Client) -> Option<String> {
        self.subscription.and_then(|_| rack_of(client, self.member))
    }

    async fn send_consumer(&self, group: Group, client: &Client, session: &mut Session) -> Option<Response> {
        let mut owned = Vec::new();
        for (name, partitions) in self.owned.into_iter().flat_map(by_topic) {
            owned.push(TopicPartitions { topic_id: session.topic(name)?.id.0, partitions });
        }
        let request = ConsumerGroupHeartbeatRequest {
            group_id: group.id().into(),
            member_id: self.member.into(),
            member_epoch: self.epoch,
            instance_id: self.instance.map(str::to_owned),
            rack_id: self.rack(client),
            rebalance_timeout_ms: self.subscription.map_or(-1, |_| REBALANCE_TIMEOUT_MS as i32),
            subscribed_topic_names: self.subscription.map(|it| it.names.clone()),
            subscribed_topic_regex: self.subscription.map(Subscription::regex),
            server_assignor: self.subscription.and_then(|it| it.assignor).map(str::to_owned),
            topic_partitions: self.owned.map(|_| owned),
        };
        let response = call(client, session, REGEX_FROM, &request).await?;
        let topics = response
            .assignment
            .map(|it| it.topic_partitions.into_iter().map(|it| (it.topic_id, it.partitions)).collect());
        with_names(client, session, response.error_code, response.member_epoch, topics).await
    }

    async fn send_share(&self, client: &Client, session: &mut Session) -> Option<Response> {
        let request = ShareGroupHeartbeatRequest {
            group_id: Group::Share.id().into(),
            member_id: self.member.into(),
            member_epoch: self.epoch,
            rack_id: self.rack(client),
            subscribed_topic_names: self.subscription.map(Subscription::topics),
        };
        let response = call(client, session, 0, &request).await?;
        let topics = response
            .assignment
            .map(|it| it.topic_partitions.into_iter().map(|it| (it.topic_id, it.partitions)).collect());
        with_names(client, session, response.error_code, response.member_epoch, topics).await
    }
}

/// A member's `client.rack`, if the run has racks.
pub(super) fn rack_of(client: &Client, member: &str) -> Option<String> {
    client.settings().rack(member.bytes().map(i32::from).sum())
}

/// The response for an assignment by topic ID.
async fn with_names(
    client: &Client,
    session: &mut Session,
    error_code: i16,
    epoch: i32,
    topics: Option<Vec<(Uuid, Vec<i32>)>>,
) -> Option<Response> {
    let mut assigned = topics.as_ref().map(|_| Partitions::new());
    for (id, indexes) in topics.unwrap_or_default() {
        if session.topic_name(id).is_none() {
            session.refresh(client).await.ok()?;
        }
        let name = session.topic_name(id)?;
        assigned.as_mut()?.extend(indexes.into_iter().map(|index| (name.clone(), index)));
    }
    Some(Response { error_code, epoch, assigned })
}

pub(super) fn by_topic(partitions: &Partitions) -> BTreeMap<&str, Vec<i32>> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    partitions.iter().for_each(|(topic, index)| topics.entry(topic).or_default().push(*index));
    topics
}
