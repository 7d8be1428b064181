//! The requests of share groups that would take effect, or reveal something, if their client had the rights.

use super::requests::Names;
use protocol::messages::*;

impl Names {
    pub fn share_heartbeat(&self) -> share_group_heartbeat::ShareGroupHeartbeatRequest {
        new!(share_group_heartbeat::ShareGroupHeartbeatRequest {
            group_id: self.group.into(),
            member_id: "member".into(),
            subscribed_topic_names: Some(vec![self.topic.into()]),
        })
    }

    pub fn share_describe(&self) -> share_group_describe::ShareGroupDescribeRequest {
        new!(share_group_describe::ShareGroupDescribeRequest { group_ids: vec![self.group.into()] })
    }

    pub fn share_fetch(&self) -> share_fetch::ShareFetchRequest {
        use share_fetch::*;
        new!(ShareFetchRequest {
            group_id: Some(self.group.into()),
            member_id: Some("member".into()),
            max_records: 10,
            topics: vec![FetchTopic { topic_id: self.topic_id, partitions: vec![Default::default()] }],
        })
    }

    pub fn share_acknowledge(&self) -> share_acknowledge::ShareAcknowledgeRequest {
        use share_acknowledge::*;
        let acknowledgement_batches = vec![new!(AcknowledgementBatch { acknowledge_types: vec![1] })];
        let partitions = vec![AcknowledgePartition { partition_index: 0, acknowledgement_batches }];
        new!(ShareAcknowledgeRequest {
            group_id: Some(self.group.into()),
            member_id: Some("member".into()),
            share_session_epoch: 1,
            topics: vec![AcknowledgeTopic { topic_id: self.topic_id, partitions }],
        })
    }

    pub fn describe_share_offsets(&self) -> describe_share_group_offsets::DescribeShareGroupOffsetsRequest {
        use describe_share_group_offsets::*;
        DescribeShareGroupOffsetsRequest {
            groups: vec![DescribeShareGroupOffsetsRequestGroup { group_id: self.group.into(), topics: None }],
        }
    }

    pub fn alter_share_offsets(&self) -> alter_share_group_offsets::AlterShareGroupOffsetsRequest {
        use alter_share_group_offsets::*;
        let topic = AlterShareGroupOffsetsRequestTopic {
            topic_name: self.topic.into(),
            partitions: vec![Default::default()],
        };
        AlterShareGroupOffsetsRequest { group_id: self.group.into(), topics: vec![topic] }
    }

    pub fn delete_share_offsets(&self) -> delete_share_group_offsets::DeleteShareGroupOffsetsRequest {
        use delete_share_group_offsets::*;
        let topics = vec![DeleteShareGroupOffsetsRequestTopic { topic_name: self.topic.into() }];
        DeleteShareGroupOffsetsRequest { group_id: self.group.into(), topics }
    }
}
