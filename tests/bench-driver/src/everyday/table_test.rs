//! Tests the table of the group `everyday`.

use super::super::record::tests::{record, run};
use super::*;

#[test]
fn table_states_the_halved_rate_and_the_rows_that_failed() {
    let (mut halved, mut failed) = (record("ack-5k-3"), record("beside-bulk"));
    failed.failed.push(System::Kafka);
    halved.limits.push(run(1.0, 90.0));
    halved.add(System::Kafka, run(99.0, 0.0));
    for (p99, idle) in [(3.0, 50.0), (9.0, 5.0), (4.0, 50.0)] {
        halved.add(System::Tidemark, run(p99, idle));
        halved.add(System::Kafka, run(2.0, 50.0));
    }
    let expected = "\
| row | figure | device | Tidemark | Apache Kafka | Tidemark over Kafka |
|---|---|---|---|---|---|
| ack-5k-3 at 2500/s | p99, ms | 1.00 | 4.00 (3.00–9.00) | 2.00 | 2.00 |

- `ack-5k-3` ran at 2500 records a second, because Apache Kafka was short of CPU at twice that rate.
- Short of CPU in a run of `ack-5k-3`: Tidemark.
- A run of `beside-bulk` failed on Apache Kafka.
";
    assert_eq!(markdown(&[halved, failed]), expected);
}
