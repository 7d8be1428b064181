//! Tests of what each side reports when a handshake fails.

use crate::fixtures::*;
use crate::{Connector, HandshakeError, is_tls_record};
use std::future::pending;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Sends `bytes` to a TLS listener. Returns its error and its response.
fn send(bytes: &[u8]) -> (HandshakeError, Vec<u8>) {
    let (server, (mut near, far)) = (acceptor("keystore.location=sec1.pem"), pipe(1 << 20));
    run(async {
        near.write_all(bytes).await.unwrap();
        near.shutdown().await.unwrap();
        let error = server.accept_stream(far, pending()).await.err().unwrap();
        let mut response = Vec::new();
        near.read_to_end(&mut response).await.unwrap();
        (error, response)
    })
}

#[test]
fn both_sides_name_the_cause() {
    let server = acceptor("keystore.location=sec1.pem;enabled.protocols=TLSv1.3");
    let late = run(Connector::load_from(&With(&[]), clock(NOW_MS * 2), &settings(""))).unwrap();
    for (client, host, cause) in [
        (late, "localhost", "expired"),
        (connector("truststore.location=self-signed.pem"), "localhost", "unknown CA"),
        (connector(""), "example.com", "the host"),
        (connector("enabled.protocols=TLSv1.2"), "localhost", "ssl.enabled.protocols"),
    ] {
        for error in connect(&server, &client, host).unwrap_err() {
            assert_contains(error, cause);
        }
    }
}

#[test]
fn a_plaintext_kafka_client_gets_an_alert() {
    let (error, response) = send(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff]);
    assert_contains(&error, "sent plaintext to a TLS listener");
    assert!(is_tls_record(&response) && !error.is_disconnect());
}

#[test]
fn a_plaintext_http_client_gets_an_http_response() {
    let (error, response) = send(b"GET /metrics HTTP/1.1\r\n\r\n");
    assert_contains(error, "plaintext HTTP");
    let (head, body) = str::from_utf8(&response).unwrap().split_once("\r\n\r\n").unwrap();
    assert_contains(head, &format!("\r\nContent-Length: {}\r\n", body.len()));
}

#[test]
fn a_server_name_that_ends_in_a_number_is_named_as_the_cause() {
    let (near, mut far) = pipe(1 << 16);
    let client = connector("");
    let mut hello = run(async {
        let mut hello = vec![0; 4096];
        let read = async {
            let bytes = far.read(&mut hello).await.unwrap();
            drop(far);
            bytes
        };
        let (_, bytes) = tokio::join!(client.connect("kafka.x", near, pending()), read);
        hello[..bytes].to_vec()
    });
    let at = hello.windows(7).position(|bytes| bytes == b"kafka.x").unwrap();
    hello[at + 6] = b'0';
    assert_contains(send(&hello).0, "server name (SNI) is not a valid DNS name");
}

#[test]
fn a_port_check_is_a_disconnect() {
    assert!(send(&[]).0.is_disconnect());
}

#[test]
fn a_handshake_is_limited_in_size() {
    let mut bytes = [&[0x16, 3, 1, 0, 4][..], &[1, 0, 0xff, 0]].concat();
    for _ in 0..4 {
        bytes.extend([&[0x16, 3, 1, 0x30, 0][..], &[0; 0x3000]].concat());
    }
    assert_contains(send(&bytes).0, "larger than 32768 bytes");
}

#[test]
fn a_client_names_a_plaintext_server() {
    let client = connector("");
    for response in [&b""[..], b"HTTP/1.1 400 Bad Request\r\n"] {
        let (near, mut far) = pipe(1 << 16);
        let error = run(async {
            far.write_all(response).await.unwrap();
            far.shutdown().await.unwrap();
            client.connect("localhost", near, pending()).await.err().unwrap()
        });
        assert_contains(error, "not use TLS");
    }
}
