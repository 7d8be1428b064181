//! Sends Produce requests that were encoded in advance, so that the broker and not the client limits the
//! rate.
//!
//! One thread serves all connections. It reads the responses in the order of the requests, and sends the next
//! request on a connection when it has read one from it. A request has one batch, without a producer id.

use crate::arguments::Arguments;
use crate::random::Values;
use crate::wire::Reader;
use serde_json::{Value, json};
use std::error::Error;
use std::io::{BufReader, Read, Write};
use std::net::TcpStream;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

/// The requests in flight on each connection if there is only one, as with the Java producer.
const IN_FLIGHT: usize = 5;
/// The values of the distinct requests have this many bytes together.
const POOL_BYTES: usize = 8 << 20;

/// `--brokers A --topic T [--partitions 1] [--producers 1] [--batch-bytes 16384] [--size 1024]
/// [--seconds 4]`: prints `begin` and `end` as `traffic` does. The broker must lead all partitions.
pub(crate) fn run(arguments: &Arguments) -> Result<Value, String> {
    measure(arguments).map_err(|error| error.to_string())
}

fn measure(arguments: &Arguments) -> Result<Value, Box<dyn Error>> {
    let (topic, duration) = (arguments.text("topic")?, arguments.duration("seconds", 4.0)?);
    let (partitions, producers): (usize, usize) =
        (arguments.or("partitions", 1)?, arguments.or("producers", 1)?);
    let size: usize = arguments.or("size", 1024)?;
    let records = (arguments.or("batch-bytes", 16_384)? / size).max(1);
    let (values, now_ms) = (Values::new(size), SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis());
    let requests = Vec::from_iter((0..(POOL_BYTES / (records * size)).max(partitions)).map(|index| {
        let values = Vec::from_iter((index * records..).take(records).map(|it| values.get(it)));
        request(topic, (index % partitions) as i32, &batch(&values, now_ms as i64))
    }));
    let mut connections = Vec::new();
    for _ in 0..producers {
        let stream = TcpStream::connect(arguments.text("brokers")?)?;
        stream.set_nodelay(true)?;
        connections.push(BufReader::new(stream));
    }
    let in_flight = if producers == 1 { IN_FLIGHT } else { producers };
    let (mut sent, mut received, mut response) = (0, 0, Vec::new());
    println!("begin");
    let began = Instant::now();
    loop {
        while sent < received + in_flight && began.elapsed() < duration {
            connections[sent % producers].get_mut().write_all(&requests[sent % requests.len()])?;
            sent += 1;
        }
        if received == sent {
            break;
        }
        let (connection, mut length) = (&mut connections[received % producers], [0; 4]);
        connection.read_exact(&mut length)?;
        response.resize(u32::from_be_bytes(length) as usize, 0);
        connection.read_exact(&mut response)?;
        match error_code(&mut Reader(&response)).ok_or("truncated Produce response")? {
            0 => received += 1,
            code => return Err(format!("a Produce request failed with the error code {code}").into()),
        }
    }
    let (seconds, messages) = (began.elapsed().as_secs_f64(), received * records);
    println!("end");
    Ok(json!({ "seconds": seconds, "requests": received, "messages": messages, "bytes": messages * size }))
}

/// A frame with Produce (0) version 7 and `acks=all`.
fn request(topic: &str, partition: i32, batch: &[u8]) -> Vec<u8> {
    // The header has correlation ID 0 and no client ID. No transactional ID and acks -1 follow.
    let mut body = vec![0, 0, 0, 7, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff];
    // A timeout of 30 s, and one topic.
    body.extend([30_000, 1].map(i32::to_be_bytes).concat());
    body.extend((topic.len() as u16).to_be_bytes());
    body.extend(topic.as_bytes());
    body.extend([1, partition, batch.len() as i32].map(i32::to_be_bytes).concat());
    [&((body.len() + batch.len()) as u32).to_be_bytes(), &body[..], batch].concat()
}

/// An uncompressed batch of records without keys.
fn batch(values: &[&[u8]], timestamp_ms: i64) -> Vec<u8> {
    let count = values.len() as i32;
    let mut checked = [&[0; 2][..], &(count - 1).to_be_bytes()].concat();
    checked.extend([timestamp_ms; 2].map(i64::to_be_bytes).concat());
    // No producer ID, producer epoch or sequence.
    checked.extend([0xff; 14]);
    checked.extend(count.to_be_bytes());
    for (delta, value) in values.iter().enumerate() {
        // The attributes, the timestamp delta, the offset delta, a null key, the value and no headers.
        let record = [&[0, 0][..], &varint(delta), &[1], &varint(value.len()), value, &[0]].concat();
        checked.extend(varint(record.len()));
        checked.extend(record);
    }
    // The base offset, the length, no leader epoch, and the magic.
    let head = [&[0; 8][..], &(checked.len() as u32 + 9).to_be_bytes(), &[0xff; 4], &[2]].concat();
    [&head[..], &crc32c::crc32c(&checked).to_be_bytes(), &checked].concat()
}

fn varint(value: usize) -> Vec<u8> {
    let groups = std::iter::successors(Some(2 * value), |rest| Some(rest >> 7).filter(|it| *it > 0));
    groups.map(|rest| (rest & 0x7f) as u8 | u8::from(rest > 0x7f) << 7).collect()
}

/// The error code of a response's only partition.
fn error_code(response: &mut Reader) -> Option<i16> {
    let (_correlation, _topics, _name) = (response.int()?, response.int()?, response.string()?);
    let (_partitions, _index) = (response.int()?, response.int()?);
    response.short()
}
