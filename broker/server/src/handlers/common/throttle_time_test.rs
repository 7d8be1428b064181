//! Tests for setting the throttle time in encoded responses.

use super::*;
use crate::handlers::api_table;
use protocol::messages::create_topics::{CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse};
use protocol::{Frame, Request, messages, supported};

/// Raises the throttle time of a response from `current` to `ms` milliseconds, and decodes the result.
fn decoded(version: i16, current: i32, ms: u64) -> (Duration, CreateTopicsResponse) {
    let topics = vec![CreatableTopicResult { name: "t".to_owned(), ..CreatableTopicResult::default() }];
    let response = CreateTopicsResponse { throttle_time_ms: current, topics };
    let mut parts = Frame::response(7, version, &response).unwrap();
    let throttle = raise_throttle_time(&mut parts, ApiKey::CreateTopics, version, Duration::from_millis(ms));
    let frame = Bytes::from(parts.concat()).slice(LENGTH_LEN..);
    let (correlation, decoded) = Frame::decode_response::<CreateTopicsRequest>(frame, version).unwrap();
    assert_eq!((correlation, decoded.topics.len()), (7, 1));
    (throttle, decoded)
}

#[test]
fn longer_throttle_time_wins() {
    // Without tagged fields and with them.
    for version in [4, 5, 7] {
        for (current, ms, longest) in [(0, 0, 0), (0, 9, 9), (9, 5, 9), (5, 9, 9)] {
            let (throttle, response) = decoded(version, current, ms);
            let expected = (Duration::from_millis(longest), longest as i32);
            assert_eq!((throttle, response.throttle_time_ms), expected);
        }
    }
}

#[test]
fn truncated_response_is_unchanged() {
    let mut parts = vec![Bytes::from_static(b"\0\0\0\x05\0\0\0\x07\0")];
    let second = Duration::from_secs(1);
    assert_eq!(raise_throttle_time(&mut parts, ApiKey::CreateTopics, 7, second), second);
    assert_eq!(parts[0].len(), 9);
}

/// Whether `throttle_time_ms` is the first field of the response in every supported version.
fn starts_with_throttle_time<Q: Request>() -> bool {
    let offered = supported().iter().find(|range| range.key == Q::KEY).unwrap();
    (offered.min..=offered.max).all(is_first_field::<Q::Response>)
}

#[test]
fn metadata_change_responses_start_with_throttle_time() {
    let changes = [
        starts_with_throttle_time::<CreateTopicsRequest>(),
        starts_with_throttle_time::<messages::delete_topics::DeleteTopicsRequest>(),
        starts_with_throttle_time::<messages::create_partitions::CreatePartitionsRequest>(),
        starts_with_throttle_time::<
            messages::alter_partition_reassignments::AlterPartitionReassignmentsRequest,
        >(),
        starts_with_throttle_time::<messages::alter_client_quotas::AlterClientQuotasRequest>(),
        starts_with_throttle_time::<messages::alter_configs::AlterConfigsRequest>(),
        starts_with_throttle_time::<messages::incremental_alter_configs::IncrementalAlterConfigsRequest>(),
        starts_with_throttle_time::<messages::elect_leaders::ElectLeadersRequest>(),
        starts_with_throttle_time::<messages::unregister_broker::UnregisterBrokerRequest>(),
        starts_with_throttle_time::<messages::unregister_controller::UnregisterControllerRequest>(),
        starts_with_throttle_time::<messages::add_raft_voter::AddRaftVoterRequest>(),
        starts_with_throttle_time::<messages::remove_raft_voter::RemoveRaftVoterRequest>(),
        starts_with_throttle_time::<messages::update_features::UpdateFeaturesRequest>(),
        starts_with_throttle_time::<messages::create_acls::CreateAclsRequest>(),
        starts_with_throttle_time::<messages::delete_acls::DeleteAclsRequest>(),
        starts_with_throttle_time::<messages::alter_user_scram_credentials::AlterUserScramCredentialsRequest>(
        ),
    ];
    assert_eq!(changes, [true; 16]);
    assert!(starts_with_throttle_time::<messages::fetch::FetchRequest>());
    assert!(!starts_with_throttle_time::<messages::produce::ProduceRequest>(), "the Produce handler sets it");
    assert_eq!(
        supported()
            .iter()
            .filter(|range| api_table::find(range.key as i16).unwrap().is_metadata_write())
            .filter(|range| !is_last_field(range.key))
            .count(),
        changes.len()
    );
}

#[test]
fn throttle_time_of_a_token_response_is_set_at_its_end() {
    use messages::create_delegation_token::{CreateDelegationTokenRequest, CreateDelegationTokenResponse};
    let response = CreateDelegationTokenResponse { hmac: vec![9; 64].into(), ..Default::default() };
    for version in 1..=3 {
        let mut parts = Frame::response(7, version, &response).unwrap();
        raise_throttle_time(&mut parts, ApiKey::CreateDelegationToken, version, Duration::from_millis(5));
        let frame = Bytes::from(parts.concat()).slice(LENGTH_LEN..);
        let (_, decoded) = Frame::decode_response::<CreateDelegationTokenRequest>(frame, version).unwrap();
        assert_eq!(decoded, CreateDelegationTokenResponse { throttle_time_ms: 5, ..response.clone() });
    }
}
