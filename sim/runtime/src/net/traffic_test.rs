//! Tests blocking a link's traffic by listener and direction.

use super::{read, with_pair, write};
use crate::net::Traffic;
use ::runtime::Stream;
use std::io::ErrorKind;

#[test]
fn blocked_listener_leaves_other_ports_and_the_other_direction_open() {
    with_pair(
        |_| {},
        |pair| async move {
            let (a, b, net) = (pair.a.id(), pair.b.id(), pair.world.net());
            net.block_traffic(a, b, Traffic::Requests(7));
            net.block_traffic(b, a, Traffic::Requests(8));
            assert!(pair.within(5, pair.connect(7)).await.is_none());
            assert_eq!(pair.connect(8).await.err(), Some(ErrorKind::ConnectionRefused));
            assert_eq!(
                [net.reaches(a, b, 7), net.reaches(a, b, 8), net.reaches(b, a, 7)],
                [false, true, true]
            );
        },
    );
}

#[test]
fn blocked_responses_arrive_after_the_last_overlapping_block_is_undone() {
    with_pair(
        |_| {},
        |pair| async move {
            let (a, b, net) = (pair.a.id(), pair.b.id(), pair.world.net());
            let (mut near, mut far) = pair.connected().await;
            let responses = Traffic::Responses(near.peer_addr().unwrap().port());
            net.block_traffic(b, a, responses);
            net.block_traffic(b, a, responses);
            write(&mut near, b"request").await.unwrap();
            assert_eq!(read(&mut far).await.unwrap(), b"request");
            write(&mut far, b"response").await.unwrap();
            net.unblock(b, a);
            net.unblock_traffic(b, a, responses);
            assert_eq!(pair.within(5, read(&mut near)).await, None);
            net.unblock_traffic(b, a, responses);
            assert_eq!(read(&mut near).await.unwrap(), b"response");
        },
    );
}
