//! Tests that `acked_durable` reports lost records only when their durability was guaranteed.

use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, high_watermark};
use crate::history::{Call, Note, Reply, Step, Value};

#[test]
fn record_lost_in_power_loss_is_reported() {
    HistoryBuilder::topic(true)
        .acked(1, &[1, 2], 0)
        .power_lost()
        .read_all(1, &[(0, 1)])
        .assert_violations(&["acked_durable"]);
}

#[test]
fn record_missing_at_its_offset_is_reported() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .acked(1, &[2], 1)
        .read_all(1, &[(0, 1)])
        .assert_violations(&["acked_durable"]);
}

#[test]
fn complete_read_back_passes() {
    HistoryBuilder::topic(true)
        .acked(1, &[1, 2], 0)
        .power_lost()
        .read_all(1, &[(0, 1), (1, 2)])
        .assert_violations(&[]);
}

#[test]
fn page_cache_topic_may_lose_records_acked_before_power_loss() {
    HistoryBuilder::topic(false)
        .acked(1, &[1, 2], 0)
        .power_lost()
        .read_all(1, &[(0, 1)])
        .assert_violations(&[]);
}

#[test]
fn page_cache_topic_must_keep_records_acked_after_power_loss() {
    HistoryBuilder::topic(false)
        .power_lost()
        .acked(1, &[1, 2], 0)
        .note(Note::Killed { broker: 1 })
        .read_all(1, &[(0, 1)])
        .assert_violations(&["acked_durable"]);
}

#[test]
fn unread_partition_is_reported_as_lost() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .note(Note::ReadAll { round: 1 })
        .note(Note::ReadDone { round: 1 })
        .assert_violations(&["acked_durable"]);
}

#[test]
fn missing_topic_or_partition_is_reported() {
    use crate::history::{Call, Reply, Step};
    let listed = |topics: &[(&str, i32)]| {
        let topics = topics.iter().map(|(name, partitions)| (name.to_string(), *partitions)).collect();
        let step = Step::Ok { reply: Reply::Topics { topics } };
        HistoryBuilder::topic(true).note(Note::ReadAll { round: 1 }).done("reader-1", Call::Metadata, step)
    };
    listed(&[("t", 2)]).assert_violations(&[]);
    listed(&[]).assert_violations(&["acked_durable"]);
    listed(&[("t", 1)]).assert_violations(&["acked_durable"]);
}

#[test]
fn deleted_topic_must_not_be_listed() {
    use crate::history::{Call, Reply, Step};
    let after = |step: Step, topics: &[(&str, i32)]| {
        let topics = topics.iter().map(|(name, partitions)| (name.to_string(), *partitions)).collect();
        HistoryBuilder::topic(true)
            .done("creator", Call::DeleteTopic { topic: "t".into() }, step)
            .note(Note::ReadAll { round: 1 })
            .done("reader-1", Call::Metadata, Step::Ok { reply: Reply::Topics { topics } })
    };
    let deleted = || Step::Ok { reply: Reply::Done };
    after(deleted(), &[]).assert_violations(&[]);
    after(deleted(), &[("t", 2)]).assert_violations(&["acked_durable"]);
    let unknown = || Step::Info { error: "no answer".into() };
    after(unknown(), &[]).assert_violations(&[]);
    after(unknown(), &[("t", 2)]).assert_violations(&[]);
}

#[test]
fn lost_record_is_reported_when_its_offset_is_reused() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .power_lost()
        .acked(1, &[2], 0)
        .read_all(1, &[(0, 2)])
        .assert_violations(&["one_record", "acked_durable"]);
}

#[test]
fn record_acked_without_offset_must_be_present_at_some_offset() {
    HistoryBuilder::topic(true)
        .acked(1, &[2], 0)
        .acked(1, &[1], -1)
        .read_all(1, &[(0, 2), (1, 1)])
        .assert_violations(&[]);
    HistoryBuilder::topic(true)
        .acked(1, &[2], 0)
        .acked(1, &[1], -1)
        .read_all(1, &[(0, 2)])
        .assert_violations(&["acked_durable"]);
}

#[test]
fn duplicate_must_be_at_first_acked_offset() {
    let both = || HistoryBuilder::topic(true).acked(1, &[1], 0).acked(1, &[1], -1);
    both().read_all(1, &[(0, 1)]).assert_violations(&[]);
    both().read_all(1, &[(1, 1)]).assert_violations(&["acked_offset", "acked_durable"]);
}

#[test]
fn only_readers_of_current_read_back_count() {
    let read_by = |clients: [&str; 2]| {
        HistoryBuilder::topic(true)
            .acked(1, &[1, 2], 0)
            .note(Note::ReadAll { round: 1 })
            .read(clients[0], 0, &[(0, 1)], 2)
            .read(clients[1], 1, &[(1, 2)], 2)
            .note(Note::ReadDone { round: 1 })
    };
    read_by(["reader-1.1", "reader-1.2"]).assert_violations(&[]);
    read_by(["reader-1", "reader-1.50"]).assert_violations(&[]);
    read_by(["reader-1", "reader-11.1"]).assert_violations(&["acked_durable"]);
    read_by(["reader-1", "c1"]).assert_violations(&["acked_durable"]);
}

#[test]
fn records_removed_by_delete_records_may_be_missing() {
    use crate::history::{Call, Step};
    let deleted = |to| {
        let call = Call::DeleteRecords { topic: "t".into(), partition: 0, to };
        let unknown = Step::Info { error: "no response".into() };
        HistoryBuilder::topic(true).acked(1, &[1, 2, 3], 0).done("d1", call, unknown)
    };
    deleted(2).read_all(1, &[(2, 3)]).assert_violations(&[]);
    deleted(2).read_all(1, &[(0, 1), (1, 2), (2, 3)]).assert_violations(&[]);
    deleted(1).read_all(1, &[(2, 3)]).assert_violations(&["acked_durable"]);
}

#[test]
fn record_with_acks_1_may_be_lost_until_its_own_leader_commits_it() {
    let acked = || {
        let values = vec![Value { client: 1, counter: 1 }];
        let call = Call::Produce { topic: "t".into(), partition: 0, acks: 1, values };
        let history = HistoryBuilder::with(Checkers::only(super::AckedDurable::default())).created(true, 3);
        history.elected("t", 1, 0).done("p1", call, Step::Ok { reply: Reply::Produced { base: 0 } })
    };
    let committed = || acked().event(high_watermark(1)).elected("t", 2, 1);
    committed().read_all(1, &[]).assert_violations(&["acked_durable"]);
    committed().read_all(1, &[(0, 1)]).assert_violations(&[]);
    let during_read_back = || {
        let reading = acked().note(Note::ReadAll { round: 1 }).event(high_watermark(1));
        reading.note(Note::ReadDone { round: 1 })
    };
    during_read_back().assert_violations(&[]);
    during_read_back().read_all(2, &[]).assert_violations(&["acked_durable"]);
    acked().event(high_watermark(0)).read_all(1, &[]).assert_violations(&[]);
    acked().elected("t", 1, 2).event(high_watermark(1)).read_all(1, &[]).assert_violations(&[]);
}
