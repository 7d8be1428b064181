//! Tests topic IDs, and topics that are deleted and created again.

use crate::findings::fixture::*;
use model::Uuid;
use protocol::messages::create_topics::*;
use protocol::messages::delete_topics::*;

#[test]
fn new_topic_id_discards_the_history() {
    let mut run = Run::new(13);
    run.produce(plain("a", 1), Delivered);
    run.commit(1, Delivered);
    run.truncate_last_batch();
    run.log().topic_id = Uuid([3; 16]);
    run.assert_none();
    run.create("orders", 3);
    run.produce(plain("b", 1), Delivered);
    run.offset_fetch(-1, false);
    run.assert_none();
}

#[test]
fn deletion_discards_the_history_of_a_client_without_topic_ids() {
    let mut run = Run::new(3);
    run.produce(plain("a", 1), Delivered);
    let request = message!(DeleteTopicsRequest { topic_names: vec!["orders".into()] });
    run.exchange(&request, &DeleteTopicsResponse::default(), ClosedAfterApply);
    run.create("orders", 3);
    run.produce(plain("b", 1), Delivered);
    run.assert_none();
}

#[test]
fn names_come_from_metadata_and_create_topics() {
    let mut run = Run::new(13);
    let topics = vec![message!(CreatableTopicResult { name: "new".into(), topic_id: Uuid([3; 16]) })];
    run.exchange(
        &CreateTopicsRequest::default(),
        &CreateTopicsResponse { topics, throttle_time_ms: 0 },
        Delivered,
    );
    assert_eq!(
        [2, 3, 4].map(|id| run.analysis.topic_name(Uuid([id; 16]))),
        [Some("orders"), Some("new"), None]
    );
}
