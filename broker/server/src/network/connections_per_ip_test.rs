//! Tests for the per-IP connection limit.

use super::*;
use std::net::Ipv4Addr;

fn ip(n: u32) -> IpAddr {
    Ipv4Addr::from_bits(n).into()
}

#[test]
fn an_address_has_so_many_places_and_gets_them_back() {
    let mut guests = Guests::default();
    let first = guests.admit(ip(1), 2).unwrap();
    let _second = guests.admit(ip(1), 2).unwrap();
    assert!(guests.admit(ip(1), 2).is_none());
    assert!(guests.admit(ip(2), 2).is_some());
    drop(first);
    assert!(guests.admit(ip(1), 2).is_some());
    assert!(guests.admit(ip(3), 0).is_none());
}

#[test]
fn who_has_left_is_forgotten() {
    let mut guests = Guests::default();
    let stays = guests.admit(ip(0), 1);
    (1..10_000).for_each(|n| drop(guests.admit(ip(n), 1)));
    assert!(guests.by_ip.len() <= SWEEP_FROM, "{}", guests.by_ip.len());
    assert!(stays.is_some() && guests.admit(ip(0), 1).is_none());
}
