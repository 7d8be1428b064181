//! Tests of reading the corpus.

use super::*;

#[test]
fn scenario_without_a_line_has_the_mean_weight() {
    let corpus = Corpus::parse("# A comment.\r\n\r\n30 swarm\r\n10\tcore.log \r\n7 swarm+v1 12\r\n").unwrap();
    assert_eq!(["swarm", "core.log", "new"].map(|name| corpus.weight(name)), [30.0, 10.0, 20.0]);
    assert_eq!(corpus.runs, [StoredRun { weight: 7, name: "swarm+v1".into(), seed: 12 }]);
    assert_eq!(Corpus::default().weight("swarm"), 1.0);
}

#[test]
fn invalid_line_is_named() {
    for line in ["swarm", "0 swarm", "1 swarm x", "1 swarm 2 3", "<<<<<<< HEAD"] {
        let error = Corpus::parse(&format!("1 swarm\n{line}\n")).unwrap_err();
        assert!(error.starts_with("line 2: expected"), "{error}");
    }
}
