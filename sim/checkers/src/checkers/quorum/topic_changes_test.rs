//! Tests of the `topic_changes` checker.

use crate::checkers::support::history_builder::HistoryBuilder;
use crate::history::{Call, Reply, Step};

#[test]
fn read_back_lists_what_was_acknowledged() {
    let (done, unknown) = (|| Step::Ok { reply: Reply::Done }, || Step::Info { error: "timed out".into() });
    let (grow, delete) =
        (|| Call::GrowTopic { topic: "t".into(), partitions: 3 }, || Call::DeleteTopic { topic: "t".into() });
    for (call, step, listed, fails) in [
        (grow(), done(), Some(3), false),
        (grow(), done(), Some(2), true),
        (grow(), unknown(), Some(2), false),
        (delete(), done(), None, false),
        (delete(), done(), Some(2), true),
        (Call::Metadata, unknown(), None, true),
    ] {
        let topics = Vec::from_iter(listed.map(|partitions| ("t".to_owned(), partitions)));
        let history = HistoryBuilder::topic(true).done("admin", call, step);
        let history = history.done("reader-1", Call::Metadata, Step::Ok { reply: Reply::Topics { topics } });
        history.assert_violations(if fails { &["topic_changes"] } else { &[] });
    }
}
