//! Relays one connection between the application and a broker, and triggers the faults.

use super::Cluster;
use super::connection::{Incoming, Outgoing};
use super::inject::Verdict;
use super::occasion::{self, Occasion};
use super::shared::Shared;
use crate::bridge::Closing;
use crate::fault::Trigger;
use crate::findings::Sent;
use bytes::{BufMut, Bytes, BytesMut};
use protocol::{ApiKey, Frame, RequestHeader};
use runtime::Stream;
use sim_runtime::net::{SimReader, SimWriter};
use std::collections::VecDeque;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// A frame starts with its size.
const SIZE_BYTES: usize = 4;
/// Bytes that start with a larger size, such as HTTP, are relayed without faults.
const REQUEST_BYTES_MAX: usize = 256 << 20;
/// The position of the client ID in a request: after the size, API key, version and correlation ID.
const CLIENT_ID_AT: usize = 12;
/// A lane's name has this many characters of the client ID.
const LANE_CHARS_MAX: usize = 48;
const READ_BYTES: usize = 4096;

pub(super) struct Relay<'a> {
    cluster: &'a Arc<Cluster>,
    connection: u32,
    broker: i32,
    /// The requests that await a response. The simulated connection's window bounds them.
    pending: Shared<VecDeque<(Sent, Option<Occasion>)>>,
}

impl<'a> Relay<'a> {
    pub(super) fn new(cluster: &'a Arc<Cluster>, connection: u32, broker: i32) -> Relay<'a> {
        Relay { cluster, connection, broker, pending: Shared::default() }
    }

    pub(super) async fn run(self, incoming: Incoming<'_>, outgoing: Outgoing<'_>) -> Closing {
        let Some(stream) = self.cluster.connect(self.broker).await else {
            return Closing::Reset;
        };
        let (number, (reader, writer)) = (stream.number(), stream.into_split());
        tokio::select! {
            biased;
            closing = self.responses(reader, outgoing) => closing,
            None = self.requests(incoming, writer, number) => Closing::Reset,
        }
    }

    /// Returns `None` if the connection must be reset. `number` identifies the simulated connection.
    async fn requests(&self, mut incoming: Incoming<'_>, mut writer: SimWriter, number: u64) -> Option<()> {
        let (mut buffer, mut lane, mut is_kafka) = (BytesMut::new(), None, true);
        let mut needs_login = !self.cluster.setup.users.is_empty();
        while let Some(bytes) = incoming.next().await {
            buffer.extend_from_slice(&bytes);
            while is_kafka && let Some(length) = frame_length(&buffer) {
                is_kafka = length <= REQUEST_BYTES_MAX;
                if length > buffer.len() {
                    break;
                }
                let mut frame = buffer.split_to(length).freeze();
                if let Some(mut sent) = self.decode(&frame) {
                    sent.lane = lane.get_or_insert_with(|| self.name_lane(number, &sent.client_id)).clone();
                    if needs_login && sent.api != ApiKey::ApiVersions {
                        self.cluster.state().processes.lacks_login |= sent.api != ApiKey::SaslHandshake;
                        needs_login = false;
                    }
                    frame = self.request(sent, frame).await?;
                }
                if !self.is_isolated() {
                    writer.write_all(&frame).await.ok()?;
                }
            }
            if !is_kafka {
                writer.write_all(&buffer.split()).await.ok()?;
            }
        }
        Some(())
    }

    fn decode(&self, frame: &Bytes) -> Option<Sent> {
        let (header, body) = RequestHeader::decode(frame.slice(SIZE_BYTES..)).ok()?;
        Some(Sent {
            connection: self.connection,
            owner: self.cluster.state().processes.owner(self.connection),
            lane: String::new(),
            api: ApiKey::from_key(header.api_key)?,
            client_id: header.client_id.unwrap_or_default(),
            version: header.api_version,
            correlation_id: header.correlation_id,
            body,
            at: 0,
        })
    }

    /// Whether the connection carries nothing. It is reset when that ends.
    fn is_isolated(&self) -> bool {
        self.cluster.state().processes.is_isolated(self.connection)
    }

    /// The connections of one process share a lane.
    fn name_lane(&self, number: u64, client_id: &str) -> String {
        let plain = client_id.chars().map(|c| if c.is_alphanumeric() || "-._".contains(c) { c } else { '_' });
        let lane = format!("{}/{}", self.connection, String::from_iter(plain.take(LANE_CHARS_MAX)));
        let lane = self.cluster.state().processes.name(self.connection).unwrap_or(lane);
        self.cluster.nodes.recorder().name_connection(number, &lane);
        lane
    }

    /// Injects the fault that a request triggers, and returns the frame for the broker.
    async fn request(&self, mut sent: Sent, mut frame: Bytes) -> Option<Bytes> {
        let occasion = Occasion::of_request(&sent, self.broker, &|id| self.topic_name(id));
        if let Some(Occasion {
            trigger: Trigger::OffsetCommit | Trigger::TxnOffsetCommit,
            group: Some(group),
            ..
        }) = &occasion
        {
            self.cluster.state().analysis.commit_attempted(group);
        }
        match self.cluster.trigger(occasion.as_ref().filter(|_| !self.is_isolated())).await {
            Verdict::Relay => {}
            Verdict::RelayAs(client_id) => frame = with_client_id(&frame, &client_id),
            Verdict::Drop => return None,
        }
        if sent.api == ApiKey::DeleteTopics {
            let topics = self.cluster.state().analysis.deleted_topics(&sent);
            self.cluster.analyse_before_deletion(&topics).await;
        }
        sent.at = self.cluster.world.now_nanos();
        self.cluster.state().analysis.request(&sent);
        if occasion.as_ref().is_none_or(|occasion| occasion.has_response) {
            self.pending.lock().push_back((sent, occasion));
        }
        Some(frame)
    }

    async fn responses(&self, mut reader: SimReader, outgoing: Outgoing<'_>) -> Closing {
        let mut buffer = BytesMut::new();
        loop {
            buffer.reserve(READ_BYTES);
            match reader.read_buf(&mut buffer).await {
                Ok(0) => return Closing::Orderly,
                Ok(_) => {}
                Err(_) => return Closing::Reset,
            }
            if self.pending.lock().is_empty() {
                // Only HTTP has responses without a pending request.
                outgoing.send(buffer.split().freeze()).await;
            }
            while let Some(length) = frame_length(&buffer) {
                if length > buffer.len() {
                    buffer.reserve(length.min(REQUEST_BYTES_MAX).saturating_sub(buffer.len()));
                    break;
                }
                let frame = buffer.split_to(length).freeze();
                if !self.response(frame.slice(SIZE_BYTES..)).await {
                    return Closing::Reset;
                }
                outgoing.send(frame).await;
            }
        }
    }

    /// Injects the fault that a response triggers, and returns whether the application gets the response.
    async fn response(&self, frame: Bytes) -> bool {
        let is_next = |(sent, _): &mut (Sent, _)| Frame::correlation_id(&frame) == Ok(sent.correlation_id);
        let Some((sent, request)) = self.pending.lock().pop_front_if(is_next) else { return true };
        let occasion = occasion::of_response(&sent, request, self.broker, &frame, &|id| self.topic_name(id));
        let mut response = HeldResponse { cluster: self.cluster, sent, frame, is_delivered: false };
        let is_relayed = self.cluster.trigger(occasion.as_ref()).await != Verdict::Drop;
        if self.is_isolated() {
            std::future::pending::<()>().await;
        }
        response.is_delivered = is_relayed && self.cluster.state().connections.is_open(self.connection);
        is_relayed
    }

    fn topic_name(&self, id: model::Uuid) -> String {
        let state = self.cluster.state();
        state.analysis.topic_name(id).or(state.topics.get(&id).map(String::as_str)).unwrap_or_default().into()
    }
}

impl Drop for Relay<'_> {
    fn drop(&mut self) {
        for (sent, _) in self.pending.lock().drain(..) {
            self.cluster.state().analysis.no_response(&sent);
        }
    }
}

/// A response that the analysis gets even if the connection is reset while a fault holds it.
struct HeldResponse<'a> {
    cluster: &'a Cluster,
    sent: Sent,
    frame: Bytes,
    is_delivered: bool,
}

impl Drop for HeldResponse<'_> {
    fn drop(&mut self) {
        let HeldResponse { cluster, sent, frame, is_delivered } = self;
        let now = cluster.world.now_nanos();
        cluster.state().analysis.response(sent, frame.clone(), *is_delivered, now);
        if !*is_delivered && cluster.state().connections.is_open(sent.connection) {
            let text = format!("{:?} response lost in a reset of the connection", sent.api);
            cluster.nodes.recorder().connection_failed(&sent.lane, text);
        }
    }
}

/// The length of the first frame, with its size.
fn frame_length(bytes: &[u8]) -> Option<usize> {
    Some(SIZE_BYTES + u32::from_be_bytes(*bytes.first_chunk()?) as usize)
}

/// A valid request with another client ID.
fn with_client_id(frame: &[u8], client_id: &str) -> Bytes {
    let old = i16::from_be_bytes([frame[CLIENT_ID_AT], frame[CLIENT_ID_AT + 1]]).max(0) as usize;
    let mut changed = BytesMut::new();
    changed.put_u32((frame.len() - SIZE_BYTES - old + client_id.len()) as u32);
    changed.put_slice(&frame[SIZE_BYTES..CLIENT_ID_AT]);
    changed.put_i16(client_id.len() as i16);
    changed.put_slice(client_id.as_bytes());
    changed.put_slice(&frame[CLIENT_ID_AT + 2 + old..]);
    changed.freeze()
}
