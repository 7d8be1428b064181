//! Tests the `quorum-state` format against examples from Kafka's sources, and by round trips.

use super::*;
use proptest::prelude::*;

#[test]
fn encoding_matches_kafka_for_static_voters() {
    let state = ElectionState { epoch: LeaderEpoch(2), leader: Some(BrokerId(1)), voted: None };
    let text = r#"{"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,
        "currentVoters":[{"voterId":1},{"voterId":2}],"data_version":0}"#
        .replace("\n        ", "");
    assert_eq!(state.encode([BrokerId(1), BrokerId(2)]), text);
    assert_eq!(ElectionState::decode(&text), Ok(state));
    let text = r#"{"leaderId":-1,"leaderEpoch":2,"votedId":3,"data_version":0}"#;
    let voted = ElectionState::decode(text).unwrap().voted.unwrap();
    assert_eq!(voted, ReplicaKey { id: BrokerId(3), directory: None });
    assert!(voted.is_vote_for(ReplicaKey { id: BrokerId(3), directory: Some(DirectoryId::default()) }));
}

#[test]
fn version_1_is_read_too() {
    let directory = DirectoryId("J8aAPcfLQt2bqs1JT_rMgQ".parse().unwrap());
    let voted = Some(ReplicaKey { id: BrokerId(1), directory: Some(directory) });
    let state = ElectionState { epoch: LeaderEpoch(2), leader: None, voted };
    let text = r#"{"leaderId":-1,"leaderEpoch":2,"votedId":1,"votedDirectoryId":"J8aAPcfLQt2bqs1JT_rMgQ","data_version":1}"#;
    assert_eq!(ElectionState::decode(text), Ok(state));
}

#[test]
fn invalid_quorum_state_is_rejected() {
    let decoded = |text: &str| ElectionState::decode(text).unwrap_err();
    assert_eq!(decoded(""), ElectionError::Json(JsonError { at: 0 }));
    assert_eq!(decoded("{}"), ElectionError::Field("data_version"));
    assert_eq!(decoded(r#"{"data_version":2}"#), ElectionError::DataVersion(2));
    assert_eq!(decoded(r#"{"data_version":1}"#), ElectionError::Field("votedDirectoryId"));
    let mut text = ElectionState::NONE.encode([BrokerId(1)]);
    assert_eq!(ElectionState::decode(&text), Ok(ElectionState::NONE));
    text = text.replace("\"leaderEpoch\":0", "\"leaderEpoch\":-5");
    assert_eq!(decoded(&text), ElectionError::Field("leaderEpoch"));
    assert_eq!(decoded(&text.replace("-5", "\"5\"")), ElectionError::Field("leaderEpoch"));
    assert_eq!(decoded(&text.replace("-5", "99999999999")), ElectionError::Field("leaderEpoch"));
    assert!(matches!(decoded(&text.replace("-5", "1.5")), ElectionError::Json(_)));
    assert!(matches!(decoded(&text[..text.len() - 1]), ElectionError::Json(_)));
    assert!(matches!(decoded(&format!("{text}x")), ElectionError::Json(_)));
    let deep = format!("{{\"a\":{}1{}}}", "[".repeat(1000), "]".repeat(1000));
    assert!(matches!(decoded(&deep), ElectionError::Json(_)));
    assert_eq!(decoded(&" ".repeat(ELECTION_FILE_BYTES_MAX + 1)), ElectionError::TooLong);
}

#[test]
fn syntax_error_reports_its_byte_position() {
    for (text, at) in [(r#"{"a":1"#, 6), (r#"{"a":1}x"#, 7), (r#"{"a" 1}"#, 5), (r#"{"a":1,}"#, 7)] {
        assert_eq!(ElectionState::decode(text), Err(ElectionError::Json(JsonError { at })), "{text}");
    }
}

#[test]
fn unknown_fields_are_validated_and_ignored() {
    let decoded = |value: &str| {
        let known = r#""leaderId":-1,"leaderEpoch":0,"votedId":-1,"data_version":0"#;
        ElectionState::decode(&format!("{{\"other\":{value},{known}}}"))
    };
    let nested = |depth: usize| format!("{}1{}", "[".repeat(depth), "]".repeat(depth));
    for value in ["null", "true", r#""a\"b""#, r#"{"a":[-1]}"#, &nested(7)] {
        assert_eq!(decoded(value), Ok(ElectionState::NONE), "{value}");
    }
    for value in ["nul", "1.5", "[1e3]", "9223372036854775808", r#""\x""#, "\"\0\"", &nested(8)] {
        assert!(matches!(decoded(value), Err(ElectionError::Json(_))), "{value}");
    }
}

#[test]
fn last_duplicate_field_of_the_first_line_takes_precedence() {
    let line = r#"{"leaderEpoch":7,"leaderId":-1,"leaderEpoch":0,"votedId":-1,"data_version":0}"#;
    assert_eq!(ElectionState::decode(&format!("{line}\r\nignored")), Ok(ElectionState::NONE));
}

proptest! {
    #[test]
    fn any_state_round_trips(
        epoch in 0..i32::MAX, leader in prop::option::of(0..i32::MAX), voted in prop::option::of(0..i32::MAX),
        voters in prop::collection::btree_set(0..i32::MAX, 0..10),
    ) {
        let voted = voted.map(|id| ReplicaKey { id: BrokerId(id), directory: None });
        let state = ElectionState { epoch: LeaderEpoch(epoch), leader: leader.map(BrokerId), voted };
        prop_assert_eq!(ElectionState::decode(&state.encode(voters.into_iter().map(BrokerId))), Ok(state));
    }

    #[test]
    fn decoding_arbitrary_text_never_panics(text in r#"[{}\[\]",:a-z0-9\\ -]{0,60}"#) {
        let _ = ElectionState::decode(&text);
    }

    #[test]
    fn decoding_a_corrupt_file_never_panics(at: prop::sample::Index, byte in 0..128u8) {
        let mut bytes = ElectionState::NONE.encode([BrokerId(1), BrokerId(2)]).into_bytes();
        let at = at.index(bytes.len());
        bytes[at] = byte;
        let _ = ElectionState::decode(&String::from_utf8(bytes).unwrap());
    }
}
