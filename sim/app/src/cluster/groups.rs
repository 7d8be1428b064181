//! The faults of groups: another member joins and leaves, or a member is removed as if its session expired.

use super::Cluster;
use super::inject::Due;
use super::operator::{GROUP, TIMEOUT_MS};
use crate::fault::Trigger;
use crate::setup::BROKERS;
use protocol::Request;
use protocol::messages::consumer_group_describe::{self, ConsumerGroupDescribeRequest};
use protocol::messages::describe_groups::{DescribeGroupsRequest, DescribedGroup};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::list_groups::{ListGroupsRequest, ListedGroup};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use protocol::messages::streams_group_describe::StreamsGroupDescribeRequest;
use protocol::messages::streams_group_heartbeat::StreamsGroupHeartbeatRequest;
use std::sync::Arc;

/// The member epoch with which a member leaves.
const LEAVE_EPOCH: i32 = -1;
/// The time in which the coordinator has got a request to join.
pub(super) const JOIN_MS: u64 = 5;

impl Cluster {
    /// After a fetch or without a trigger, it returns when the groups are stable again. A commit shares its
    /// connection with the heartbeats, so it cannot wait for that.
    pub(super) async fn rebalance(self: &Arc<Self>, due: &Due) -> Result<(), String> {
        let mut groups = self.groups_of(due).await;
        groups.retain(|it| it.group_state == "Stable" && ["classic", "consumer"].contains(&&*it.group_type));
        if groups.is_empty() {
            return Err("no such consumer group is stable".into());
        }
        self.announce(due, &format!("another member joins and leaves {}", names(&groups)));
        for ListedGroup { group_id, group_type, .. } in groups.clone() {
            self.spawn(|cluster| async move {
                match group_type.as_str() {
                    "classic" => cluster.visit_classic_group(&group_id).await,
                    _ => cluster.visit_consumer_group(&group_id).await,
                };
            });
        }
        self.sleep_ms(3 * JOIN_MS).await;
        if matches!(due.fault.on, None | Some(Trigger::Fetch | Trigger::Produce)) {
            let is_stable = || async {
                self.groups_of(due).await.iter().all(|it| it.group_state == "Stable").then_some(())
            };
            self.operator.retry(due.fault.ms(), is_stable).await;
        }
        Ok(())
    }

    /// Removes the member that commits, or else the first member of each group.
    pub(super) async fn expire_member(&self, due: &Due) -> Result<(), String> {
        let groups = self.groups_of(due).await;
        if groups.is_empty() {
            return Err("no such group has members".into());
        }
        self.announce(due, &format!("a session expires in {}", names(&groups)));
        for group in groups {
            let committer = due.occasion.as_ref().and_then(|occasion| occasion.member.clone());
            if let Some(member) = committer.or(self.members(&group).await.into_iter().flatten().next()) {
                self.remove(&group.group_id, &group.group_type, &member).await;
            }
        }
        Ok(())
    }

    /// Saves the application's successor a wait for the session timeout, which is 45 s by default.
    pub(super) async fn expire_all_members(&self) {
        // No broker lists the groups of a coordinator that has failed. Without recovery the sessions expire.
        let _no_outage = self.outage.acquire().await;
        self.sleep_ms(JOIN_MS).await;
        for group in self.groups().await {
            for member in self.operator.retry(TIMEOUT_MS, || self.members(&group)).await.unwrap_or_default() {
                self.remove(&group.group_id, &group.group_type, &member).await;
            }
        }
    }

    /// The groups whose members own partitions.
    pub(super) async fn groups(&self) -> Vec<ListedGroup> {
        let mut groups = Vec::new();
        for broker in BROKERS {
            let listed = self.operator.retry(TIMEOUT_MS, || async {
                let response =
                    self.operator.call(broker, &ListGroupsRequest::default()).await.unwrap_or_default();
                (response.error_code == 0).then_some(response.groups)
            });
            groups.extend(listed.await.unwrap_or_default());
        }
        groups.retain(|group| group.group_state != "Empty" && group.group_type != "share");
        groups
    }

    /// The group that the fault or its request names, or else all groups.
    async fn groups_of(&self, due: &Due) -> Vec<ListedGroup> {
        let named = due.occasion.as_ref().map_or(&due.fault.group, |occasion| &occasion.group);
        let mut groups = self.groups().await;
        groups.retain(|group| named.as_ref().is_none_or(|name| *name == group.group_id));
        groups
    }

    async fn members(&self, ListedGroup { group_id, group_type, .. }: &ListedGroup) -> Option<Vec<String>> {
        Some(match group_type.as_str() {
            "classic" => {
                self.describe_classic(group_id).await?.members.into_iter().map(|it| it.member_id).collect()
            }
            "consumer" => {
                self.describe_consumers(group_id).await?.into_iter().map(|it| it.member_id).collect()
            }
            _ => {
                let request =
                    StreamsGroupDescribeRequest { group_ids: vec![group_id.clone()], ..Default::default() };
                let group = self
                    .call_coordinator(group_id, &request)
                    .await?
                    .groups
                    .pop_if(|it| it.error_code == 0)?;
                group.members.into_iter().map(|it| it.member_id).collect()
            }
        })
    }

    pub(super) async fn describe_classic(&self, group: &str) -> Option<DescribedGroup> {
        let request = DescribeGroupsRequest { groups: vec![group.into()], ..Default::default() };
        self.call_coordinator(group, &request).await?.groups.pop_if(|it| it.error_code == 0)
    }

    pub(super) async fn describe_consumers(
        &self,
        group: &str,
    ) -> Option<Vec<consumer_group_describe::Member>> {
        let request = ConsumerGroupDescribeRequest { group_ids: vec![group.into()], ..Default::default() };
        Some(self.call_coordinator(group, &request).await?.groups.pop_if(|it| it.error_code == 0)?.members)
    }

    /// Sends a member's request to leave, also through a failover of the coordinator.
    pub(super) async fn remove(&self, group: &str, group_type: &str, member: &str) -> Option<()> {
        let attempt = || async {
            let (group_id, member_id, member_epoch) = (group.to_owned(), member.to_owned(), LEAVE_EPOCH);
            let code = if group_type == "streams" {
                let request =
                    StreamsGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() };
                self.call_coordinator(group, &request).await?.error_code
            } else if group_type == "share" {
                let request =
                    ShareGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() };
                self.call_coordinator(group, &request).await?.error_code
            } else {
                let members = vec![MemberIdentity { member_id, ..Default::default() }];
                let request = LeaveGroupRequest { group_id, members, ..Default::default() };
                self.call_coordinator(group, &request).await?.error_code
            };
            (!protocol::ErrorCode::from_code(code).is_retriable()).then_some(())
        };
        self.operator.retry(TIMEOUT_MS, attempt).await
    }

    pub(super) async fn call_coordinator<Q: Request>(&self, group: &str, request: &Q) -> Option<Q::Response> {
        self.operator.call(self.operator.coordinator(GROUP, group).await?, request).await
    }
}

fn names(groups: &[ListedGroup]) -> String {
    Vec::from_iter(groups.iter().map(|group| group.group_id.as_str())).join(", ")
}
