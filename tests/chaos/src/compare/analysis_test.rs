//! Tests the counts and stalls on small histories. The fault begins at 10 s and is over at 20 s.

use super::*;

fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

fn timeline() -> Timeline {
    Timeline {
        start: ms(9_000),
        disruptions: vec![ms(10_000)..ms(10_001)],
        healed: ms(20_000),
        end: ms(21_000),
        ..Timeline::default()
    }
}

/// Each record has the time at which it was sent, and its events with their times.
fn observed(records: &[(u64, &[(&str, u64)])]) -> Observed {
    let mut observed = Observed::default();
    for (sent, events) in records {
        let number = observed.send(ms(*sent));
        for (event, time) in *events {
            observed.apply(&format!("{event} {number}"), ms(*time)).expect("a valid event");
        }
    }
    observed
}

fn measured(records: &[(u64, &[(&str, u64)])], log: &[usize]) -> Measurement {
    measure(&observed(records), log, &timeline()).expect("the log has only sent records")
}

const fn count(other: usize, in_flight: usize) -> Count {
    Count { in_flight, other }
}

#[test]
fn loss_is_in_flight_only_if_the_record_was_unsettled_at_the_disruption() {
    for (sent, acked, lost) in [
        (9_000, 9_010, count(1, 0)),
        (9_940, 9_950, count(0, 1)),
        (9_999, 13_000, count(0, 1)),
        // The paused leader acknowledges a record that arrived during its pause.
        (10_050, 13_000, count(1, 0)),
    ] {
        assert_eq!(measured(&[(sent, &[("acked", acked)])], &[]).lost, lost, "sent at {sent}");
        assert_eq!(measured(&[(sent, &[("acked", acked)])], &[0]).lost, count(0, 0));
    }
}

#[test]
fn unacknowledged_record_is_failed_and_not_lost() {
    let measurement = measured(&[(11_000, &[("failed", 12_000)]), (11_050, &[])], &[]);
    assert_eq!((measurement.failed, measurement.lost), (2, count(0, 0)));
}

#[test]
fn being_in_flight_explains_one_further_copy() {
    assert_eq!(measured(&[(9_999, &[("acked", 20_000)])], &[0; 18]).repeated, count(16, 1));
    assert_eq!(measured(&[(11_000, &[("acked", 20_000)])], &[0; 2]).repeated, count(1, 0));
    assert_eq!(measured(&[(9_000, &[("failed", 9_100)])], &[0; 2]).repeated, count(1, 0));
    assert_eq!(measured(&[(9_000, &[])], &[0; 2]).repeated, count(0, 1));
}

#[test]
fn records_of_the_deleted_topic_are_not_lost() {
    let observed = observed(&[(9_000, &[("acked", 9_010)]), (11_000, &[("acked", 12_500)])]);
    let timeline = Timeline { recreated: ms(12_000), ..timeline() };
    assert_eq!(measure(&observed, &[], &timeline).unwrap().lost, count(1, 0));
}

#[test]
fn consumer_skips_only_stored_records_between_two_that_it_read() {
    let (unread, read): (&[_], &[_]) = (&[("acked", 1)], &[("acked", 1), ("read", 2)]);
    let records = [(0, unread), (0, read), (0, unread), (0, unread), (0, read), (0, unread)];
    assert_eq!(measured(&records, &[0, 1, 2, 4, 5]).skipped, 1);
}

#[test]
fn second_delivery_is_a_reread_unless_the_log_has_two_copies() {
    let twice = |first| [("acked", first), ("read", first), ("read", 15_000)];
    assert_eq!(measured(&[(1_000, &twice(1_010))], &[0]).reread, count(1, 0));
    assert_eq!(measured(&[(6_000, &twice(6_010))], &[0]).reread, count(0, 1));
    assert_eq!(measured(&[(1_000, &twice(1_010))], &[0, 0]).reread, count(0, 0));
}

#[test]
fn stall_is_the_longest_gap_after_the_warm_up() {
    let measurement = measured(
        &[
            (0, &[("acked", 10), ("read", 20)]),
            (9_900, &[("acked", 9_950), ("read", 9_960), ("read", 14_000)]),
            (10_100, &[("failed", 12_000)]),
            (10_200, &[("acked", 16_950), ("read", 18_960)]),
            (20_500, &[("acked", 20_510), ("read", 20_520)]),
        ],
        &[0, 1, 3, 4],
    );
    assert_eq!(measurement.producer_stall, Stall::Of(ms(7_000)));
    assert_eq!(measurement.consumer_stall, Stall::Of(ms(9_000)));
}

#[test]
fn stall_excludes_the_time_without_load() {
    let observed = observed(&[(9_400, &[("acked", 9_450)]), (20_000, &[("acked", 20_950)])]);
    let timeline = Timeline { idle: ms(9_500)..ms(20_000), ..timeline() };
    assert_eq!(measure(&observed, &[0, 1], &timeline).unwrap().producer_stall, Stall::Of(ms(1_000)));
}

#[test]
fn side_that_has_not_recovered_when_the_load_ends_stalls_without_end() {
    let measurement = measured(
        &[(19_000, &[("acked", 20_100), ("read", 20_200)]), (20_500, &[("acked", 20_600), ("read", 21_500)])],
        &[],
    );
    assert!(matches!(measurement.producer_stall, Stall::Of(_)));
    assert_eq!(measurement.consumer_stall, Stall::Unending);
}

#[test]
fn first_fatal_error_of_each_side_is_kept_and_ends_the_waits() {
    let mut observed = observed(&[(20_500, &[("acked", 20_600)])]);
    assert!(!observed.has_recovered_or_stopped(ms(20_000)) && !observed.is_drained());
    for line in ["fatal consumer no such group", "fatal consumer closed"] {
        observed.apply(line, ms(20_700)).unwrap();
    }
    assert!(observed.has_recovered_or_stopped(ms(20_000)) && observed.is_drained());
    assert_eq!(measure(&observed, &[0], &timeline()).unwrap().fatal, ["consumer: no such group"]);
}

#[test]
fn unknown_events_and_unsent_records_are_rejected() {
    let mut observed = observed(&[(0, &[])]);
    for line in ["", "acked", "acked 1", "read x", "stored 0", "fatal broker down"] {
        assert_eq!(observed.apply(line, ms(1)), None, "{line}");
    }
    assert!(measure(&observed, &[1], &timeline()).is_err());
}
