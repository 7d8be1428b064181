//! Tests the parsing of a process's files in `/proc`.

use super::*;

#[test]
fn stat_is_parsed_after_a_name_with_parentheses() {
    let stat = "7 (a) b) S 1 7 7 0 -1 4194304 90 0 0 0 120 30 5 6 20 0 9 0 500 1000 200";
    assert_eq!(parse_stat(stat), Some(Usage { ticks: 150, threads: 9 }));
    assert_eq!(parse_stat("7 (a) S 1 7"), None);
}

#[test]
fn peak_is_in_bytes() {
    assert_eq!(parse_peak("VmPeak:\t 9 kB\nVmHWM:\t    2 kB\nVmRSS:\t 1 kB\n"), Some(2048));
    assert_eq!(parse_peak("State:\tZ (zombie)\n"), None);
}
