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

/// The key of an API whose responses must start with `throttle_time_ms`.
fn checked_key<Q: Request>() -> ApiKey {
    assert!(starts_with_throttle_time::<Q>(), "{:?}", Q::KEY);
    Q::KEY
}

#[test]
fn metadata_change_responses_start_with_throttle_time() {
    let mut changes = [
        checked_key::<CreateTopicsRequest>(),
        checked_key::<messages::delete_topics::DeleteTopicsRequest>(),
        checked_key::<messages::create_partitions::CreatePartitionsRequest>(),
        checked_key::<messages::alter_partition_reassignments::AlterPartitionReassignmentsRequest>(),
        checked_key::<messages::alter_client_quotas::AlterClientQuotasRequest>(),
        checked_key::<messages::alter_configs::AlterConfigsRequest>(),
        checked_key::<messages::incremental_alter_configs::IncrementalAlterConfigsRequest>(),
        checked_key::<messages::elect_leaders::ElectLeadersRequest>(),
        checked_key::<messages::unregister_broker::UnregisterBrokerRequest>(),
        checked_key::<messages::unregister_controller::UnregisterControllerRequest>(),
        checked_key::<messages::add_raft_voter::AddRaftVoterRequest>(),
        checked_key::<messages::remove_raft_voter::RemoveRaftVoterRequest>(),
        checked_key::<messages::update_features::UpdateFeaturesRequest>(),
        checked_key::<messages::create_acls::CreateAclsRequest>(),
        checked_key::<messages::delete_acls::DeleteAclsRequest>(),
        checked_key::<messages::alter_user_scram_credentials::AlterUserScramCredentialsRequest>(),
    ];
    changes.sort_by_key(|key| *key as i16);
    assert!(starts_with_throttle_time::<messages::fetch::FetchRequest>());
    assert!(!starts_with_throttle_time::<messages::produce::ProduceRequest>(), "the Produce handler sets it");
    let keys = supported().iter().map(|range| range.key);
    let writes = keys.filter(|key| api_table::find(*key as i16).unwrap().is_metadata_write());
    let mut expected = Vec::from_iter(writes.filter(|key| !is_last_field(*key)));
    expected.sort_by_key(|key| *key as i16);
    assert_eq!(changes[..], expected);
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
