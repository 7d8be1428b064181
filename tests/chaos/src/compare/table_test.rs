//! Tests the text of a section, and its place in the page of results.

use super::*;
use crate::compare::load::Library;
use clap::ValueEnum;
use std::time::Duration;

const PAGE: &str = include_str!("../../../../docs/results/faults.md");

fn sarama(measurement: Measurement) -> [ClientResult; 1] {
    [ClientResult { library: Library::Sarama, version: "1.2".to_string(), measurement }]
}

fn stall(milliseconds: u64) -> Stall {
    Stall::Of(Duration::from_millis(milliseconds))
}

#[test]
fn worse_cells_are_marked_and_only_required_ones_fail_the_run() {
    let tidemark = sarama(Measurement {
        lost: Count { in_flight: 2, other: 30 },
        failed: 4,
        producer_stall: stall(500),
        consumer_stall: stall(2_100),
        ..Measurement::default()
    });
    let kafka = sarama(Measurement {
        fatal: vec!["producer: closed".to_string()],
        producer_stall: Stall::Unending,
        consumer_stall: stall(10_000),
        ..Measurement::default()
    });
    let comparison = Comparison { fault: Fault::Kill, tidemark: Some(&tidemark), kafka: Some(&kafka) };
    let expected = "\
| client | lost            | repeated | failed    | skipped | read again | fatal errors | producer stall | consumer stall |
| ------ | --------------- | -------- | --------- | ------- | ---------- | ------------ | -------------- | -------------- |
| Sarama | **30 (+2) / 0** | 0 / 0    | **4 / 0** | 0 / 0   | 0 / 0      | 0 / 1        | 0.5 / ∞        | 2.1 / 10.0     |

- Fatal error of Sarama on Kafka: `producer: closed`
- Stalls of more than a fifth of Kafka's: Sarama consumer
- Setup: A 1, B 2, Sarama 1.2; two cores
";
    assert_eq!(
        comparison.section(Style::Terminal, &["A 1".to_string(), "B 2".to_string()], "two cores"),
        expected
    );
    assert_eq!(comparison.violations(), ["kill: Sarama: lost: 30 (+2), on Kafka 0"]);
}

#[test]
fn one_broker_alone_has_no_verdict() {
    let tidemark = sarama(Measurement { lost: Count { in_flight: 0, other: 3 }, ..Measurement::default() });
    let comparison = Comparison { fault: Fault::Kill, tidemark: Some(&tidemark), kafka: None };
    let section = comparison.section(Style::Terminal, &[], "");
    assert!(section.contains("| Sarama | 3 / - |") && !section.contains("fifth"), "{section}");
    assert!(comparison.violations().is_empty());
}

#[test]
fn page_has_no_padding_and_no_column_of_zeros() {
    let tidemark = sarama(Measurement { producer_stall: stall(500), ..Measurement::default() });
    let kafka = sarama(Measurement { lost: Count { in_flight: 1, other: 0 }, ..Measurement::default() });
    let comparison = Comparison { fault: Fault::ShortPause, tidemark: Some(&tidemark), kafka: Some(&kafka) };
    let expected = "\
| client | lost | producer stall | consumer stall |
|---|---|---|---|
| Sarama | 0 / 0 (+1) | 0.5 / 0.0 | 0.0 / 0.0 |

- Setup: A 1, Sarama 1.2; two cores
";
    assert_eq!(comparison.section(Style::Page, &["A 1".to_string()], "two cores"), expected);
}

#[test]
fn setup_is_abbreviated_only_while_the_previous_table_has_the_same() {
    let record = |page: &str, fault, setup| with_section(page, fault, &format!("{SETUP}{setup}\n")).unwrap();
    let first_setups = |page: &str| {
        Vec::from_iter(page.lines().filter_map(|line| line.strip_prefix(SETUP)).take(3)).join(" | ")
    };
    let faults = Fault::value_variants().iter();
    let page = faults.fold(PAGE.to_string(), |page, fault| record(&page, *fault, "A 1, B 1"));
    assert_eq!(first_setups(&page), "A 1, B 1 | A 1, otherwise as above | A 1, otherwise as above");
    let page = record(&page, Fault::ShortPause, "A 2, B 2");
    assert_eq!(first_setups(&page), "A 2, B 2 | A 1, B 1 | A 1, otherwise as above");
    let page = record(&page, Fault::LongPause, "A 3, B 2");
    assert_eq!(first_setups(&page), "A 2, B 2 | A 3, otherwise as above | A 1, B 1");
}

#[test]
fn section_of_each_fault_in_the_page_is_replaced_alone() {
    let mut page = PAGE.to_string();
    let faults = Fault::value_variants();
    for run in ["first", "second"] {
        for fault in faults {
            page = with_section(&page, *fault, &format!("{run} result of {fault}\n")).unwrap();
        }
    }
    assert!(faults.iter().all(|fault| page.contains(&format!("\nsecond result of {fault}\n"))));
    assert!(!page.contains("first result of") && page.ends_with('\n'));
    assert!(with_section("# No markers\n", Fault::Kill, "").is_err());
}
