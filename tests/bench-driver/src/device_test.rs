//! Tests the parser of a device's counters.

use super::*;

#[test]
fn counters_are_the_sectors_read_and_written() {
    let stat =
        "    1902      336     2000      570     3377      697     6000     3988        0   769   4978\n";
    assert_eq!(parse(stat), Some(Transferred { writes: 3377, written: 3_072_000 }));
    assert_eq!(parse("1 2 3"), None);
}

#[test]
fn wait_ends_after_the_last_stall_or_times_out() {
    let wait = |stalls_until: Duration| {
        let (mut now, mut writes) = (Duration::ZERO, 0);
        let is_idle = is_idle_in_time(|| {
            writes += 1;
            now += if writes % 400 == 0 && now < stalls_until { 10 * STALL } else { STALL / 3 };
            Ok(now)
        });
        (is_idle.unwrap(), now.as_secs())
    };
    assert_eq!(wait(Duration::ZERO), (true, 2));
    assert_eq!(wait(Duration::from_secs(9)), (true, 11));
    assert_eq!(wait(Duration::MAX), (false, IDLE_TIMEOUT.as_secs()));
}
