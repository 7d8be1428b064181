//! Clients that violate the protocol. They record nothing in the history; the test is that other clients are
//! unaffected.

use super::Client;
use bytes::{BufMut, Bytes};
use client::single::{self, FetchLimits, Topic};
use model::time::Duration;
use model::{Offset, PartitionIndex, TopicId};
use protocol::Frame;
use runtime::Runtime;
use sim_runtime::runtime::SimRuntime;
use sim_scenario::scenario::Hostility;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

type Stream = <SimRuntime as Runtime>::Stream;

pub(super) async fn run(mut client: Client, tricks: &[Hostility]) {
    while !client.over() {
        client.next_operation().await;
        let Some(trick) = client.stream.pick(tricks).copied() else { return };
        let Some(addr) = client.stream.pick(&client.context.brokers).copied() else { return };
        let deadline = client.after_ms(3_000);
        let stream = tokio::select! {
            biased;
            stream = client.runtime.connect(addr) => stream,
            () = client.runtime.sleep_until(deadline) => continue,
        };
        let Ok(mut stream) = stream else { continue };
        let bytes = payload(&mut client, trick);
        write(&client, &mut stream, &bytes).await;
        if matches!(trick, Hostility::HangUp) {
            continue;
        }
        if matches!(trick, Hostility::Noise | Hostility::RandomBody) {
            drain(&client, &mut stream).await;
        } else {
            // Keep the connection open and idle for a while.
            client.rest_ms(3_000).await;
        }
    }
}

/// The bytes to send for a misbehavior.
fn payload(client: &mut Client, trick: Hostility) -> Vec<u8> {
    match trick {
        Hostility::Silence => Vec::new(),
        Hostility::Noise => random(client, 300),
        Hostility::HalfFrame => {
            let mut frame = fetch(client).concat();
            let keep = client.stream.between(1, frame.len() as u64 - 1) as usize;
            frame.truncate(keep);
            frame
        }
        Hostility::HugeLength => {
            let length = [i32::MAX, i32::MIN, -1, 0, 104_857_601, 104_857_600][client.stream.index(6)];
            let mut bytes = length.to_be_bytes().to_vec();
            bytes.extend(random(client, 100));
            bytes
        }
        Hostility::RandomBody => random_body(client),
        Hostility::NeverReads => {
            let count = client.stream.between(1, 200);
            (0..count).flat_map(|_| fetch(client).concat()).collect()
        }
        Hostility::HangUp => {
            if client.stream.chance(500_000) {
                fetch(client).concat()
            } else {
                Vec::new()
            }
        }
    }
}

/// A valid request header with a random body.
fn random_body(client: &mut Client) -> Vec<u8> {
    let supported = protocol::supported();
    let api = supported[client.stream.index(supported.len())];
    let version = client.stream.between(0, api.max as u64 + 1) as i16;
    let body = random(client, 200);
    let mut frame = Vec::new();
    frame.put_i32(10 + body.len() as i32);
    frame.put_i16(api.key as i16);
    frame.put_i16(version);
    frame.put_i32(1);
    frame.put_i16(-1);
    frame.extend(body);
    frame
}

fn random(client: &mut Client, max_len: u64) -> Vec<u8> {
    let count = client.stream.between(0, max_len);
    (0..count).map(|_| client.stream.next_u64() as u8).collect()
}

fn fetch(client: &mut Client) -> Vec<Bytes> {
    let (name, partition) = client.any_partition().unwrap_or_default();
    let topic = Topic { name, id: TopicId::default() };
    let limits = FetchLimits { max_wait_ms: 500, min_bytes: 1, max_bytes: 1 << 20 };
    let request = single::fetch(&topic, PartitionIndex(partition), Offset(0), limits);
    // This version identifies the topic by name, so no metadata request is needed.
    Frame::request(1, Some("hostile"), 11, &request).expect("a valid request")
}

/// Writes as much as the broker accepts within a second.
async fn write(client: &Client, stream: &mut Stream, bytes: &[u8]) {
    let deadline = client.runtime.now() + Duration::from_secs(1);
    tokio::select! {
        biased;
        // The broker may close the connection on invalid input.
        _ = stream.write_all(bytes) => {}
        () = client.runtime.sleep_until(deadline) => {}
    }
}

/// Reads and discards the broker's output for up to two seconds.
async fn drain(client: &Client, stream: &mut Stream) {
    let deadline = client.runtime.now() + Duration::from_secs(2);
    let mut buffer = [0; 1024];
    loop {
        tokio::select! {
            biased;
            read = stream.read(&mut buffer) => match read {
                Ok(0) | Err(_) => return,
                Ok(_) => {}
            },
            () = client.runtime.sleep_until(deadline) => return,
        }
    }
}
