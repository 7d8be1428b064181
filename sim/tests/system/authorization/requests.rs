//! Requests that would take effect, or reveal something, if their client had the rights.

use crate::group_versions::first_join;
use ::client::single::{self, FetchLimits, Topic};
use model::{Offset, PartitionIndex, ProducerId, Timestamp, TopicId, Uuid};
use protocol::messages::*;
use records::batch::BatchBuilder;

const PARTITION: PartitionIndex = PartitionIndex(0);

/// The resources that a request names.
#[derive(Clone)]
pub struct Names {
    pub topic: &'static str,
    pub group: &'static str,
    pub transactional_id: &'static str,
    pub topic_id: Uuid,
    /// The group's member.
    pub member: String,
    /// The producer id and epoch of the transaction.
    pub producer: (i64, i16),
}

pub fn describe_quorum() -> describe_quorum::DescribeQuorumRequest {
    let partitions = vec![describe_quorum::RequestedPartitionData { partition_index: 0 }];
    let topic = describe_quorum::RequestedTopicData { topic_name: "__cluster_metadata".into(), partitions };
    describe_quorum::DescribeQuorumRequest { topics: vec![topic] }
}

pub fn delete_all_acls() -> delete_acls::DeleteAclsRequest {
    let any = delete_acls::DeleteAclsFilter {
        resource_type_filter: 1,
        resource_name_filter: None,
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
    };
    delete_acls::DeleteAclsRequest { filters: vec![any] }
}

/// Replaces all configs of a resource, whose `kind` is its `ConfigResource.Type`, with one.
pub fn replace_configs(
    (kind, name): (i8, &str),
    key: &str,
    value: &str,
) -> alter_configs::AlterConfigsRequest {
    use alter_configs::*;
    let configs = vec![AlterableConfig { name: key.into(), value: Some(value.into()) }];
    let resources = vec![AlterConfigsResource { resource_type: kind, resource_name: name.into(), configs }];
    AlterConfigsRequest { resources, validate_only: false }
}

pub fn describe_configs((kind, name): (i8, &str)) -> describe_configs::DescribeConfigsRequest {
    use describe_configs::*;
    let resource =
        DescribeConfigsResource { resource_type: kind, resource_name: name.into(), configuration_keys: None };
    new!(DescribeConfigsRequest { resources: vec![resource] })
}

impl Names {
    fn named_topic(&self) -> Topic {
        Topic { name: self.topic.into(), id: TopicId(self.topic_id) }
    }

    pub fn produce(&self, in_transaction: bool) -> produce::ProduceRequest {
        let mut batch = BatchBuilder::produced();
        if in_transaction {
            batch = batch.transactional().producer(ProducerId(self.producer.0), self.producer.1, 0);
        }
        batch.push(Timestamp::NONE, None, Some(b"value"));
        let request = single::produce(&self.named_topic(), PARTITION, -1, 30_000, batch.build());
        produce::ProduceRequest {
            transactional_id: in_transaction.then(|| self.transactional_id.into()),
            ..request
        }
    }

    /// A fetch from `offset`, by the broker `replica_id` or by a consumer (-1).
    pub fn fetch(&self, version: i16, replica_id: i32, offset: i64) -> fetch::FetchRequest {
        let limits = FetchLimits { max_wait_ms: 0, min_bytes: 1, max_bytes: 1 << 20 };
        let mut request = single::fetch(&self.named_topic(), PARTITION, Offset(offset), limits);
        match version {
            ..15 => request.replica_id = replica_id,
            15.. => request.replica_state.replica_id = replica_id,
        }
        request
    }

    pub fn list_offsets(&self, replica_id: i32, timestamp: i64) -> list_offsets::ListOffsetsRequest {
        let request = single::list_offsets(&self.named_topic(), PARTITION, timestamp);
        list_offsets::ListOffsetsRequest { replica_id, ..request }
    }

    pub fn metadata(&self) -> metadata::MetadataRequest {
        metadata::MetadataRequest { allow_auto_topic_creation: true, ..single::one_topic(self.topic) }
    }

    pub fn find_coordinator(&self, version: i16, key_type: i8) -> find_coordinator::FindCoordinatorRequest {
        let key = if key_type == 0 { self.group } else { self.transactional_id }.to_owned();
        match version {
            ..4 => new!(find_coordinator::FindCoordinatorRequest { key_type, key }),
            4.. => new!(find_coordinator::FindCoordinatorRequest { key_type, coordinator_keys: vec![key] }),
        }
    }

    pub fn join_group(&self) -> join_group::JoinGroupRequest {
        join_group::JoinGroupRequest {
            session_timeout_ms: 1_800_000,
            ..first_join(self.group, "test", 30_000)
        }
    }

    pub fn sync_group(&self) -> sync_group::SyncGroupRequest {
        new!(sync_group::SyncGroupRequest {
            group_id: self.group.into(),
            generation_id: 1,
            member_id: self.member.clone(),
            protocol_type: Some("test".into()),
            protocol_name: Some("range".into()),
        })
    }

    pub fn leave_group(&self, version: i16) -> leave_group::LeaveGroupRequest {
        let mut request = new!(leave_group::LeaveGroupRequest { group_id: self.group.into() });
        match version {
            ..3 => request.member_id = self.member.clone(),
            3.. => {
                request.members = vec![new!(leave_group::MemberIdentity { member_id: self.member.clone() })]
            }
        }
        request
    }

    pub fn describe_groups(&self) -> describe_groups::DescribeGroupsRequest {
        new!(describe_groups::DescribeGroupsRequest { groups: vec![self.group.into()] })
    }

    pub fn offset_commit(&self) -> offset_commit::OffsetCommitRequest {
        use offset_commit::*;
        let partitions = vec![new!(OffsetCommitRequestPartition { committed_offset: 1 })];
        new!(OffsetCommitRequest {
            group_id: self.group.into(),
            generation_id_or_member_epoch: if self.member.is_empty() { -1 } else { 1 },
            member_id: self.member.clone(),
            topics: vec![OffsetCommitRequestTopic {
                name: self.topic.into(),
                topic_id: self.topic_id,
                partitions
            }],
        })
    }

    pub fn txn_offset_commit(&self) -> txn_offset_commit::TxnOffsetCommitRequest {
        use txn_offset_commit::*;
        let partitions = vec![TxnOffsetCommitRequestPartition::default()];
        new!(TxnOffsetCommitRequest {
            transactional_id: self.transactional_id.into(),
            group_id: self.group.into(),
            producer_id: self.producer.0,
            producer_epoch: self.producer.1,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: self.topic.into(),
                topic_id: self.topic_id,
                partitions
            }],
        })
    }

    /// Fetches the offset of the topic, or all offsets of the group.
    pub fn offset_fetch(&self, version: i16, all: bool) -> offset_fetch::OffsetFetchRequest {
        use offset_fetch::*;
        let (group_id, name, partition_indexes) = (self.group.to_owned(), self.topic.to_owned(), vec![0]);
        if version < 8 {
            let topics = (!all).then(|| vec![OffsetFetchRequestTopic { name, partition_indexes }]);
            return new!(OffsetFetchRequest { group_id, topics });
        }
        let topics = (!all)
            .then(|| vec![OffsetFetchRequestTopics { name, topic_id: self.topic_id, partition_indexes }]);
        new!(OffsetFetchRequest { groups: vec![new!(OffsetFetchRequestGroup { group_id, topics })] })
    }

    pub fn offset_delete(&self) -> offset_delete::OffsetDeleteRequest {
        use offset_delete::*;
        let topic =
            OffsetDeleteRequestTopic { name: self.topic.into(), partitions: vec![Default::default()] };
        OffsetDeleteRequest { group_id: self.group.into(), topics: vec![topic] }
    }

    pub fn init_producer_id(&self, is_transactional: bool) -> init_producer_id::InitProducerIdRequest {
        new!(init_producer_id::InitProducerIdRequest {
            transactional_id: is_transactional.then(|| self.transactional_id.into()),
            transaction_timeout_ms: 900_000,
        })
    }

    pub fn add_partitions(&self, version: i16) -> add_partitions_to_txn::AddPartitionsToTxnRequest {
        use add_partitions_to_txn::*;
        let topics = vec![AddPartitionsToTxnTopic { name: self.topic.into(), partitions: vec![0] }];
        let (transactional_id, (producer_id, producer_epoch)) = (self.transactional_id.into(), self.producer);
        if version < 4 {
            return new!(AddPartitionsToTxnRequest {
                v3_and_below_transactional_id: transactional_id,
                v3_and_below_producer_id: producer_id,
                v3_and_below_producer_epoch: producer_epoch,
                v3_and_below_topics: topics,
            });
        }
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id,
            producer_id,
            producer_epoch,
            verify_only: false,
            topics,
        };
        new!(AddPartitionsToTxnRequest { transactions: vec![transaction] })
    }

    pub fn add_offsets(&self) -> add_offsets_to_txn::AddOffsetsToTxnRequest {
        let (transactional_id, (producer_id, producer_epoch)) = (self.transactional_id.into(), self.producer);
        let group_id = self.group.into();
        add_offsets_to_txn::AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id }
    }

    pub fn describe_transactions(&self) -> describe_transactions::DescribeTransactionsRequest {
        describe_transactions::DescribeTransactionsRequest {
            transactional_ids: vec![self.transactional_id.into()],
        }
    }

    pub fn delete_topic(&self, version: i16, by_id: bool) -> delete_topics::DeleteTopicsRequest {
        use delete_topics::*;
        let (name, topic_id) =
            if by_id { (None, self.topic_id) } else { (Some(self.topic.into()), Uuid::ZERO) };
        match version {
            ..6 => new!(DeleteTopicsRequest { topic_names: vec![self.topic.into()] }),
            6.. => new!(DeleteTopicsRequest { topics: vec![DeleteTopicState { name, topic_id }] }),
        }
    }
}
