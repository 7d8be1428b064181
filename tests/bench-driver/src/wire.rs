//! The clients of the benchmarks of the registry and the console: HTTP/1.1 and Kafka's protocol. Each sends
//! requests that were encoded in advance, so it takes almost no CPU from the broker.

use crc32c::crc32c;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, SystemTime};

/// The timeout for one response.
const TIMEOUT: Duration = Duration::from_secs(30);

/// An encoded request.
pub(super) enum Request {
    Http(Vec<u8>),
    Produce(Vec<u8>),
    /// Any other Kafka request. The caller checks the response.
    Kafka(Vec<u8>),
}

impl Request {
    pub(super) fn get(path: &str) -> Request {
        Request::Http(format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n").into_bytes())
    }

    pub(super) fn post(path: &str, content_type: &str, body: &str) -> Request {
        let headers =
            format!("Host: localhost\r\nContent-Type: {content_type}\r\nContent-Length: {}", body.len());
        Request::Http(format!("POST {path} HTTP/1.1\r\n{headers}\r\n\r\n{body}").into_bytes())
    }

    /// A request of a version without flexible fields.
    pub(super) fn kafka(api_key: i16, version: i16, body: &[u8]) -> Request {
        // The correlation id, and no client id.
        let header = [api_key, version, 0, 0, -1].map(i16::to_be_bytes).concat();
        Request::Kafka(with_length(&[&header, body].concat()))
    }

    /// Produce version 3 with acks=all, and one batch for partition 0. An empty key stands for null.
    pub(super) fn produce(topic: &str, records: &[(Vec<u8>, Vec<u8>)]) -> Request {
        let batch = batch(records);
        // The API key, the version, the correlation id, no client id, no transactional id, and acks.
        let mut body = [0, 3, 0, 0, -1, -1, -1].map(i16::to_be_bytes).concat();
        body.extend([TIMEOUT.as_millis() as i32, 1].map(i32::to_be_bytes).concat());
        body.extend((topic.len() as i16).to_be_bytes());
        body.extend(topic.as_bytes());
        body.extend([1, 0, batch.len() as i32].map(i32::to_be_bytes).concat());
        body.extend(batch);
        Request::Produce(with_length(&body))
    }
}

/// A connection with one request in progress at most.
pub(super) struct Connection(BufReader<TcpStream>);

impl Connection {
    pub(super) fn open(addr: SocketAddr) -> io::Result<Connection> {
        let stream = TcpStream::connect(addr)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(Connection(BufReader::new(stream)))
    }

    /// Returns the body of the response. A status other than 200 and an error code are failures.
    pub(super) fn call(&mut self, request: &Request) -> io::Result<Vec<u8>> {
        let (Request::Http(bytes) | Request::Produce(bytes) | Request::Kafka(bytes)) = request;
        self.0.get_mut().write_all(bytes)?;
        match request {
            Request::Http(_) => self.http_response(),
            Request::Produce(_) => self.produce_response(),
            Request::Kafka(_) => self.kafka_response(),
        }
    }

    fn http_response(&mut self) -> io::Result<Vec<u8>> {
        let (mut status, mut line, mut length) = (String::new(), String::new(), None);
        self.0.read_line(&mut status)?;
        while self.0.read_line(&mut line)? > "\r\n".len() {
            if let Some(value) = line.strip_prefix("content-length:").or(line.strip_prefix("Content-Length:"))
            {
                length = value.trim().parse().ok();
            }
            line.clear();
        }
        let body =
            self.read(length.ok_or_else(|| io::Error::other(format!("no length after {status:?}")))?)?;
        if !status.starts_with("HTTP/1.1 200") {
            return Err(io::Error::other(format!("{}: {}", status.trim(), String::from_utf8_lossy(&body))));
        }
        Ok(body)
    }

    fn kafka_response(&mut self) -> io::Result<Vec<u8>> {
        let mut length = [0; 4];
        self.0.read_exact(&mut length)?;
        self.read(u32::from_be_bytes(length) as usize)
    }

    fn produce_response(&mut self) -> io::Result<Vec<u8>> {
        let body = self.kafka_response()?;
        // The error code precedes the base offset, the append time and the throttle time.
        match body.last_chunk::<22>().map(|end| i16::from_be_bytes([end[0], end[1]])) {
            Some(0) => Ok(body),
            code => Err(io::Error::other(format!("Produce failed with the error code {code:?}"))),
        }
    }

    fn read(&mut self, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.0.read_exact(&mut bytes).map(|()| bytes)
    }
}

/// A batch of keys and values. An empty key stands for null.
pub(super) fn batch(records: &[(Vec<u8>, Vec<u8>)]) -> Vec<u8> {
    let now_ms = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64;
    let count = records.len() as i32;
    let mut checked = vec![0, 0];
    checked.extend((count - 1).to_be_bytes());
    checked.extend([now_ms; 2].map(i64::to_be_bytes).concat());
    // No producer id, epoch or sequence.
    checked.extend([0xff; 14]);
    checked.extend(count.to_be_bytes());
    for (index, (key, value)) in records.iter().enumerate() {
        let key_length = varint(if key.is_empty() { -1 } else { key.len() as i64 });
        let (offset, value_length) = (varint(index as i64), varint(value.len() as i64));
        let record = [&[0, 0][..], &offset, &key_length, key, &value_length, value, &[0]].concat();
        checked.extend(varint(record.len() as i64));
        checked.extend(record);
    }
    let epoch_and_magic = [0xff, 0xff, 0xff, 0xff, 2];
    let after_length = [&epoch_and_magic[..], &crc32c(&checked).to_be_bytes(), &checked].concat();
    [vec![0; 8], with_length(&after_length)].concat()
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as i32).to_be_bytes()[..], bytes].concat()
}

/// The zigzag encoding of Kafka's records and of Avro.
pub(super) fn varint(value: i64) -> Vec<u8> {
    let (mut rest, mut bytes) = (((value << 1) ^ (value >> 63)) as u64, Vec::new());
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
    bytes
}

#[cfg(test)]
#[path = "wire_test.rs"]
mod tests;
