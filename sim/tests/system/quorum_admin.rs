//! Tests DescribeQuorum and UpdateFeatures at every version.

use crate::retention::run;
use protocol::ErrorCode;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, RequestedPartitionData, RequestedTopicData,
};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

#[test]
fn describe_quorum_works_at_every_version() {
    run(40, &[], |fixture| async move {
        fixture.in_sync(3).await;
        let partitions = vec![RequestedPartitionData { partition_index: 0 }];
        let topic = RequestedTopicData { topic_name: "__cluster_metadata".to_owned(), partitions };
        let request = DescribeQuorumRequest { topics: vec![topic] };
        for version in 0..=2 {
            let response = fixture.call(1, version, &request).await;
            let partition = &response.topics[0].partitions[0];
            let actual = (partition.leader_id, partition.current_voters.len(), partition.observers.len());
            assert_eq!((response.error_code, actual), (0, (1, 1, 2)), "version {version}");
        }
    });
}

/// The request goes to a broker that must forward it to the controller.
#[test]
fn feature_downgrade_and_upgrade_work_at_every_version() {
    run(41, &[], |fixture| async move {
        fixture.in_sync(3).await;
        for (version, level) in [(0, 0), (0, 1), (1, 0), (1, 1), (2, 0), (2, 1)] {
            let update = FeatureUpdateKey {
                feature: "eligible.leader.replicas.version".to_owned(),
                max_version_level: level,
                allow_downgrade: version == 0 && level == 0,
                upgrade_type: if version > 0 && level == 0 { 2 } else { 1 },
            };
            let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
            let response = fixture.call(1, version, &request).await;
            let actual = (response.error_code, response.error_message, response.results.len());
            assert_eq!(actual, (0, None, usize::from(version < 2)), "version {version}, level {level}");
        }
        fixture.in_sync(3).await;
    });
}

#[test]
fn disabled_group_protocol_is_unsupported_without_a_message() {
    run(42, &[], |fixture| async move {
        fixture.in_sync(3).await;
        let disable = |feature: &str| FeatureUpdateKey {
            feature: feature.to_owned(),
            max_version_level: 0,
            allow_downgrade: false,
            upgrade_type: 2,
        };
        let feature_updates = vec![disable("group.version"), disable("share.version")];
        let request = UpdateFeaturesRequest { feature_updates, ..Default::default() };
        assert_eq!(fixture.call(1, 2, &request).await.error_code, 0);
        fixture.seconds(1).await;
        let expected = (ErrorCode::UnsupportedVersion as i16, None::<String>);
        let request = ConsumerGroupHeartbeatRequest::default();
        let response = fixture.call(1, 1, &request).await;
        assert_eq!((response.error_code, response.error_message), expected);
        let request = ShareGroupHeartbeatRequest::default();
        let response = fixture.call(1, 1, &request).await;
        assert_eq!((response.error_code, response.error_message), expected);
    });
}
