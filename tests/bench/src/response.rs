//! Reads requests and encodes responses for the two minimal brokers, `null_kafka.rs` and `discard.rs`.

use crate::wire::Reader;
use std::io::{self, BufReader, Read, Write};
use std::net::TcpStream;

/// The broker ID.
const ID: i32 = 1;

pub(crate) const PRODUCE: i16 = 0;
pub(crate) const FETCH: i16 = 1;
pub(crate) const LIST_OFFSETS: i16 = 2;
pub(crate) const METADATA: i16 = 3;
pub(crate) const API_VERSIONS: i16 = 18;
pub(crate) const INIT_PRODUCER_ID: i16 = 22;

/// Serves a client's requests in order. `handle` gets the API key and the body of a request, and writes the
/// body of the response. The connection is closed if it returns `None`.
pub(crate) fn serve(
    stream: &TcpStream,
    mut handle: impl FnMut(i16, &mut Reader<'_>, &mut Response) -> Option<()>,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let (mut requests, mut responses, mut buffer) = (BufReader::new(stream), stream, Vec::new());
    let mut respond = |request: &mut Reader<'_>| {
        let (api, _version, correlation) = (request.short()?, request.short()?, request.int()?);
        let _client = request.string()?;
        let mut response = Response(vec![0; 4]);
        response.ints(&[correlation]);
        handle(api, request, &mut response)?;
        let length = response.0.len() as u32 - 4;
        response.0[..4].copy_from_slice(&length.to_be_bytes());
        Some(response.0)
    };
    loop {
        let mut length = [0; 4];
        requests.read_exact(&mut length)?;
        let length = u32::from_be_bytes(length) as usize;
        buffer.resize(length.max(buffer.len()), 0);
        requests.read_exact(&mut buffer[..length])?;
        responses.write_all(&respond(&mut Reader(&buffer[..length])).ok_or(io::ErrorKind::InvalidData)?)?;
    }
}

/// A response being encoded.
pub(crate) struct Response(pub(crate) Vec<u8>);

impl Response {
    pub(crate) fn shorts(&mut self, values: &[i16]) {
        self.0.extend(values.iter().flat_map(|value| value.to_be_bytes()));
    }

    pub(crate) fn ints(&mut self, values: &[i32]) {
        self.0.extend(values.iter().flat_map(|value| value.to_be_bytes()));
    }

    pub(crate) fn longs(&mut self, values: &[i64]) {
        self.0.extend(values.iter().flat_map(|value| value.to_be_bytes()));
    }

    pub(crate) fn text(&mut self, text: &str) {
        self.shorts(&[text.len() as i16]);
        self.0.extend(text.as_bytes());
    }

    /// Writes the header for one topic and one partition with no error. The partition's fields follow.
    pub(crate) fn partition(&mut self, topic: &str) {
        self.ints(&[1]);
        self.text(topic);
        self.ints(&[1, 0]);
        self.shorts(&[0]);
    }

    /// Writes version 1 of a Metadata response: this broker has no rack, and is the controller and the only
    /// replica of each partition.
    pub(crate) fn metadata(&mut self, port: u16, topic: &str, partitions: i32) {
        self.ints(&[1, ID]);
        self.text("127.0.0.1");
        self.ints(&[i32::from(port)]);
        self.shorts(&[-1]);
        self.ints(&[ID, 1]);
        self.shorts(&[0]);
        self.text(topic);
        self.0.push(0);
        self.ints(&[partitions]);
        for partition in 0..partitions {
            self.shorts(&[0]);
            self.ints(&[partition, ID, 1, ID, 1, ID]);
        }
    }

    /// Writes an ApiVersions response with one version of each API. Compact arrays encode length + 1, and
    /// each struct ends with 0 tagged fields.
    pub(crate) fn api_versions(&mut self, apis: &[(i16, i16)]) {
        self.shorts(&[0]);
        self.0.push(apis.len() as u8 + 1);
        for &(api, version) in apis {
            self.shorts(&[api, version, version]);
            self.0.push(0);
        }
        self.ints(&[0]);
        self.0.push(0);
    }
}
