//! Clients with many connections that stall: they send part of a request, or do not read their responses.
//! They record nothing in the history. A probe (`probe.rs`) measures what they cost other clients.

use super::Client;
use client::single::{self, FetchLimits, Topic};
use model::time::Duration;
use model::{Offset, PartitionIndex, TopicId};
use protocol::Frame;
use runtime::Runtime;
use sim_runtime::runtime::SimRuntime;
use sim_scenario::scenario::Stall;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The version of Fetch: it names topics, so the client needs no metadata.
const FETCH: i16 = 11;

/// Fetches that a connection sends ahead.
const PIPELINED: usize = 4;

/// Bytes that a trickling connection moves at a time, and the pause between.
const TRICKLE_BYTES: usize = 512;
const TRICKLE_EVERY: Duration = Duration::from_millis(100);

/// Bytes of a partial request that are not sent at once.
const WITHHELD_BYTES: usize = 64 * 1024;

/// The pause before a closed connection is opened again.
const RECONNECT_AFTER: Duration = Duration::from_millis(100);

pub(super) async fn run(
    mut client: Client,
    stall: Stall,
    connections: u32,
    request_bytes: u32,
    reconnects: bool,
) {
    let mut partial = request_bytes.to_be_bytes().to_vec();
    partial.resize(4 + (request_bytes as usize).saturating_sub(WITHHELD_BYTES), 0);
    let partial: Arc<[u8]> = partial.into();
    for _ in 0..connections {
        let Some(addr) = client.stream.pick(&client.context.brokers).copied() else { return };
        let sent = match stall {
            Stall::PartialRequest | Stall::TricklingRequest => partial.clone(),
            Stall::UnreadResponses | Stall::TricklingResponses => fetches(&mut client).into(),
        };
        let start = client.after_ms(0) + Duration::from_micros(client.stream.between(0, client.gap_us));
        let runtime = client.runtime.clone();
        client.runtime.spawn_detached("stalled", async move {
            runtime.sleep_until(start).await;
            // The broker may close a stalled connection: an error is the expected end.
            while connection(&runtime, addr, stall, &sent).await.is_err() && reconnects {
                runtime.sleep_until(runtime.now() + RECONNECT_AFTER).await;
            }
        });
    }
    // The connections end with this client's process.
    while !client.over() {
        client.rest_ms(200).await;
    }
}

/// Several fetches of as much as the broker returns.
fn fetches(client: &mut Client) -> Vec<u8> {
    let (name, partition) = client.any_partition().unwrap_or_default();
    let topic = Topic { name, id: TopicId::default() };
    let limits = FetchLimits { max_wait_ms: 5_000, min_bytes: 300_000, max_bytes: 50 << 20 };
    let request = single::fetch(&topic, PartitionIndex(partition), Offset(0), limits);
    Frame::request(1, Some("stalled"), FETCH, &request).expect("a valid request").concat().repeat(PIPELINED)
}

/// Runs one connection until it fails.
async fn connection(runtime: &SimRuntime, addr: SocketAddr, stall: Stall, sent: &[u8]) -> io::Result<()> {
    let mut stream = runtime.connect(addr).await?;
    stream.write_all(sent).await?;
    let mut buffer = [0; TRICKLE_BYTES];
    loop {
        runtime.sleep_until(runtime.now() + TRICKLE_EVERY).await;
        match stall {
            Stall::PartialRequest | Stall::TricklingResponses => {
                stream.read_exact(&mut buffer).await.map(drop)?
            }
            Stall::TricklingRequest => stream.write_all(&buffer).await?,
            // Only a write reveals that the broker has closed the connection.
            Stall::UnreadResponses => stream.write_all(&sent[..sent.len() / PIPELINED]).await?,
        }
    }
}
