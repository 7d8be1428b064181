//! Tests that `configs` requires a describe response to contain the value that was set last.

use crate::checkers::support::history_builder::HistoryBuilder;
use crate::history::{Call, Reply, Step};

const NAME: &str = "segment.ms";

fn done() -> Step {
    Step::Ok { reply: Reply::Done }
}

fn unknown() -> Step {
    Step::Info { error: "no answer".into() }
}

fn set(value: Option<&str>) -> Call {
    Call::SetConfig { topic: "t".into(), name: NAME.into(), value: value.map(str::to_owned) }
}

fn described(builder: HistoryBuilder, value: Option<&str>) -> HistoryBuilder {
    let configs = value.map(|value| (NAME.to_owned(), value.to_owned())).into_iter().collect();
    builder.done(
        "reader",
        Call::Configs { topic: "t".into() },
        Step::Ok { reply: Reply::Configs { configs } },
    )
}

#[test]
fn describe_must_return_last_value() {
    let both =
        || HistoryBuilder::topic(true).done("t1", set(Some("1")), done()).done("t2", set(Some("2")), done());
    described(both(), Some("2")).assert_violations(&[]);
    described(both(), Some("1")).assert_violations(&["configs"]);
    described(both(), None).assert_violations(&["configs"]);
    let unset = || both().done("t1", set(None), done());
    described(unset(), None).assert_violations(&[]);
    described(unset(), Some("2")).assert_violations(&["configs"]);
}

#[test]
fn any_initial_value_passes() {
    described(HistoryBuilder::topic(true), Some("7")).assert_violations(&[]);
    described(HistoryBuilder::topic(true).done("t1", set(Some("1")), unknown()), Some("7"))
        .assert_violations(&[]);
}

#[test]
fn change_with_unknown_outcome_may_apply_late_or_never() {
    let both = || {
        HistoryBuilder::topic(true).done("t1", set(Some("1")), unknown()).done("t2", set(Some("2")), done())
    };
    described(both(), Some("1")).assert_violations(&[]);
    described(both(), Some("2")).assert_violations(&[]);
    described(both(), Some("3")).assert_violations(&["configs"]);
}

#[test]
fn concurrent_changes_may_apply_in_either_order() {
    let both = || {
        let mut builder = HistoryBuilder::topic(true);
        let (first, second) = (builder.begin("t1", set(Some("1"))), builder.begin("t2", set(Some("2"))));
        builder.finish("t1", first, done()).finish("t2", second, done())
    };
    described(both(), Some("1")).assert_violations(&[]);
    described(both(), Some("2")).assert_violations(&[]);
}

#[test]
fn deleted_min_isr_may_return_as_the_default_of_a_growing_cluster() {
    let history = |grows: bool, name: &str, last: Option<&str>, shown: &str| {
        let change = Call::SetConfig { topic: "t".into(), name: name.into(), value: last.map(str::to_owned) };
        let reply = Reply::Configs { configs: vec![(name.into(), shown.into())] };
        let builder = HistoryBuilder::topic(true).under(|run| run.settings.grows = grows);
        builder.done("t1", change, done()).done(
            "reader",
            Call::Configs { topic: "t".into() },
            Step::Ok { reply },
        )
    };
    let min_isr = "min.insync.replicas";
    history(true, min_isr, None, "1").assert_violations(&[]);
    history(true, min_isr, None, "2").assert_violations(&["configs"]);
    history(true, min_isr, Some("2"), "1").assert_violations(&["configs"]);
    history(true, NAME, None, "1").assert_violations(&["configs"]);
    history(false, min_isr, None, "1").assert_violations(&["configs"]);
}
