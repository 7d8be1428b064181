//! The topics and groups of a scenario, and the changes that each of them allows.

use crate::workload::group_name;
use protocol::messages::metadata::{MetadataResponse, MetadataResponseTopic};
use sim_checkers::history::COMPACTED;
use sim_scenario::scenario::transactions::{KEPT, RETAINED};
use sim_scenario::scenario::{AdminTask, ClientKind, ClientSpec, Group, Scenario, TopicSpec};

/// The default replication factor of internal topics.
const INTERNAL_REPLICAS: usize = 3;

/// What the administrators act on. The auditors with a model are left out, because it predicts their topics.
#[derive(Default)]
pub struct Targets {
    /// The topics of the producers, consumers, groups, transactions and restricted users.
    pub(super) topics: Vec<TopicSpec>,
    /// The restricted users fetch these from offset 0.
    secured: Vec<TopicSpec>,
    pub(super) classic_groups: Vec<String>,
    pub(super) heartbeat_groups: Vec<Group>,
    /// The producers, consumers and group members. They run only in the fault phase.
    pub(super) clients: Vec<ClientSpec>,
}

pub(super) fn is_internal(topic: &str) -> bool {
    topic.starts_with('_')
}

fn moves_records(kind: &ClientKind) -> bool {
    use ClientKind::{
        Consumer, DuplicateProducer, Member, Producer, Reader, Transactional, TruncationDetector, Writer,
    };
    matches!(kind, Producer { .. } | Writer { .. } | DuplicateProducer { .. } | Transactional(_))
        || matches!(kind, Consumer { .. } | Reader { .. } | TruncationDetector { .. } | Member { .. })
}

impl Targets {
    pub(crate) fn of(scenario: &Scenario) -> Targets {
        let of_groups =
            scenario.heartbeat_groups().flat_map(|it| it.topic_specs(scenario.broker_ids().len()));
        let classic_groups = scenario.clients.iter().filter_map(|client| match client.kind {
            ClientKind::Member { group, .. } => Some(group_name(group)),
            _ => None,
        });
        let (plain, secured) = (scenario.topology.topics.clone(), scenario.secured_topics());
        Targets {
            topics: [plain, scenario.transactional_topics(), of_groups.collect(), secured.clone()].concat(),
            secured,
            clients: scenario.clients.iter().filter(|it| moves_records(&it.kind)).cloned().collect(),
            classic_groups: classic_groups.collect(),
            heartbeat_groups: scenario.heartbeat_groups().collect(),
        }
    }

    /// The topics that a task may use, with their partition counts in `metadata`.
    pub(super) fn topics_for(&self, task: AdminTask, metadata: &MetadataResponse) -> Vec<TopicSpec> {
        metadata
            .topics
            .iter()
            .filter_map(|it| self.spec(it))
            .filter(|it| self.allows(task, &it.name))
            .collect()
    }

    fn spec(&self, topic: &MetadataResponseTopic) -> Option<TopicSpec> {
        let (name, partitions) = (topic.name.as_ref()?, topic.partitions.len() as i32);
        let replicas = topic.partitions.first()?.replica_nodes.len().min(INTERNAL_REPLICAS) as i16;
        match self.topics.iter().find(|spec| spec.name == *name) {
            Some(spec) => Some(TopicSpec { partitions, ..spec.clone() }),
            // Without `durable`, no client changes its `min.insync.replicas`.
            None => {
                is_internal(name).then(|| TopicSpec { replicas, ..TopicSpec::plain(name, partitions, false) })
            }
        }
    }

    pub(super) fn allows(&self, task: AdminTask, topic: &str) -> bool {
        match task {
            // Keys map to the partitions of an internal topic, and the streams group joins its fixed topic.
            AdminTask::AddPartitions => !is_internal(topic) && topic != Group::Streams.topics()[1],
            AdminTask::DeleteRecords => {
                let is_read_in_full = topic.contains(KEPT) && topic != RETAINED
                    || topic == Group::Share.topics()[1]
                    || self.secured.iter().any(|spec| spec.name == topic);
                !is_internal(topic) && !topic.starts_with(COMPACTED) && !is_read_in_full
            }
            AdminTask::ShareReads => !is_internal(topic),
            AdminTask::Tier => self.topics.iter().any(|spec| spec.name == topic && spec.may_be_tiered()),
            _ => true,
        }
    }
}
