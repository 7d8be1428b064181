//! Tests of reading and writing after the handshake.

use super::*;
use crate::fixtures::{Pipe, connected, run};
use crate::socket::RECORD_BYTES;
use crate::{MaybeTls, Reader};
use proptest::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

fn pattern(bytes: usize) -> Vec<u8> {
    (0..bytes).map(|at| (at % 251) as u8).collect()
}

fn inner(stream: MaybeTls<Pipe>) -> TlsStream<Pipe> {
    let MaybeTls::Tls(stream) = stream else { panic!("a plain stream") };
    *stream
}

/// Takes the write half of the socket, so that the session sends nothing more.
fn take_socket(writer: &TlsWriter<Pipe>) -> DuplexStream {
    writer.session.with(|session| session.get_mut().0.writer.take()).unwrap()
}

/// The ciphertext that has arrived.
fn read_socket(stream: MaybeTls<Pipe>) -> usize {
    inner(stream)
        .reader
        .session
        .with(|session| run(session.get_mut().0.reader.read(&mut vec![0; 1 << 20])))
        .unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn bytes_arrive_whatever_the_sizes_of_writes_reads_and_socket_buffers(
        protocol in "TLSv1\\.[23]",
        total in 0..400_000usize,
        sizes in prop::array::uniform3(prop_oneof![64..200usize, 16_000..17_000usize, 64..300_000usize]),
    ) {
        let [write, read, capacity] = sizes;
        let (client, server) = connected(&format!("enabled.protocols={protocol}"), capacity);
        let ((_, mut writer), (mut reader, _server_writer)) = (client.into_split(), server.into_split());
        let (sent, mut received) = (pattern(total), Vec::<u8>::new());
        let send = async {
            for chunk in sent.chunks(write) {
                writer.write_all(chunk).await.unwrap();
            }
            writer.shutdown().await.unwrap();
        };
        let receive = async {
            let mut buffer = vec![0; read];
            while let bytes @ 1.. = reader.read(&mut buffer).await.unwrap() {
                received.extend(&buffer[..bytes]);
                let Reader::Tls(tls) = &reader else { panic!("a plain stream") };
                assert!(tls.session.with(|session| session.get_ref().0.unread.capacity()) <= 2 * RECORD_BYTES);
            }
        };
        run(async { tokio::join!(send, receive) });
        prop_assert!(received == sent);
    }
}

#[test]
fn small_buffers_of_one_write_become_full_records() {
    let (mut client, server) = connected("", 1 << 20);
    let bytes = pattern(2 * BATCH_BYTES);
    let buffers: Vec<_> = bytes.chunks(1000).map(IoSlice::new).collect();
    assert_eq!(run(client.write_vectored(&buffers)).unwrap(), BATCH_BYTES);
    // Each of the eight records has a header, a content type and a tag.
    assert_eq!(read_socket(server), BATCH_BYTES + 8 * (5 + 1 + 16));
}

#[test]
fn a_writer_holds_one_batch_while_the_peer_does_not_read() {
    let (mut client, _server) = connected("", 4096);
    let (bytes, cx) = (pattern(2 * BATCH_BYTES), &mut Context::from_waker(Waker::noop()));
    assert!(matches!(Pin::new(&mut client).poll_write(cx, &bytes), Poll::Ready(Ok(BATCH_BYTES))));
    assert!(Pin::new(&mut client).poll_write(cx, &bytes).is_pending());
    assert!(Pin::new(&mut client).poll_flush(cx).is_pending());
}

#[test]
fn the_peer_responds_after_a_half_close_with_or_without_close_notify() {
    for (protocol, notify) in [("TLSv1.2", true), ("TLSv1.3", true), ("TLSv1.3", false)] {
        let (client, mut server) = connected(&format!("enabled.protocols={protocol}"), 4096);
        let TlsStream { reader, writer, .. } = inner(client);
        run(async {
            if !notify {
                take_socket(&writer).shutdown().await.unwrap();
            }
            drop(writer);
            assert_eq!(server.read(&mut [0; 1]).await.unwrap(), 0);
            server.write_u8(7).await.unwrap();
            assert_eq!(Reader::Tls(Box::new(reader)).read_u8().await.unwrap(), 7);
        });
    }
}

#[test]
fn writer_that_is_dropped_without_fin_sends_no_close_notify() {
    let (client, server) = connected("", 4096);
    MaybeTls::<Pipe>::drop_without_fin(server.into_split().1);
    assert_eq!(read_socket(client), 0);
}

#[test]
fn a_corrupt_record_fails_the_read() {
    let (client, mut server) = connected("", 4096);
    let mut socket = take_socket(&inner(client).writer);
    run(socket.write_all(&[&[0x17, 3, 3, 0, 32][..], &[0; 32]].concat())).unwrap();
    assert!(HandshakeError::of(&run(server.read_u8()).unwrap_err()).is_some());
}

#[test]
fn a_file_range_is_encrypted_up_to_the_end_of_its_file() {
    let (mut client, server) = connected("", 50_000);
    let (file, mut received) = (pattern(300_000), Vec::new());
    let mut range = FileRange::new(Arc::new(file.clone()), 10, file.len());
    let send = async {
        let (_, mut writer) = server.into_split();
        while let bytes @ 1.. = MaybeTls::<Pipe>::send_range(&mut writer, &range).await.unwrap() {
            range.advance(bytes);
        }
        writer.flush().await.unwrap();
    };
    run(async { tokio::join!(send, client.read_to_end(&mut received)) }).1.unwrap();
    assert!(received == file[10..]);
}
