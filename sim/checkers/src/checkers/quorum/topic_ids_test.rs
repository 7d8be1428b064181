//! Tests that `topic_ids` reports a changed topic ID unless a deletion was requested.

use crate::checkers::support::history_builder::HistoryBuilder;
use crate::history::{Call, Reply, Step};
use model::{TopicId, Uuid};

const OTHER: TopicId = TopicId(Uuid([8; 16]));

#[test]
fn changed_topic_id_is_reported() {
    HistoryBuilder::topic(true).with_topic_id(OTHER).assert_violations(&["topic_ids"]);
}

#[test]
fn same_topic_id_seen_again_passes() {
    HistoryBuilder::topic(true).created(true, 1).assert_violations(&[]);
}

#[test]
fn topic_id_may_change_after_deletion_request() {
    let delete = || Call::DeleteTopic { topic: "t".into() };
    let unknown = Step::Info { error: "timeout".into() };
    for step in [Step::Ok { reply: Reply::Done }, unknown] {
        HistoryBuilder::topic(true).done("n1", delete(), step).with_topic_id(OTHER).assert_violations(&[]);
    }
}
