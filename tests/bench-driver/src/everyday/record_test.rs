//! Tests when a row halves its rate.

use super::super::rows::ROWS;
use super::*;

pub(in crate::everyday) fn record(name: &str) -> Record {
    Record::new(*ROWS.iter().find(|row| row.name == name).unwrap())
}

pub(in crate::everyday) fn run(p99: f64, idle: f64) -> Figures {
    Figures(vec![("p99, ms", p99), (IDLE, idle)])
}

#[test]
fn system_that_is_short_of_cpu_halves_the_rate_for_all_systems() {
    let mut record = record("ack-5k-3");
    assert!(record.add(System::Kafka, run(1.0, 50.0)));
    assert!(!record.add(System::Tidemark, run(1.0, 9.0)));
    assert_eq!(record.current().load, Load::Latency { rate: 2500 });
    assert!(record.lacks(System::Kafka, 0) && record.lacks(System::Tidemark, 0));
}

#[test]
fn halving_ends_on_a_machine_that_is_always_busy() {
    let mut record = record("ack-5k-3");
    assert_eq!((0..9).position(|_| record.add(System::Kafka, run(1.0, 0.0))), Some(HALVINGS_MAX as usize));
}

#[test]
fn later_rounds_and_other_loads_keep_their_rate() {
    let mut latency = record("ack-5k-3");
    assert!(latency.add(System::Kafka, run(1.0, 50.0)) && latency.add(System::Kafka, run(1.0, 0.0)));
    assert!(record("beside-bulk").add(System::Kafka, run(1.0, 0.0)));
}
