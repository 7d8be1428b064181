//! What the tests of this crate share: the stores from `fixtures/make.sh`, a fixed clock, and a stream in
//! memory.

use crate::clock::Clock;
use crate::store::Files;
use crate::{Acceptor, Connector, HandshakeError, LoadError, MaybeTls, TlsSettings};
use runtime::{FileRange, Stream};
use std::future::{Future, pending};
use std::io;
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, ReadBuf, duplex};

/// In the year 2065, when the fixtures are valid.
pub const NOW_MS: i64 = 3_000_000_000_000;
pub const DAY_MS: i64 = 86_400_000;

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_bytes!(concat!("../fixtures/", $name)))),*] };
}

const FILES: &[(&str, &[u8])] = files! {
    "algorithms.pem"
    "bag-attributes.pem" "below-not-ca.pem" "ca-as-leaf.pem" "ca.pem" "client-only.pem" "cn-constrained.pem"
    "cn-only.pem" "dsa.jks" "ed25519.pem" "keytool.p12" "openssl-legacy.p12" "openssl-trust.p12"
    "openssl.p12" "other-name.pem" "pkcs1-encrypted.key" "pkcs1.key" "pkcs8-aes.key" "pkcs8-des3.key"
    "pkcs8-pbes1.key" "pkcs8.key" "rsa.crt" "rsa1024.pem" "sec1.pem" "self-signed.p12" "self-signed.pem"
    "several.p12" "sha1.pem" "subject.pem" "trust.jks" "trust.p12" "v1-constrained.pem" "v1-critical.pem"
    "v1-email-only.pem" "v1-expired.pem" "v1-forged.pem" "v1-intermediate.pem" "v1-no-cert-sign.pem"
    "v1-not-ca.pem" "v1-too-deep.pem" "v1-v1.pem" "v1.jks"
};

pub fn file(name: &str) -> &'static [u8] {
    FILES.iter().find(|(file, _)| *file == name).expect("a fixture").1
}

pub fn text(name: &str) -> &'static str {
    str::from_utf8(file(name)).unwrap()
}

/// The fixtures, and these bytes under the name `other`.
pub struct With<'a>(pub &'a [u8]);

impl Files for With<'_> {
    async fn read(&self, path: &str, _: usize) -> io::Result<Vec<u8>> {
        let fixture = FILES.iter().find(|(name, _)| *name == path).map(|(_, bytes)| *bytes);
        let bytes = fixture.or((path == "other").then_some(self.0));
        bytes.map(<[u8]>::to_vec).ok_or(io::ErrorKind::NotFound.into())
    }
}

pub fn run<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
}

pub fn clock(wall_ms: i64) -> Clock {
    Clock(Arc::new(move || wall_ms))
}

/// Looks a setting up in `name=value` pairs that are separated by `;` and lack the prefix `ssl.`. The last
/// wins.
pub fn lookup(pairs: &str) -> impl Fn(&str) -> Option<String> {
    move |name| {
        assert!(TlsSettings::NAMES.contains(&name), "{name}");
        let mut pairs = pairs.split(';').filter_map(|pair| pair.split_once('='));
        pairs.rfind(|(key, _)| name.strip_prefix("ssl.") == Some(key)).map(|(_, value)| value.to_owned())
    }
}

/// The settings in `pairs`, which by default trust `ca.pem` and have the password of the stores.
pub fn settings(pairs: &str) -> TlsSettings {
    let defaults =
        "truststore.location=ca.pem;keystore.password=store-secret;truststore.password=store-secret";
    TlsSettings::parse(lookup(&format!("{defaults};{pairs}"))).unwrap()
}

pub fn try_acceptor(pairs: &str, other: &[u8]) -> Result<Acceptor, LoadError> {
    run(Acceptor::load_from(&With(other), clock(NOW_MS), &settings(pairs)))
}

pub fn acceptor(pairs: &str) -> Acceptor {
    try_acceptor(pairs, &[]).unwrap()
}

pub fn connector(pairs: &str) -> Connector {
    run(Connector::load_from(&With(&[]), clock(NOW_MS), &settings(pairs))).unwrap()
}

/// Connects and exchanges one byte. Returns the client's subject, or the errors of the server and the client.
pub fn connect(
    acceptor: &Acceptor,
    connector: &Connector,
    host: &str,
) -> Result<Option<String>, [String; 2]> {
    let (near, far) = pipe(1 << 16);
    let server = async {
        let (mut stream, certificate) =
            acceptor.accept_stream(far, pending()).await.map_err(|e| e.to_string())?;
        stream.write_u8(7).await.unwrap();
        Ok(certificate.map(|certificate| certificate.subject))
    };
    let client = async {
        let mut stream = connector.connect(host, near, pending()).await.map_err(|e| e.to_string())?;
        stream.read_u8().await.map_err(|error| HandshakeError::of(&error).expect("a TLS error").to_string())
    };
    match run(async { tokio::join!(server, client) }) {
        (Ok(subject), Ok(7)) => Ok(subject),
        (server, client) => Err([server.unwrap_err(), client.unwrap_err()]),
    }
}

/// The client's and the server's end of a connection whose socket buffers hold `capacity` bytes.
pub fn connected(pairs: &str, capacity: usize) -> (MaybeTls<Pipe>, MaybeTls<Pipe>) {
    let (acceptor, connector) = (acceptor("keystore.location=sec1.pem"), connector(pairs));
    let (near, far) = pipe(capacity);
    let (client, server) = run(async {
        tokio::join!(connector.connect("localhost", near, pending()), acceptor.accept_stream(far, pending()))
    });
    (client.unwrap(), server.unwrap().0)
}

#[track_caller]
pub fn assert_contains(text: impl ToString, part: &str) {
    assert!(text.to_string().contains(part), "{:?} lacks {part:?}", text.to_string());
}

thread_local! {
    /// The offset of the range that was loaded and has not been read since.
    static LOADED_AT: std::cell::Cell<Option<u64>> = const { std::cell::Cell::new(None) };
}

/// A stream in memory. The source of its file ranges is a `Vec<u8>`.
pub struct Pipe {
    reader: DuplexStream,
    writer: DuplexStream,
}

pub fn pipe(capacity: usize) -> (Pipe, Pipe) {
    let ((a, b), (c, d)) = (duplex(capacity), duplex(capacity));
    (Pipe { reader: a, writer: c }, Pipe { reader: d, writer: b })
}

impl Stream for Pipe {
    type Reader = DuplexStream;
    type Writer = DuplexStream;

    fn into_split(self) -> (DuplexStream, DuplexStream) {
        (self.reader, self.writer)
    }

    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(SocketAddr::from(([127, 0, 0, 1], 9093)))
    }

    async fn load_range(range: &FileRange) {
        LOADED_AT.set(Some(range.offset()));
    }

    fn read_range<'a>(range: &FileRange, buffer: &'a mut [MaybeUninit<u8>]) -> io::Result<&'a [u8]> {
        assert_eq!(LOADED_AT.take(), Some(range.offset()), "the range must be loaded before each read");
        let source = &range.source::<Vec<u8>>()[range.offset() as usize..];
        let bytes = source.len().min(range.remaining()).min(buffer.len());
        Ok(buffer[..bytes].write_copy_of_slice(&source[..bytes]))
    }
}

impl AsyncRead for Pipe {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.reader).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Pipe {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.writer).poll_write(cx, buffer)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_shutdown(cx)
    }
}
