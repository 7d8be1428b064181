//! Tests that packets are routed by destination, and that the two directions are independent.

use super::*;

const NOW: Duration = Duration::ZERO;

fn fabric() -> Fabric {
    Fabric::new([10, 1, 2], &[1, 2, 3], 7)
}

fn packet(to: [u8; 4], text: &[u8]) -> Vec<u8> {
    let mut packet = vec![0; HEADER_BYTES_MIN];
    packet[0] = 0x45;
    packet[16..20].copy_from_slice(&to);
    packet.extend(text);
    packet
}

#[test]
fn packet_is_routed_by_destination_address() {
    let mut fabric = fabric();
    let sent = packet([10, 1, 2, 3], b"hello");
    assert_eq!(fabric.offer(NOW, 1, &sent), Some(OfferResult::Accepted));
    assert_eq!(fabric.next_due(), Some(NOW));
    assert_eq!(fabric.due(NOW), Some((3, sent.into())));
    assert_eq!(fabric.due(NOW), None);
}

#[test]
fn cutting_one_direction_leaves_the_other_open() {
    let mut fabric = fabric();
    fabric.set(NOW, 1, 2, Condition::CUT);
    assert_eq!(fabric.offer(NOW, 1, &packet([10, 1, 2, 2], b"")), Some(OfferResult::Cut));
    assert_eq!(fabric.offer(NOW, 2, &packet([10, 1, 2, 1], b"")), Some(OfferResult::Accepted));
    assert_eq!(fabric.offer(NOW, 1, &packet([10, 1, 2, 3], b"")), Some(OfferResult::Accepted));
}

#[test]
fn packet_for_unknown_destination_is_dropped() {
    let mut fabric = fabric();
    let no_host = packet([10, 1, 2, 9], b"");
    let other_network = packet([10, 1, 3, 2], b"");
    let mut other_version = packet([10, 1, 2, 2], b"");
    other_version[0] = 0x65;
    let itself = packet([10, 1, 2, 1], b"");
    let short = &itself[..19];
    for sent in [&no_host, &other_network, &other_version, &itself, short] {
        assert_eq!(fabric.offer(NOW, 1, sent), None);
    }
    assert_eq!(fabric.next_due(), None);
}
