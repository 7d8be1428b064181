//! Tests DescribeQuorum and UpdateFeatures at every version.

use super::retention::run;
use ::runtime::Runtime;
use model::time::Duration;
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, RequestedPartitionData, RequestedTopicData,
};
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

#[test]
fn the_quorum_is_described_in_every_version() {
    run(40, &[], |scene| async move {
        scene.in_sync(3).await;
        let partitions = vec![RequestedPartitionData { partition_index: 0 }];
        let topic = RequestedTopicData { topic_name: "__cluster_metadata".to_owned(), partitions };
        let request = DescribeQuorumRequest { topics: vec![topic] };
        for version in 0..=2 {
            let soon = scene.client.now() + Duration::from_secs(60);
            let answer = scene.connect(1).await.call(version, &request, soon).await.unwrap();
            let partition = &answer.topics[0].partitions[0];
            let told = (partition.leader_id, partition.current_voters.len(), partition.observers.len());
            assert_eq!((answer.error_code, told), (0, (1, 1, 2)), "version {version}");
        }
    });
}

/// The request goes to a broker that must forward it to the controller.
#[test]
fn a_feature_goes_down_and_up_in_every_version() {
    run(41, &[], |scene| async move {
        scene.in_sync(3).await;
        for (version, level) in [(0, 0), (0, 1), (1, 0), (1, 1), (2, 0), (2, 1)] {
            let update = FeatureUpdateKey {
                feature: "eligible.leader.replicas.version".to_owned(),
                max_version_level: level,
                allow_downgrade: version == 0 && level == 0,
                upgrade_type: if version > 0 && level == 0 { 2 } else { 1 },
            };
            let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
            let soon = scene.client.now() + Duration::from_secs(60);
            let answer = scene.connect(1).await.call(version, &request, soon).await.unwrap();
            let told = (answer.error_code, answer.error_message, answer.results.len());
            assert_eq!(told, (0, None, usize::from(version < 2)), "version {version}, level {level}");
        }
        scene.in_sync(3).await;
    });
}
