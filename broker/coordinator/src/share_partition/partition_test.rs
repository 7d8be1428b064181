//! Tests of a share-partition: throttling, withdrawals, limits and retention.

use super::*;
use model::time::Duration;

const LIMITS: Limits =
    Limits { lock_duration: Duration::from_secs(10), deliveries_max: 4, in_flight_max: 12, may_renew: true };

fn acquire_all(partition: &mut SharePartition, last: i64) -> Vec<Acquired> {
    let log = [LogBatch { first: 0, last, is_deliverable: true }];
    partition.acquire(&"a".into(), &log, Demand { records: 1, whole_batches: true }, &LIMITS, Instant(0))
}

#[test]
fn a_batch_that_fails_repeatedly_is_delivered_in_smaller_parts() {
    let mut partition = SharePartition::load(0, &[]);
    for (last, deliveries) in [(7, 1), (7, 2), (3, 3), (0, 4)] {
        assert_eq!(acquire_all(&mut partition, 7), [Acquired { first: 0, last, deliveries }]);
        partition.release_member("a", &LIMITS);
    }
    assert_eq!(partition.summary().start_offset, 1);
}

#[test]
fn a_withdrawn_acquisition_is_not_a_delivery() {
    let mut partition = SharePartition::load(0, &[]);
    let acquired = acquire_all(&mut partition, 7);
    partition.withdraw("a", &acquired);
    assert_eq!(acquire_all(&mut partition, 7), acquired);
}

#[test]
fn a_huge_batch_is_acquired_only_up_to_the_fixed_limit() {
    let acquired = acquire_all(&mut SharePartition::load(0, &[]), 1_000_000);
    assert_eq!(acquired, [Acquired { first: 0, last: IN_FLIGHT_MAX - 1, deliveries: 1 }]);
}

#[test]
fn records_that_retention_deletes_are_skipped() {
    let mut partition = SharePartition::load(0, &[]);
    acquire_all(&mut partition, 7);
    partition.skip_to(5);
    let accept = Acknowledgement { first: 0, last: 7, kind: AcknowledgeType::Accept };
    assert_eq!(partition.acknowledge("a", &[accept], &LIMITS, Instant(0)), Ok(()));
    assert_eq!(
        partition.start_write(),
        StateChanges { start_offset: 8, complete_count: 0, batches: Vec::new() }
    );
}

/// The deliveries are those of Kafka's `testFetchWithThrottledDelivery`.
#[test]
fn throttling_does_not_depend_on_the_batches_of_the_producer() {
    let limits = Limits { deliveries_max: 5, in_flight_max: 2_000, ..LIMITS };
    let alone = |offsets: std::ops::Range<i64>| offsets.map(|offset| (offset, offset, 5));
    for ends in [vec![0, 100], vec![0, 1, 100], vec![0, 30, 70, 100], Vec::from_iter(0..=100)] {
        let batches =
            ends.windows(2).map(|it| LogBatch { first: it[0], last: it[1] - 1, is_deliverable: true });
        let mut partition = SharePartition::load(0, &[]);
        let together = [(0, 99, 1), (0, 99, 2), (0, 99, 3), (0, 49, 4)].into_iter();
        for (first, last, deliveries) in
            together.chain(alone(0..50)).chain([(50, 99, 4)]).chain(alone(50..100))
        {
            let log = Vec::from_iter(batches.clone().filter(|batch| batch.last >= first));
            let demand = Demand { records: 500, whole_batches: true };
            let acquired = partition.acquire(&"a".into(), &log, demand, &limits, Instant(0));
            assert_eq!(acquired, [Acquired { first, last, deliveries }], "{ends:?}");
            partition.release_member("a", &limits);
        }
        assert_eq!(partition.summary().start_offset, 100);
    }
}
