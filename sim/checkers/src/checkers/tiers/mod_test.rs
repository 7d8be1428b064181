//! Tests the rules for the objects in the bucket.

use super::remote_work::State;
use super::*;
use crate::checkers::records::builder::{Fixture, Write, batch};
use crate::checkers::support::history_builder::*;
use crate::oracle::bucket::ObjectKind::{self, Indexes, Log, Manifest};
use model::Uuid;

fn name(segment: u8, kind: ObjectKind) -> ObjectName {
    ObjectName { topic: "t".into(), partition: T0, start: Offset(0), segment: Uuid([segment; 16]), kind }
}

fn observe(history: HistoryBuilder, observed: Observed) -> HistoryBuilder {
    history.audited(0, Observation::Tiers(observed))
}

/// Uploads a segment with this batch at offset 0.
fn upload(history: HistoryBuilder, segment: u8, write: Write) -> HistoryBuilder {
    let content = batch(write, 0, 0);
    let store = |history, kind| observe(history, Observed::Stored(name(segment, kind), content.clone()));
    [Log, Indexes, Manifest].into_iter().fold(history, store)
}

fn committed_to(offset: i64) -> HistoryBuilder {
    HistoryBuilder::topic(true).under(|it| it.tiered_topics = ["t".to_owned()].into()).with_log(
        "t",
        T0,
        Fixture::new().commit(&vec![Write::Plain; offset as usize], &[1]),
    )
}

fn uploaded() -> HistoryBuilder {
    upload(committed_to(1), 1, Write::Plain)
}

#[test]
fn name_of_an_object_is_parsed_although_topics_and_ids_have_dashes() {
    let id = Uuid([0xfb; 16]);
    assert!(id.to_string().contains('-'));
    let parsed = ObjectName::parse(&format!("p/a-b-{id}/3/{:020}-{id}.rsm-manifest", 7)).unwrap();
    assert_eq!((&*parsed.topic, parsed.partition.topic.0, parsed.partition.index.0), ("a-b", id, 3));
    assert_eq!((parsed.start, parsed.segment, parsed.kind), (Offset(7), id, Manifest));
    assert_eq!(ObjectName::parse("p/tidemark-owner.properties"), None);
}

#[test]
fn upload_has_committed_batches_that_agree_with_earlier_ones() {
    upload(uploaded(), 2, Write::Plain).assert_violations(&[]);
    upload(uploaded(), 2, Write::Value("b")).assert_violations(&["one_log"]);
    upload(committed_to(0), 1, Write::Plain).assert_violations(&["one_log"]);
}

#[test]
fn last_copy_is_deleted_only_below_the_log_start_offset() {
    let delete = |history| observe(history, Observed::Deleted(name(1, Manifest)));
    delete(uploaded()).assert_violations(&["records_kept"]);
    delete(upload(uploaded(), 2, Write::Plain)).assert_violations(&[]);
    let deletion = crate::history::Call::DeleteRecords { topic: "t".into(), partition: 0, to: 1 };
    let requested =
        uploaded().done("admin", deletion, crate::history::Step::Info { error: "timed out".into() });
    delete(observe(requested, Observed::Checkpointed(B1, T0, Offset(1)))).assert_violations(&[]);
    delete(observe(uploaded(), Observed::Disabling("t".into()))).assert_violations(&[]);
}

#[test]
fn object_without_a_record_in_the_metadata_topic_is_a_violation() {
    let settle = |history| observe(history, Observed::Settled(Box::<State>::default()));
    settle(committed_to(1)).assert_violations(&[]);
    settle(uploaded()).assert_violations(&["remote_work"]);
}

#[test]
fn damaged_copy_replaces_no_other_until_it_is_uploaded_again() {
    let damaged = || observe(upload(uploaded(), 2, Write::Plain), Observed::Damaged(name(2, Log)));
    let delete = |history| observe(history, Observed::Deleted(name(1, Manifest)));
    delete(damaged()).assert_violations(&["records_kept"]);
    delete(upload(damaged(), 2, Write::Plain)).assert_violations(&[]);
}

#[test]
fn error_that_remains_after_the_faults_is_a_violation() {
    let state = State { errors: [(B1, "cannot use the object store".to_owned())].into(), ..State::default() };
    observe(committed_to(1), Observed::Settled(Box::new(state))).assert_violations(&["remote_work"]);
}
