//! Tests the reassembly of frames from partial writes and reads.

use super::*;

fn frame(body: &[u8]) -> Vec<u8> {
    [&(body.len() as u32).to_be_bytes()[..], body].concat()
}

fn request(correlation_id: u8) -> Vec<u8> {
    frame(&[0, 3, 0, 12, 0, 0, 0, correlation_id])
}

#[test]
fn a_frame_is_sent_and_received_with_its_last_byte() {
    let (mut frames, bytes) = (Frames::default(), [request(1), request(2)].concat());
    assert_eq!(frames.written(7, 0, &bytes[..11], 40), []);
    assert_eq!(frames.written(7, 0, &bytes[11..], 50).len(), 2);
    assert!(frames.read(7, 1, 11).is_empty());
    assert_eq!(frames.read(7, 1, 1), [50]);
    assert_eq!(frames.read(7, 1, 12), [51]);
}

#[test]
fn a_response_finds_its_request_behind_one_without_a_response() {
    let mut frames = Frames::default();
    frames.written(7, 0, &[request(1), request(2)].concat(), 10);
    let responses = frames.written(7, 1, &[frame(&[0, 0, 0, 2]), frame(&[0, 0, 0, 2])].concat(), 12);
    let [Frame::Response(_, Some(request)), Frame::Response(_, None)] = &responses[..] else {
        panic!("{responses:?}")
    };
    assert_eq!((request.number, request.api, request.version), (11, 3, 12));
}

#[test]
fn bytes_after_an_invalid_length_are_not_kept() {
    let mut frames = Frames::default();
    assert_eq!(frames.written(7, 0, b"GET / HTTP/1.1", 0), []);
    assert_eq!(frames.written(7, 0, &request(1), 0), []);
    assert!(frames.connections[&7].directions[0].partial.is_empty());
    (0..4).for_each(|_| frames.dropped(7));
    assert!(frames.connections.is_empty());
}
