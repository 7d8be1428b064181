//! Tests which socket buffer sizes apply.

use super::*;

fn buffers(pairs: &[(&str, &str)]) -> SocketBuffers {
    BrokerSettings::from_pairs(pairs.iter().copied()).unwrap().0.socket_buffers()
}

#[test]
fn only_a_positive_size_that_is_set_applies() {
    assert_eq!(buffers(&[]), SocketBuffers::default());
    let names =
        ["socket.send.buffer.bytes", "socket.receive.buffer.bytes", "replica.socket.receive.buffer.bytes"];
    for size in ["-1", "0"] {
        assert_eq!(buffers(&names.map(|name| (name, size))), SocketBuffers::default());
    }
    assert_eq!(
        buffers(&[(names[0], "102400"), (names[1], "2"), (names[2], "3")]),
        SocketBuffers { send: Some(102_400), receive: Some(2), replica_receive: Some(3) }
    );
}

#[test]
fn node_starts_with_an_invalid_size_that_earlier_releases_ignored() {
    assert_eq!(buffers(&[("replica.socket.receive.buffer.bytes", "64k")]), SocketBuffers::default());
}
