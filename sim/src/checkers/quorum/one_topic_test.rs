//! Tests that `one_topic` reports a changed topic ID unless a deletion was requested.

use crate::checkers::support::history_builder::HistoryBuilder;
use crate::history::{Call, Reply, Step};
use model::{TopicId, Uuid};

const OTHER: TopicId = TopicId(Uuid([8; 16]));

#[test]
fn a_topic_that_came_to_nothing_is_noticed() {
    HistoryBuilder::topic(true).with_topic_id(OTHER).fires(&["one_topic"]);
}

#[test]
fn whoever_is_told_the_same_again_notices_nothing() {
    HistoryBuilder::topic(true).created(true, 1).fires(&[]);
}

#[test]
fn a_topic_that_somebody_wants_to_delete_may_be_followed_by_another() {
    let delete = || Call::DeleteTopic { topic: "t".into() };
    let unknown = Step::Info { error: "timeout".into() };
    for step in [Step::Ok { reply: Reply::Done }, unknown] {
        HistoryBuilder::topic(true).done("n1", delete(), step).with_topic_id(OTHER).fires(&[]);
    }
}
