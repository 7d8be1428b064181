//! Tests the parser of a device's counters.

use super::*;

#[test]
fn counters_are_the_sectors_read_and_written() {
    let stat =
        "    1902      336     2000      570     3377      697     6000     3988        0   769   4978\n";
    assert_eq!(parse(stat), Some(Transferred { read: 1_024_000, written: 3_072_000 }));
    assert_eq!(parse("1 2 3"), None);
}
