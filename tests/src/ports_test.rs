//! Tests of the choice of ports.

use super::free_port;
use std::collections::BTreeSet;

#[test]
fn no_port_is_returned_twice() {
    let ports: BTreeSet<u16> = (0..2_000).map(|_| free_port()).collect();
    assert_eq!(ports.len(), 2_000);
}
