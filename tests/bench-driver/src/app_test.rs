//! Tests the options and verdicts of the group `app`, and how it detects a ready cluster.

use super::*;
use std::path::Path;

#[test]
fn verdict_is_on_the_median_of_the_simulator() {
    let run = |ready_ms| Figures { ready_ms, ..Figures::default() };
    let [verdicts, figures] = tables(&[100.0, 900.0, 310.0].map(run), &[run(200.0)]);
    assert_eq!(verdicts[1], targets::line("app", "time to ready, ms", Limit::AtMost(300.0), Some(310.0)));
    assert_eq!(figures[1], ["time to ready, ms", "310 (100–900)", "200"]);
}

#[test]
fn cluster_is_ready_once_all_its_addresses_are_printed() {
    for (subject, output) in [
        (Subject::Simulator(Path::new("")), "a warning\n{\"bootstrap_servers\": \"a:1,b:2\"}"),
        (Subject::Real, "INFO registered\nINFO 3 nodes are ready: connect to a:1,b:2;"),
    ] {
        assert_eq!(subject.servers(output).as_deref(), Some("a:1,b:2"));
        assert_eq!(subject.servers(&output[..output.len() - 1]), None);
    }
}

#[test]
fn prebuilt_programs_need_no_other_client_and_are_published_only_with_a_commit() {
    let parse = |line: &str| Options::parse_arguments(&Vec::from_iter(line.split(' ').map(String::from)));
    let options = parse("app --binary a --simulator b").unwrap();
    assert!(options.selects_app() && options.brings_its_own_clients());
    assert!(!options.needs_generator() && !options.publishes_rows());
    assert!(parse("app --binary a --simulator b --commit c").unwrap().publishes_rows());
    assert!(parse("app --simulator b").is_err());
    assert!(parse("app --binary a --commit c").is_err());
}
