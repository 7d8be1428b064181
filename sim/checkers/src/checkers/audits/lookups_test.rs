//! Lookups that agree with the log, and that contradict it.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

/// Offsets 10 to 13. The last two are from leader epoch 2.
const LOG: [Located; 4] = [at(10, 100, 0), at(11, 300, 0), at(12, 200, 2), at(13, 400, 2)];

const fn at(offset: i64, timestamp: i64, epoch: i32) -> Located {
    Located { offset, timestamp, epoch }
}

fn lookup(result: LookupResult) -> Lookup {
    let (tp, records) = (("t".to_string(), 0), LOG.to_vec());
    Lookup {
        tp,
        epoch: 2,
        earliest: 10,
        latest: 14,
        result,
        log_start: 10,
        last_stable: 14,
        high_watermark: 14,
        records,
    }
}

#[track_caller]
fn assert_valid(lookup: Lookup, valid: bool) {
    let expected: &[&str] = if valid { &[] } else { &["lookups"] };
    HistoryBuilder::topic(true).audited(1, Observation::Lookup(lookup)).assert_violations(expected);
}

#[test]
fn timestamp_finds_the_first_record_at_or_after_it() {
    let by_time = |target, found| lookup(LookupResult::Timestamp { target, found });
    assert_valid(by_time(200, Some(LOG[1])), true);
    assert_valid(by_time(401, None), true);
    assert_valid(by_time(200, Some(LOG[2])), false);
    assert_valid(by_time(200, Some(LOG[0])), false);
    assert_valid(by_time(200, Some(at(11, 300, 2))), false);
    assert_valid(by_time(50, Some(at(9, 60, 0))), false);
    assert_valid(by_time(400, None), false);
}

#[test]
fn max_timestamp_finds_the_latest_record() {
    assert_valid(lookup(LookupResult::MaxTimestamp { found: Some(LOG[3]) }), true);
    assert_valid(lookup(LookupResult::MaxTimestamp { found: Some(LOG[1]) }), false);
}

#[test]
fn epoch_ends_where_the_next_begins() {
    let end_of = |target, epoch, end| lookup(LookupResult::EpochEnd { target, epoch, end });
    assert_valid(end_of(1, 0, 12), true);
    assert_valid(end_of(2, 2, 15), true);
    assert_valid(end_of(1, 0, 11), false);
    assert_valid(end_of(1, 0, 13), false);
    assert_valid(end_of(1, 2, 14), false);
}

#[test]
fn offsets_do_not_move_back() {
    let fine = lookup(LookupResult::MaxTimestamp { found: None });
    assert_valid(Lookup { log_start: 9, ..fine.clone() }, false);
    assert_valid(Lookup { last_stable: 13, ..fine.clone() }, false);
    HistoryBuilder::topic(true)
        .audited(1, Observation::Lookup(fine.clone()))
        .audited(1, Observation::Lookup(Lookup { epoch: 3, latest: 13, ..fine }))
        .assert_violations(&["lookups"]);
}
