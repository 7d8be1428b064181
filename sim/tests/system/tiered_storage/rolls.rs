//! Tests when local retention rolls the active segment.

use super::fixture::run_with;

/// Only local retention rolls a segment.
const BY_AGE: &[(&str, &str)] = &[
    ("internal.segment.bytes", "10000000"),
    ("local.retention.bytes", "-2"),
    ("local.retention.ms", "60000"),
];

#[test]
fn producer_of_old_timestamps_gets_one_segment_in_an_interval() {
    run_with(40, &[("remote.log.manager.task.interval.ms", "20000")], BY_AGE, |mut tiered| async move {
        for _ in 0..200 {
            tiered.write(1).await;
            tiered.cluster.world.sleep(model::time::Duration::from_millis(250)).await;
        }
        let segments = tiered.objects(".log").len();
        assert!((1..=3).contains(&segments), "{segments} segments in about 50 s");
        tiered.check_all().await;
    });
}

#[test]
fn segment_is_rolled_once_and_only_after_its_records_have_expired() {
    run_with(41, &[], BY_AGE, |tiered| async move {
        tiered.cluster.produce(2, 1).await;
        tiered.cluster.seconds(50).await;
        assert_eq!((tiered.segments(0), tiered.objects("").len()), (vec![0], 0));
        for _ in 0..2 {
            tiered.cluster.seconds(70).await;
            assert_eq!((tiered.segments(0), tiered.objects(".log").len()), (vec![2], 1));
        }
    });
}
