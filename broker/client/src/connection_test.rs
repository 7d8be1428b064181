//! Tests frame order, response matching and connection shutdown over an in-memory pipe.

use super::*;
use tokio::io::{DuplexStream, duplex};

fn run<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
}

type Waiting = oneshot::Receiver<Result<Bytes, Ending>>;

/// Returns a reader that expects these correlation IDs, the other end of its pipe, and the callers'
/// receivers.
fn expecting(ids: &[i32]) -> (impl Future<Output = ()>, DuplexStream, Vec<Waiting>) {
    let (local, remote) = duplex(16);
    let (expect, expected) = mpsc::channel(16);
    let waiting = ids.iter().map(|correlation_id| {
        let (response, waiting) = oneshot::channel();
        expect.try_send(Expected { correlation_id: *correlation_id, response }).ok().unwrap();
        waiting
    });
    let waiting = waiting.collect();
    (read(local, expected), remote, waiting)
}

fn response(correlation_id: i32, body: &[u8]) -> Vec<u8> {
    let mut frame = Vec::new();
    frame.put_i32(4 + body.len() as i32);
    frame.put_i32(correlation_id);
    frame.put_slice(body);
    frame
}

/// Returns each caller's result after `bytes` arrive and the connection closes.
fn outcomes(ids: &[i32], bytes: Vec<u8>) -> Vec<Result<Bytes, Ending>> {
    let (reading, mut remote, waiting) = expecting(ids);
    run(async move {
        let writing = async move {
            // The reader may stop before everything is written.
            let _ = remote.write_all(&bytes).await;
        };
        tokio::join!(reading, writing);
        let mut outcomes = Vec::new();
        for waiting in waiting {
            outcomes.push(waiting.await.unwrap());
        }
        outcomes
    })
}

#[test]
fn responses_reach_their_callers_and_pending_calls_fail_on_close() {
    let body = vec![7; 100];
    let bytes = [response(0, &body), response(1, &[])].concat();
    let outcomes = outcomes(&[0, 1, 2], bytes);
    assert_eq!(outcomes[0].as_ref().unwrap()[4..], body);
    assert_eq!(outcomes[1].as_ref().unwrap().len(), 4);
    assert_eq!(outcomes[2], Err(Ending::There));
}

#[test]
fn out_of_order_response_closes_connection() {
    let ending = Ending::Order { due: 0, came: 1 };
    assert_eq!(outcomes(&[0, 1], [response(1, &[]), response(0, &[])].concat()), [Err(ending), Err(ending)]);
}

#[test]
fn invalid_frame_length_closes_connection() {
    assert_eq!(outcomes(&[0], vec![0xff; 8]), [Err(Ending::Length(-1))]);
    assert_eq!(outcomes(&[0], vec![0x7f, 0xff, 0xff, 0xff, 0]), [Err(Ending::Length(i32::MAX))]);
    assert_eq!(outcomes(&[0], vec![0, 0, 0, 3, 0, 0, 0]), [Err(Ending::Length(3))]);
}

#[test]
fn large_responses_are_read_completely() {
    let bodies = [vec![1; 3 * PREALLOC_MIN], vec![2; PREALLOC_MAX + 1], vec![3; 2 * PREALLOC_MIN]];
    let bytes = (0..).zip(&bodies).flat_map(|(id, body)| response(id, body)).collect();
    let outcomes = outcomes(&[0, 1, 2], bytes);
    for (outcome, body) in outcomes.iter().zip(&bodies) {
        assert!(outcome.as_ref().unwrap()[4..] == body[..], "response of {} bytes", body.len());
    }
}

#[test]
fn truncated_response_fails_the_call() {
    assert_eq!(outcomes(&[0], response(0, &[1, 2, 3])[..9].to_vec()), [Err(Ending::There)]);
}

#[test]
fn frames_are_written_in_order_despite_short_writes() {
    run(async {
        let (local, mut remote) = duplex(3);
        let (outbox, outgoing) = mpsc::channel(4);
        let (expect, mut expected) = mpsc::channel(4);
        for n in 0..3u8 {
            let frame = vec![Bytes::from(vec![n; 5]), Bytes::new(), Bytes::from(vec![n + 10; 2])];
            let (response, _) = oneshot::channel();
            let expected = (n != 1).then_some(Expected { correlation_id: i32::from(n), response });
            outbox.try_send(Outgoing { frame, expected }).ok().unwrap();
        }
        drop(outbox);
        let mut bytes = Vec::new();
        let reading = async { remote.read_to_end(&mut bytes).await.unwrap() };
        tokio::join!(write(local, outgoing, expect), reading);
        assert_eq!(bytes, [0, 0, 0, 0, 0, 10, 10, 1, 1, 1, 1, 1, 11, 11, 2, 2, 2, 2, 2, 12, 12]);
        assert_eq!(expected.recv().await.unwrap().correlation_id, 0);
        assert_eq!(expected.recv().await.unwrap().correlation_id, 2);
    });
}
