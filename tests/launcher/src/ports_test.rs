//! Tests of the choice of ports.

use super::*;
use std::collections::BTreeSet;

#[test]
fn no_port_is_returned_twice() {
    let ports: BTreeSet<u16> = (0..2_000).map(|_| free_port()).collect();
    assert_eq!(ports.len(), 2_000);
}

#[test]
fn allocators_of_two_processes_share_no_port() {
    let mut allocators = [Allocator::new(), Allocator::new()];
    let ports: BTreeSet<u16> = (0..300).map(|n| allocators[n % 2].take().unwrap()).collect();
    assert_eq!(ports.len(), 300);
}

#[test]
fn port_with_a_listener_is_skipped() {
    let mut allocator = Allocator::new();
    let port = allocator.take().unwrap();
    let _listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, port)).unwrap();
    allocator.next = 0;
    assert_ne!(allocator.take().unwrap(), port);
}
