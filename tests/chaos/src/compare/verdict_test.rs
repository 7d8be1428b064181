//! Tests when Tidemark counts as worse.

use super::*;
use crate::compare::analysis::Count;

fn worse(tidemark: &Measurement, kafka: &Measurement) -> Vec<Column> {
    Column::ALL.into_iter().filter(|column| column.is_worse(tidemark, kafka)).collect()
}

fn stall(milliseconds: u64) -> Stall {
    Stall::Of(Duration::from_millis(milliseconds))
}

#[test]
fn each_column_compares_its_own_value() {
    let (one, clean) = (Count { in_flight: 0, other: 1 }, Measurement::default);
    let cases = [
        Measurement { lost: one, ..clean() },
        Measurement { repeated: one, ..clean() },
        Measurement { failed: 1, ..clean() },
        Measurement { skipped: 1, ..clean() },
        Measurement { reread: one, ..clean() },
        Measurement { fatal: vec!["producer: fenced".to_string()], ..clean() },
        Measurement { producer_stall: stall(1_001), ..clean() },
        Measurement { consumer_stall: Stall::Unending, ..clean() },
    ];
    for (column, measurement) in Column::ALL.into_iter().zip(cases) {
        assert_eq!(worse(&measurement, &clean()), [column]);
        assert_eq!(worse(&measurement, &measurement), []);
        assert_eq!(worse(&clean(), &measurement), []);
    }
}

#[test]
fn records_in_flight_count_for_neither_broker() {
    let with = |count| Measurement { lost: count, repeated: count, reread: count, ..Measurement::default() };
    let (in_flight, other) = (with(Count { in_flight: 5, other: 0 }), with(Count { in_flight: 0, other: 1 }));
    assert_eq!(worse(&in_flight, &Measurement::default()), []);
    assert_eq!(worse(&other, &in_flight), [Column::Lost, Column::Repeated, Column::Reread]);
}

#[test]
fn timing_dependent_values_may_differ_by_a_second() {
    assert!(!is_more(120, 100) && is_more(121, 100));
    assert!(!is_longer(stall(4_000), stall(3_000)) && is_longer(stall(4_001), stall(3_000)));
}

#[test]
fn fast_failover_is_a_fifth_of_kafkas_stall() {
    assert!(is_fast_failover(stall(2_000), stall(10_000)) && !is_fast_failover(stall(2_001), stall(10_000)));
    assert!(is_fast_failover(stall(2_000), Stall::Unending));
    assert!(!is_fast_failover(Stall::Unending, Stall::Unending));
}
