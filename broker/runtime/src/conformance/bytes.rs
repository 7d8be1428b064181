//! Checks for data transfer: order, volume and backpressure.

use super::net::{ANY, pair, receive, send};
use super::{CheckDir, HANG_TIMEOUT, pause, within};
use crate::{File, Listener, Runtime, Stream};
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// More than any socket's buffers hold.
const VOLUME: usize = 24 << 20;

pub(super) async fn bytes_arrive_in_order<R: Runtime>(rt: &R) {
    let (mut connected, mut accepted) = pair(rt).await;
    let sending = rt.spawn("send", async move {
        let mut sent = 0;
        // Use odd lengths, so that writes never align with buffers.
        for piece in (1..).map(|n| n * 37 % 9973 + 1) {
            let piece: Vec<u8> = (sent..sent + piece).map(byte_at).collect();
            connected.write_all(&piece).await?;
            sent += piece.len();
            if sent > 1 << 20 {
                break;
            }
        }
        Ok::<usize, io::Error>(sent)
    });
    let mut got = Vec::new();
    let read = within(rt, HANG_TIMEOUT, accepted.read_to_end(&mut got)).await;
    read.expect("the transfer hangs").expect("the transfer ends without an error");
    let sent = sending.await.expect("the task is not aborted").expect("writing succeeds");
    assert_eq!(got.len(), sent, "bytes are missing");
    let wrong = got.iter().enumerate().find(|(at, byte)| **byte != byte_at(*at));
    assert_eq!(wrong, None, "a byte is at the wrong position");
}

pub(super) async fn vectored_writes_keep_their_order<R: Runtime>(rt: &R) {
    let (connected, mut accepted) = pair(rt).await;
    let (_reader, mut writer) = connected.into_split();
    let parts: Vec<Vec<u8>> = (0..100usize).map(|n| vec![byte_at(n); n * 31 % 700]).collect();
    let whole: Vec<u8> = parts.concat();
    let len = whole.len();
    let sending = rt.spawn("send", async move {
        let mut slices: Vec<IoSlice<'_>> = parts.iter().map(|part| IoSlice::new(part)).collect();
        let mut rest = &mut slices[..];
        while rest.iter().any(|slice| !slice.is_empty()) {
            let written = poll_fn(|cx| Pin::new(&mut writer).poll_write_vectored(cx, rest)).await?;
            assert!(written > 0, "a non-empty vectored write wrote nothing");
            IoSlice::advance_slices(&mut rest, written);
        }
        writer.flush().await
    });
    assert_eq!(receive(rt, &mut accepted, len).await, whole, "parts arrived out of order");
    sending.await.expect("the task is not aborted").expect("writing succeeds");
}

pub(super) async fn a_file_range_is_sent_in_order<R: Runtime>(rt: &R) {
    let file = CheckDir::new(rt, "a_file_range_is_sent_in_order").await.file(rt, "file", b"").await;
    let whole: Vec<u8> = (0..3 << 20).map(byte_at).collect();
    file.write_at(0, vec![whole.clone().into()]).await.expect("writing succeeds");
    let wanted = &whole[7..whole.len() - 9];
    // A runtime may always decline, and the caller then reads the bytes.
    let Some(mut range) = file.cached_range(7, wanted.len()).await else { return };
    drop(file);
    let (connected, mut accepted) = pair(rt).await;
    let (_reader, mut writer) = connected.into_split();
    let sending = rt.spawn("send", async move {
        while range.remaining() > 0 {
            let sent = R::Stream::send_range(&mut writer, &range).await?;
            assert!(sent > 0, "nothing of an existing range was sent");
            range.advance(sent);
        }
        writer.write_all(b"end").await
    });
    let received = receive(rt, &mut accepted, wanted.len() + 3).await;
    assert!(received == [wanted, b"end"].concat(), "other bytes arrived");
    sending.await.expect("the task is not aborted").expect("sending succeeds");
}

pub(super) async fn both_directions_at_once<R: Runtime>(rt: &R) {
    let (connected, accepted) = pair(rt).await;
    let mut ends = Vec::new();
    for stream in [connected, accepted] {
        let (mut reader, mut writer) = stream.into_split();
        let sending = rt.spawn("send", async move { writer.write_all(&vec![5; 4 << 20]).await });
        let receiving = rt.spawn("receive", async move {
            let mut got = Vec::new();
            reader.read_to_end(&mut got).await.map(|_| got.len())
        });
        ends.push((sending, receiving));
    }
    for (sending, receiving) in ends {
        let sent = within(rt, HANG_TIMEOUT, sending).await.expect("the two directions block each other");
        sent.expect("the task is not aborted").expect("writing succeeds");
        let got = within(rt, HANG_TIMEOUT, receiving).await.expect("the end of file never comes");
        assert_eq!(got.expect("the task is not aborted").expect("reading succeeds"), 4 << 20);
    }
}

pub(super) async fn a_reader_that_waits_holds_the_writer_back<R: Runtime>(rt: &R) {
    let (mut connected, mut accepted) = pair(rt).await;
    let mut sending = rt.spawn("send", async move { connected.write_all(&vec![9; VOLUME]).await });
    let early = within(rt, Duration::from_millis(200), &mut sending).await;
    assert!(early.is_none(), "no backpressure: {VOLUME} bytes were accepted without a read");
    let mut got = 0;
    let mut buffer = vec![0; 100_000];
    loop {
        let read = within(rt, HANG_TIMEOUT, accepted.read(&mut buffer)).await.expect("the transfer hangs");
        match read.expect("reading succeeds") {
            0 => break,
            read => got += read,
        }
    }
    assert_eq!(got, VOLUME);
    sending.await.expect("the task is not aborted").expect("writing succeeds");
}

pub(super) async fn many_connections_at_once<R: Runtime>(rt: &R) {
    const CLIENTS: usize = 50;
    let mut listener = rt.listen(ANY).await.expect("port 0 can be listened on");
    let addr = listener.local_addr().expect("a listener has an address");
    let inner = rt.clone();
    rt.spawn_detached("accept", async move {
        for _ in 0..CLIENTS {
            let (mut stream, _) = listener.accept().await.expect("a connection is accepted");
            inner.spawn_detached("echo", async move {
                let mut word = [0; 8];
                stream.read_exact(&mut word).await.expect("the client sends a message");
                stream.write_all(&word).await.expect("the echo can be written");
                stream.flush().await.expect("the echo can be flushed");
            });
        }
    });
    let mut clients = Vec::new();
    for client in 0..CLIENTS {
        let inner = rt.clone();
        clients.push(rt.spawn("client", async move {
            let mut stream = inner.connect(addr).await.expect("connecting to a listening port succeeds");
            pause(&inner, (client % 7) as u64).await;
            let word = (client as u64).to_be_bytes();
            send(&inner, &mut stream, &word).await;
            assert_eq!(receive(&inner, &mut stream, 8).await, word, "connections are mixed up");
        }));
    }
    for client in clients {
        within(rt, HANG_TIMEOUT, client).await.expect("a client hangs").expect("the task is not aborted");
    }
}

/// The byte that the suite sends at each position of a stream.
fn byte_at(position: usize) -> u8 {
    (position % 251) as u8
}
