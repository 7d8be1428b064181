//! What a streams group reports: its description, its members' settings, and each endpoint's partitions.

use super::group::StreamsGroup;
use super::members::Member;
use super::messages::{
    EndpointPartitions, GroupDescription, MemberDescription, MemberSettings, Role, Tasks, by_subtopology,
};
use super::topology::inputs;
use crate::kind::HeartbeatGroup;
use std::sync::Arc;

impl StreamsGroup {
    pub(super) fn settings_of(&self, member: &Member) -> MemberSettings {
        let config = &self.config;
        let interval_max = if member.must_report_soon() { config.heartbeat_interval_ms } else { i32::MAX };
        let tags = config.rack_tags.iter().zip(member.tag_values(&config.rack_tags));
        MemberSettings {
            task_offset_interval_ms: config.task_offset_interval_ms.min(interval_max),
            acceptable_recovery_lag: config.acceptable_lag,
            missing_tags: tags.filter(|(_, value)| value.is_none()).map(|(key, _)| key.clone()).collect(),
        }
    }

    pub(super) fn describe(&self) -> GroupDescription {
        let mut topology = self.topology.as_ref().map(|it| it.record.clone()).unwrap_or_default();
        let is_ready =
            self.plan.problem.is_none() && self.metadata.validated_topology_epoch == topology.epoch;
        for it in topology.subtopologies.iter_mut().filter(|_| is_ready) {
            for topic in it.repartition_source_topics.iter_mut().chain(&mut it.state_changelog_topics) {
                topic.partitions = self.plan.existing[&*topic.name];
            }
        }
        let describe = |(id, member): (&String, &Member)| MemberDescription {
            member: id.clone(),
            epoch: member.current.epoch,
            metadata: member.metadata.clone(),
            assigned: member.current.assigned.keys().cloned().collect(),
            target: member.target.clone(),
            task_offsets: member.offsets[0].clone(),
            task_end_offsets: member.offsets[1].clone(),
        };
        GroupDescription {
            state: self.state_name(),
            epoch: self.metadata.epoch,
            assignment_epoch: self.assignment_epoch,
            topology,
            members: self.members.iter().map(describe).collect(),
        }
    }

    /// The epoch of the endpoints, and their partitions unless the member has that epoch.
    ///
    /// The epoch is a hash, and 0 without endpoints. A counter would start again with each coordinator, so a
    /// member could keep stale partitions after a failover.
    pub(super) fn endpoints_unless(&mut self, known: i32) -> (i32, Option<Arc<[EndpointPartitions]>>) {
        let hash = match self.members.endpoints_hash {
            0 => 0,
            members => members ^ self.plan.metadata_hash as u64,
        };
        let epoch = (hash % i32::MAX as u64) as i32;
        if epoch == known {
            return (epoch, None);
        }
        if self.endpoints.0 != hash {
            let of_member = |member: &Member| {
                let endpoint = member.metadata.user_endpoint.clone()?;
                let [active, standby] =
                    [Role::Active, Role::Standby].map(|role| self.partitions(member, role));
                Some(EndpointPartitions { endpoint, active, standby })
            };
            self.endpoints = (hash, self.members.values().filter_map(of_member).collect());
        }
        (epoch, Some(self.endpoints.1.clone()))
    }

    /// The input partitions of a member's tasks with a role. A warm-up task counts as a standby.
    fn partitions(&self, member: &Member, role: Role) -> Vec<(String, Vec<i32>)> {
        let mut topics = Vec::new();
        let assigned =
            member.current.assigned.keys().filter(|it| (it.0 == Role::Active) == (role == Role::Active));
        let assigned: Tasks = assigned.map(|(_, task)| (role, task.clone())).collect();
        for (id, tasks) in by_subtopology(&assigned, role) {
            for topic in self.topology.iter().filter_map(|it| it.subtopology(&id)).flat_map(inputs) {
                // An input topic may have fewer partitions than its subtopology has tasks.
                let count = self.plan.existing.get(topic).copied().unwrap_or(0);
                let partitions = &tasks[..tasks.partition_point(|task| *task < count)];
                topics.extend((!partitions.is_empty()).then(|| (topic.to_owned(), partitions.to_vec())));
            }
        }
        topics
    }
}
