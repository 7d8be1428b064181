//! Tests of `Simulation`, with the user's own clients and checks.

#[allow(dead_code)]
#[path = "../../examples/own_client.rs"]
mod example;

use std::collections::HashSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tidemark_sim::simulation::client::group::{GroupConfig, Member};
use tidemark_sim::simulation::client::producer::{Record, TransactionConfig, TransactionalProducer};
use tidemark_sim::simulation::{Error, Failure, Outcome, Process, Runtime, Simulation};

const OUTPUT: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/simulation");

fn one_seed<S: Default + Send + 'static>(name: &str) -> Simulation<S> {
    Simulation::new(name).seeds(0..1).shrink_attempts(0).output_dir(OUTPUT)
}

fn failure(result: Result<(), Error>) -> Failure {
    match result {
        Err(Error::Failed(failure)) => *failure,
        other => panic!("{other:?}"),
    }
}

#[test]
fn duplicate_is_found_shrunk_reported_and_replayed() {
    let payments = |idempotent| example::payments(idempotent).shrink_attempts(20).output_dir(OUTPUT);
    let found = failure(payments(false).run());
    assert_eq!(found.violation.checker, "stored_once");
    assert!((1..=3).contains(&found.faults), "{found:?}");
    assert!(std::fs::read_to_string(&found.report).unwrap().contains(&found.violation.what));
    assert_eq!(failure(payments(false).replay(&found.scenario)).violation, found.violation);
    payments(true).replay(&found.scenario).unwrap();
}

/// Consumes in a group that it never leaves. Then it commits a transaction behind one that it leaves open.
async fn abandon(process: Process<()>) -> Outcome {
    let (runtime, after) = (process.runtime(), |s| process.runtime().now() + Duration::from_secs(s));
    let group = GroupConfig::new("billing", vec!["orders".into()]);
    let mut member = Member::start(runtime, process.cluster(), Default::default(), group)?;
    while !process.should_stop() {
        member.poll(after(1)).await?;
    }
    for id in ["open", "committed"] {
        let config = TransactionConfig::new(id);
        let mut producer =
            TransactionalProducer::start(runtime, process.cluster(), Default::default(), config)?;
        producer.init(after(60)).await?;
        producer.begin().await?;
        let record = Record {
            topic: "orders".into(),
            key: Some("k".into()),
            value: Some(id.into()),
            ..Record::default()
        };
        producer.send(record).await?.await?;
        if id == "committed" {
            producer.commit(after(60)).await?;
        }
    }
    Ok(())
}

#[test]
fn abandoned_group_and_transaction_break_no_invariant_and_hide_no_record() {
    let simulation = one_seed("abandon").topic("orders", 2).client("abandon", abandon);
    let simulation = simulation.check("committed", async |process| {
        let values = Vec::from_iter(process.read_all("orders").await?.into_iter().filter_map(|it| it.value));
        assert_eq!(values, ["committed"]);
        Ok(())
    });
    simulation.run().unwrap();
}

#[test]
fn panic_names_its_check() {
    let found = failure(one_seed::<()>("panic").check("sum", async |_| panic!("too low")).run()).violation;
    assert_eq!((&*found.checker, &*found.what), ("sum", "panicked: too low"));
}

#[test]
fn client_that_hangs_fails() {
    let found = failure(one_seed::<()>("hang").client("b1", |_| std::future::pending()).run()).violation;
    assert_eq!((&*found.checker, &*found.what), ("b1", "did not return within 300 s"));
}

#[test]
fn order_of_a_hash_set_is_deterministic_and_a_static_is_not() {
    let simulation = one_seed::<HashSet<u32>>("order").client("set", async |process| {
        process.state(|set| set.extend(0..20));
        Err(process.state(|set| format!("{set:?}")).into())
    });
    assert_eq!(failure(simulation.run()).violation.checker, "set");

    static RUNS: AtomicU64 = AtomicU64::new(0);
    let simulation = one_seed::<()>("static").client("count", async |process| {
        process.note(&RUNS.fetch_add(1, Ordering::Relaxed).to_string());
        Ok(())
    });
    assert!(matches!(simulation.run(), Err(Error::Nondeterministic(0))));
}

#[test]
fn invalid_descriptions_are_rejected() {
    for (simulation, expected) in [
        (one_seed::<()>("../up"), "invalid name"),
        (one_seed("a").seeds(1..1), "has no seed"),
        (one_seed("a").topic("t", 0), "needs a partition"),
        (one_seed("a").topic("t", 1).topic("t", 1), "already has a topic"),
        (one_seed("a").topic("read-1", 1), "already has a topic"),
        (one_seed("a").scenario("name = 'a'\nclaim = ''\nbrokers.configs.typo = '1'"), "no config"),
        (one_seed("a").scenario("brokers = 3"), "invalid scenario"),
    ] {
        let error = simulation.run().unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
