//! Tests that a scenario file with an unusable number gets an error that names the key.

use crate::scenario::distribution::Distribution;

const KILL: &str = "[[faults]]\naction.kill.down_ms = 1";

fn error(keys: &str) -> String {
    let distribution = Distribution::from_toml(&format!("name = 'n'\nclaim = 'c'\n{keys}"));
    distribution.and_then(|it| it.try_sample(1)).map(drop).expect_err(keys)
}

#[test]
fn number_above_its_limit_is_rejected() {
    for (keys, key, limit) in [
        ("topics.durable_percent = 150", "topics.durable_percent", 100),
        ("rough.lossy_percent = 4000000000", "rough.lossy_percent", 100),
        ("brokers.count = 4000000000", "brokers.count", 1_000),
        ("topics.count = [1, 4000000000]", "topics.count", 100_000),
        ("load.producers = 1000000000", "load.producers", 100_000),
        ("audits.lookups = 1000000000", "audits.lookups", 100_000),
        ("duration_s = 9000000000000000000", "duration_s", 1_000_000_000),
        (&format!("{KILL}\ncount = 1000000000"), "faults.count", 100_000),
        ("[[faults]]\naction.loss = { ppm = 1000001, for_ms = 1 }", "faults.action.loss.ppm", 1_000_000),
    ] {
        assert_eq!(error(keys), format!("{key}: expected a number from 0 to {limit}"));
    }
}

#[test]
fn range_of_another_form_is_rejected_with_the_expected_form() {
    for value in ["'20s'", "1.5", "-1", "[1]", "[1, 2, 3]", "{ low = 1 }"] {
        let why = error(&format!("duration_s = {value}"));
        assert!(why.contains("line 3") && why.contains("or a range such as [10, 30]"), "{why}");
    }
}

#[test]
fn faults_that_the_cluster_cannot_have_are_rejected() {
    let why = error(&format!("brokers.count = 1000\n{KILL}\ncount = 100000\neverywhere = true"));
    assert_eq!(why, "fault 0: a run may have at most 100000 faults");
    let why = error(&format!("brokers.count = 3\n{KILL}\namong = 'observers'"));
    assert!(why.starts_with("fault 0: `among` selects no node"), "{why}");
}
