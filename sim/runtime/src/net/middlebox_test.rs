//! Tests middlebox faults: resetting connections, breaking them on first use, and dropping their state.

use super::{read, with_pair, write};
use std::io::ErrorKind;

#[test]
fn injected_reset_fails_both_ends() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            let c = pair.world.node("c");
            assert_eq!(pair.world.net().reset(pair.a.id(), c.id()), 0);
            assert_eq!(pair.world.net().reset(pair.b.id(), pair.a.id()), 1);
            assert_eq!(read(&mut near).await, Err(ErrorKind::ConnectionReset));
            assert_eq!(write(&mut far, b"x").await, Err(ErrorKind::ConnectionReset));
            drop((near, far));
            assert_eq!(pair.world.net().connections(), 0);
        },
    );
}

#[test]
fn breaking_link_resets_connection_on_first_data() {
    with_pair(
        |params| params.link.breaks = true,
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            write(&mut near, b"x").await.unwrap();
            assert_eq!(read(&mut far).await, Err(ErrorKind::ConnectionReset));
            assert_eq!(read(&mut near).await, Err(ErrorKind::ConnectionReset));
        },
    );
}

#[test]
fn forgotten_connection_is_restored_only_if_it_has_lost_no_data() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut idle, mut idle_peer) = pair.connected().await;
            let (mut used, mut used_peer) = pair.connected().await;
            assert_eq!(pair.world.net().forget(pair.a.id(), pair.b.id()), 2);
            write(&mut used, b"lost").await.unwrap();
            pair.world.net().restore_idle_connections();
            write(&mut idle, b"found").await.unwrap();
            assert_eq!(read(&mut idle_peer).await.unwrap(), b"found");
            assert_eq!(pair.within(100, read(&mut used_peer)).await, None);
        },
    );
}

#[test]
fn forgotten_connection_is_half_open_and_new_connections_work() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            assert_eq!(pair.world.net().forget(pair.a.id(), pair.b.id()), 1);
            write(&mut near, b"lost").await.unwrap();
            assert_eq!(pair.within(100, read(&mut far)).await, None);
            let (mut near, mut far) = pair.connected().await;
            write(&mut near, b"found").await.unwrap();
            assert_eq!(read(&mut far).await.unwrap(), b"found");
        },
    );
}
