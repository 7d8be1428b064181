//! Tests for the per-IP connection limit.

use super::*;
use std::net::Ipv4Addr;

fn ip(n: u32) -> IpAddr {
    Ipv4Addr::from_bits(n).into()
}

#[test]
fn limit_applies_per_address_and_permits_are_released_on_drop() {
    let mut per_ip = ConnectionsPerIp::default();
    let first = per_ip.admit(ip(1), 2).unwrap();
    let _second = per_ip.admit(ip(1), 2).unwrap();
    assert!(per_ip.admit(ip(1), 2).is_none());
    assert!(per_ip.admit(ip(2), 2).is_some());
    drop(first);
    assert!(per_ip.admit(ip(1), 2).is_some());
    assert!(per_ip.admit(ip(3), 0).is_none());
}

#[test]
fn addresses_without_connections_are_removed() {
    let mut per_ip = ConnectionsPerIp::default();
    let stays = per_ip.admit(ip(0), 1);
    (1..10_000).for_each(|n| drop(per_ip.admit(ip(n), 1)));
    assert!(per_ip.by_ip.len() <= SWEEP_THRESHOLD, "{}", per_ip.by_ip.len());
    assert!(stays.is_some() && per_ip.admit(ip(0), 1).is_none());
}
