//! Tests the arguments of `cargo xtask bench`.

use super::*;

fn parse(line: &str) -> Result<Options, String> {
    Options::parse_arguments(&line.split_whitespace().map(str::to_string).collect::<Vec<_>>())
}

fn names(line: &str) -> Result<Vec<&'static str>, String> {
    Ok(parse(line)?.rows().iter().map(|(row, _)| row.name).collect())
}

#[test]
fn rows_run_in_the_given_order_and_default_to_all() {
    assert_eq!(
        names("start --no-peer produce-1k --pairs 2 rejoin").unwrap(),
        ["start", "produce-1k", "rejoin"]
    );
    assert_eq!(names("").unwrap().len(), ROWS.len());
}

#[test]
fn later_of_quick_and_pairs_sets_the_number_of_pairs() {
    let pairs = |line| parse(line).unwrap().pairs.map(NonZeroUsize::get);
    assert_eq!(pairs(""), None);
    assert_eq!(pairs("--quick"), Some(1));
    assert_eq!(pairs("--pairs 3 --quick"), Some(1));
    assert_eq!(pairs("--quick --pairs 3"), Some(3));
}

#[test]
fn invalid_arguments_are_rejected() {
    for line in [
        "no-such-row",
        "--pairs 0",
        "--pairs",
        "sync-many start",
        "--nodes 2",
        "--partitions 0",
        "--seconds 0",
        "--systems baseline",
        "paired",
        "--commit abc",
        "--binary b --commit=",
        "--binary b --commit a|b",
        "--baseline-commit abc",
    ] {
        assert!(names(line).is_err(), "{line}");
    }
}

/// The name, nodes and partitions of the cases that a system runs.
fn cases(line: &str, system: System) -> Vec<(&'static str, usize, u64)> {
    let cases = parse(line).unwrap().cases(system);
    cases.iter().map(|case| (case.workload.name, case.nodes, case.partitions)).collect()
}

#[test]
fn options_narrow_a_workload() {
    let line = "keyed-java --nodes 3 --partitions 1000,3 --systems tidemark";
    assert_eq!(cases(line, System::Tidemark), [("keyed-java", 3, 3), ("keyed-java", 3, 1000)]);
    assert!(cases(line, System::Kafka).is_empty() && names(line).unwrap().is_empty());
    assert!(cases("produce-1k", System::Tidemark).is_empty());
}

#[test]
fn targets_select_only_the_cases_that_a_verdict_needs() {
    let (ours, theirs) = (cases("targets", System::Tidemark), cases("targets", System::Kafka));
    assert_eq!(theirs.len(), 3, "{theirs:?}");
    assert!(theirs.contains(&("transactions-50", 3, 3)), "{theirs:?}");
    for case in [("idle-partitions", 3, 10_000), ("brokers-500", 500, 2000), ("many-partitions", 1, 100_000)]
    {
        assert!(ours.contains(&case), "{case:?}");
    }
    assert_eq!(parse("targets").unwrap().comparison_rows(), comparison::rows::ROWS);
    assert_eq!(names("workloads").unwrap(), LARGE_BATCH_ROWS);
    assert!(cases("workloads", System::Kafka).contains(&("keyed-java", 3, 10_000)));
    assert!(cases("targets", System::Baseline).is_empty());
}

#[test]
fn kafka_runs_the_scale_rows_on_request_but_never_hundreds_of_brokers() {
    let line = "brokers-200 many-partitions --quick --systems kafka";
    assert_eq!(cases(line, System::Kafka), [("many-partitions", 1, 1000), ("many-partitions", 1, 10_000)]);
}

#[test]
fn groups_of_the_pages_divide_the_workloads_and_have_no_paired_row() {
    for system in System::ALL {
        let groups = ["traffic", "transactions", "scale"];
        let parts = groups.map(|group| cases(&format!("{group} --baseline old"), system));
        assert_eq!(parts.concat(), cases("workloads --baseline old", system), "{system:?}");
    }
    assert!(names("traffic scale transactions").unwrap().is_empty());
    assert!(cases("scale", System::Kafka).is_empty());
    let rows = [("transactions-1", 3, 3), ("transactions-50", 3, 3), ("coordinator-killed", 3, 3)];
    assert_eq!(cases("transactions", System::Kafka), rows);
}

#[test]
fn targets_only_leaves_the_cases_that_a_verdict_needs() {
    let line = "scale transactions --targets-only";
    assert_eq!(cases(line, System::Tidemark), cases("targets", System::Tidemark));
    assert_eq!(cases("traffic --targets-only", System::Tidemark).len(), 4 * 2 * 3);
}

fn publishes_scale(line: &str) -> bool {
    parse(line).unwrap().publishes_scale()
}

#[test]
fn scale_is_published_when_all_its_published_rows_are_selected() {
    let rows = "brokers-200 brokers-500 many-partitions";
    for line in ["", "scale", "targets", "workloads --seconds 10 --baseline old", rows] {
        assert!(publishes_scale(line), "{line}");
    }
    for line in ["traffic", "transactions", "brokers-200 many-partitions idle-partitions"] {
        assert!(!publishes_scale(line), "{line}");
    }
}

#[test]
fn group_selects_every_row_of_its_targets() {
    for page in [Page::Scale, Page::Transactions] {
        assert_eq!(parse(page.name()).unwrap().complete_pages(), [page]);
    }
    assert!(parse("transactions-1 idle-partitions").unwrap().complete_pages().is_empty());
}

#[test]
fn narrowed_run_publishes_no_workload_but_scale_needs_no_kafka_broker() {
    for option in ["--quick", "--binary b", "--nodes 1", "--partitions 3", "--systems kafka"] {
        assert!(!publishes_scale(&format!("targets {option}")), "{option}");
    }
    assert!(publishes_scale("targets --no-peer"));
}

#[test]
fn prebuilt_broker_publishes_only_with_its_commit() {
    assert!(!parse("start --binary b").unwrap().publishes_rows());
    assert!(parse("start --binary b --commit abc").unwrap().publishes_rows());
    assert!(publishes_scale("scale --binary b --commit abc"));
    assert!(!publishes_scale("scale --binary b --commit abc --quick"));
}

#[test]
fn builds_needs_a_baseline_and_no_other_program() {
    let words = ["builds", "--baseline", "old"].map(String::from);
    assert_eq!(Options::parse_arguments(&words[..1]).unwrap_err(), "builds needs --baseline");
    let options = Options::parse_arguments(&words).unwrap();
    assert!(!options.needs_generator() && options.brings_its_own_clients() && options.rows().is_empty());
}

#[test]
fn options_narrow_and_change_the_rows_of_the_comparison() {
    let labels =
        |line| parse(line).unwrap().comparison_rows().iter().map(|row| row.label()).collect::<Vec<_>>();
    assert_eq!(labels("comparison --nodes 3"), ["latency-replicated"]);
    assert_eq!(labels("latency-3 rate-tls --client java"), ["rate-tls", "latency-3"]);
    assert_eq!(
        labels("latency-3 --client librdkafka --partitions 7"),
        ["latency-3 (Librdkafka, 7 partitions)"]
    );
    assert!(labels("").is_empty() && labels("workloads").is_empty());
    assert!(cases("comparison", System::Tidemark).is_empty() && names("comparison").unwrap().is_empty());
    let systems = |line| parse(line).unwrap().compared_systems();
    assert_eq!(systems("comparison"), [System::Tidemark, System::Kafka]);
    assert_eq!(systems("comparison --no-peer --baseline old"), [System::Tidemark, System::Baseline]);
    assert_eq!(systems("comparison --systems no-fsync"), [System::NoFsync]);
}

#[test]
fn comparison_is_published_only_with_its_own_loads_and_kafka() {
    let publishes = |option| parse(&format!("latency-3 {option}")).unwrap().publishes_comparison();
    for option in ["", "--binary b --commit abc", "--seconds 9 --pairs 2", "--baseline old"] {
        assert!(publishes(option), "{option}");
    }
    for option in ["--quick", "--binary b", "--no-peer", "--systems kafka", "--partitions 3", "--client java"]
    {
        assert!(!publishes(option), "{option}");
    }
}

#[test]
fn everyday_rows_are_selected_by_group_prefix_or_name() {
    let labels = |line| Vec::from_iter(parse(line).unwrap().everyday_rows().iter().map(|row| row.label()));
    assert_eq!(parse("everyday").unwrap().everyday_rows(), everyday::rows::ROWS);
    assert_eq!(labels("ack-1k-3 serial"), ["serial-sends", "serial-transactions", "ack-1k-3"]);
    assert_eq!(labels("ack --nodes 3").len(), 4);
    assert_eq!(
        labels("beside-catch-up --client java --partitions 9"),
        ["beside-catch-up (Java, 9 partitions)"]
    );
    assert!(labels("").is_empty() && labels("comparison").is_empty());
}

#[test]
fn volume_options_are_rejected_where_they_have_no_effect() {
    assert!(parse("serial --volume --iops 9 --file-system xfs --set a=1 --set b=2").is_ok());
    for line in
        ["--volume", "latency-3 --volume", "scale --set a=1", "serial --iops 9", "ack --volume --mibs 0"]
    {
        assert!(parse(line).is_err(), "{line}");
    }
}
