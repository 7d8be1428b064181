//! Tests for parsing capabilities.

use super::*;

#[test]
fn missing_capabilities_are_read_from_proc_status() {
    assert!(lacking("Name:\tx\nCapEff:\t000001ffffffffff\n").is_empty());
    assert_eq!(lacking("CapEff:\t0000000000000000\n"), ["CAP_NET_ADMIN", "CAP_SYS_ADMIN"]);
    assert_eq!(lacking("CapEff:\t0000000000001000\n"), ["CAP_SYS_ADMIN"]);
    assert_eq!(lacking("").len(), 2);
}
