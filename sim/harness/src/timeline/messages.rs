//! Describes a request or a response in one line.
//!
//! Produce and Fetch have a short form. The APIs of the quorum, the controller, groups and transactions show
//! their fields, and all others only their name. A semicolon precedes the part about each further partition.

use super::line::{Kind, TraceEvent};
use crate::wire::frames::{self, SentRequest};
use bytes::Bytes;
use model::Uuid;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use protocol::messages::produce::{ProduceRequest, ProduceResponse};
use protocol::{ApiKey, ErrorCode, Frame, Request, RequestHeader};
use std::fmt::{Debug, Write};

/// A description is cut after this many bytes.
const TEXT_BYTES_MAX: usize = 8000;

/// Gives the name of a topic ID.
pub(super) type TopicName<'a> = &'a dyn Fn(Uuid) -> String;

/// The event of a frame. A frame that cannot be decoded is described by its API or its length.
pub(super) fn describe(frame: frames::Frame, names: TopicName<'_>) -> TraceEvent {
    let mut message = Message { event: TraceEvent::default(), parts: Vec::new(), names };
    let (api, noun, frame) = match frame {
        frames::Frame::Request(frame) => {
            message.event.kind = Kind::Request;
            let decoded = RequestHeader::decode(frame.clone()).ok();
            let api = decoded.as_ref().and_then(|(header, _)| ApiKey::from_key(header.api_key));
            if let (Some(api), Some((header, body))) = (api, decoded) {
                message.body(api, header.api_version, body);
            }
            (api, "request", frame)
        }
        frames::Frame::Response(frame, request) => {
            message.event.kind = Kind::Response;
            let api = request.as_ref().and_then(|request| ApiKey::from_key(request.api));
            if let (Some(api), Some(SentRequest { number, version, .. })) = (api, request) {
                message.event.request = Some(number);
                message.body(api, version, frame.clone());
            }
            (api, "response", frame)
        }
    };
    let Message { mut event, parts, .. } = message;
    event.text = match api {
        None => format!("invalid {noun} of {} bytes", frame.len()),
        Some(api) if parts.is_empty() => format!("{api:?} {noun}"),
        Some(api) => format!("{api:?} {noun}: {}", parts.join("; ")),
    };
    if event.text.len() > TEXT_BYTES_MAX {
        event.text.truncate(event.text.floor_char_boundary(TEXT_BYTES_MAX));
        event.text.push('…');
    }
    event
}

struct Message<'a> {
    event: TraceEvent,
    parts: Vec<String>,
    names: TopicName<'a>,
}

impl Message<'_> {
    /// Describes the body of a request, or the whole frame of a response.
    fn body(&mut self, api: ApiKey, version: i16, bytes: Bytes) {
        use protocol::messages as m;
        macro_rules! with_fields {
            ($($api:ident: $request:ty),* $(,)?) => {
                match api {
                    ApiKey::Produce => self.decode(bytes, version, Self::produce, Self::produced),
                    ApiKey::Fetch => self.decode(bytes, version, Self::fetch, Self::fetched),
                    $(ApiKey::$api => self.decode::<$request>(
                        bytes,
                        version,
                        |message, request| message.fields(request),
                        |message, response| message.fields(response),
                    ),)*
                    _ => {}
                }
            };
        }
        with_fields! {
            Vote: m::vote::VoteRequest,
            BeginQuorumEpoch: m::begin_quorum_epoch::BeginQuorumEpochRequest,
            EndQuorumEpoch: m::end_quorum_epoch::EndQuorumEpochRequest,
            AlterPartition: m::alter_partition::AlterPartitionRequest,
            BrokerRegistration: m::broker_registration::BrokerRegistrationRequest,
            BrokerHeartbeat: m::broker_heartbeat::BrokerHeartbeatRequest,
            OffsetForLeaderEpoch: m::offset_for_leader_epoch::OffsetForLeaderEpochRequest,
            ListOffsets: m::list_offsets::ListOffsetsRequest,
            JoinGroup: m::join_group::JoinGroupRequest,
            SyncGroup: m::sync_group::SyncGroupRequest,
            Heartbeat: m::heartbeat::HeartbeatRequest,
            OffsetCommit: m::offset_commit::OffsetCommitRequest,
            OffsetFetch: m::offset_fetch::OffsetFetchRequest,
            InitProducerId: m::init_producer_id::InitProducerIdRequest,
            AddPartitionsToTxn: m::add_partitions_to_txn::AddPartitionsToTxnRequest,
            AddOffsetsToTxn: m::add_offsets_to_txn::AddOffsetsToTxnRequest,
            TxnOffsetCommit: m::txn_offset_commit::TxnOffsetCommitRequest,
            EndTxn: m::end_txn::EndTxnRequest,
            WriteTxnMarkers: m::write_txn_markers::WriteTxnMarkersRequest,
        }
    }

    fn decode<Q: Request>(
        &mut self,
        bytes: Bytes,
        version: i16,
        request: fn(&mut Self, &Q),
        response: fn(&mut Self, &Q::Response),
    ) {
        let described = match self.event.kind {
            Kind::Request => Q::decode_body(bytes, version).map(|body| request(self, &body)),
            _ => Frame::decode_response::<Q>(bytes, version).map(|(_, body)| response(self, &body)),
        };
        if let Err(why) = described {
            self.event.error = true;
            self.parts.push(format!("cannot be decoded: {why}"));
        }
    }

    /// Adds a partition to the subjects and returns its name.
    fn partition(&mut self, topic: &str, id: Uuid, index: i32) -> String {
        let topic = if topic.is_empty() { (self.names)(id) } else { topic.to_string() };
        self.event.subjects.push(format!("{topic}-{index}"));
        format!("{topic}-{index}")
    }

    fn error(&mut self, code: i16) -> String {
        self.event.error = true;
        format!("{:?}", ErrorCode::from_code(code))
    }

    fn produce(&mut self, request: &ProduceRequest) {
        for topic in &request.topic_data {
            for data in &topic.partition_data {
                let name = self.partition(&topic.name, topic.topic_id, data.index);
                let bytes = data.records.as_ref().map_or(0, Bytes::len);
                self.parts.push(format!("{name}, {bytes} bytes, acks {}", request.acks));
            }
        }
    }

    fn produced(&mut self, response: &ProduceResponse) {
        for topic in &response.responses {
            for data in &topic.partition_responses {
                let name = self.partition(&topic.name, topic.topic_id, data.index);
                let result = match data.error_code {
                    0 => format!("at {}", data.base_offset),
                    code => self.error(code),
                };
                self.parts.push(format!("{name} {result}"));
            }
        }
    }

    fn fetch(&mut self, request: &FetchRequest) {
        for topic in &request.topics {
            for data in &topic.partitions {
                let name = self.partition(&topic.topic, topic.topic_id, data.partition);
                let mut part = format!("{name} from {}", data.fetch_offset);
                for (label, epoch) in
                    [("leader", data.current_leader_epoch), ("last fetched", data.last_fetched_epoch)]
                {
                    if epoch >= 0 {
                        let _ = write!(part, ", {label} epoch {epoch}");
                    }
                }
                self.parts.push(part);
            }
        }
    }

    fn fetched(&mut self, response: &FetchResponse) {
        if response.error_code != 0 {
            let error = self.error(response.error_code);
            self.parts.push(error);
        }
        for topic in &response.responses {
            for data in &topic.partitions {
                let name = self.partition(&topic.topic, topic.topic_id, data.partition_index);
                let (diverging, snapshot) = (&data.diverging_epoch, &data.snapshot_id);
                let result = if data.error_code != 0 {
                    self.error(data.error_code)
                } else if diverging.end_offset >= 0 {
                    format!("diverges: epoch {} ends at {}", diverging.epoch, diverging.end_offset)
                } else if snapshot.end_offset >= 0 {
                    format!("needs snapshot {}-{}", snapshot.end_offset, snapshot.epoch)
                } else {
                    format!("{} bytes, high watermark {}", data.records.len(), data.high_watermark)
                };
                self.parts.push(format!("{name} {result}"));
            }
        }
    }

    /// Lists the fields of a message without their nesting, and leaves out empty fields, bytes and addresses.
    /// The alternate `Debug` form has one value on each line.
    fn fields(&mut self, message: &dyn Debug) {
        let debug = format!("{message:#?}");
        let mut text = String::new();
        // The field whose list or optional value has opened on an earlier line, and whether it has a value.
        let (mut open, mut continued) = ("", false);
        let mut topic = (String::new(), Uuid::ZERO);
        for line in debug.lines().map(|line| line.trim().trim_end_matches(',')) {
            let value = match line.split_once(": ").filter(|(name, _)| !name.contains('"')) {
                Some((name, value)) => {
                    (open, continued) = (name, false);
                    value
                }
                None => line,
            };
            let is_bracket = value.ends_with(['{', '[', '(']) || matches!(value, "}" | "]" | ")");
            if is_bracket || matches!(value, "None" | "null" | "[]" | "\"\"") || value.starts_with('<') {
                continue;
            }
            let value = value.trim_matches('"');
            match (open, value.parse::<i32>()) {
                ("error_code" | "throttle_time_ms", Ok(0)) => {}
                ("cluster_id" | "node_id" | "host" | "port", _) => {}
                _ if open.ends_with("directory_id") => {}
                ("error_code", Ok(code)) => {
                    let error = self.error(code as i16);
                    let _ = write!(text, " {error}");
                }
                ("topic_name" | "topic" | "name", _) => topic.0 = value.to_string(),
                ("topic_id", _) => topic.1 = value.parse().unwrap_or(Uuid::ZERO),
                ("partition_index" | "partition_indexes" | "partition", Ok(index)) => {
                    let name = self.partition(&topic.0, topic.1, index);
                    let separator = if text.is_empty() { "" } else { ";" };
                    let _ = write!(text, "{separator} {name}");
                }
                _ if continued => {
                    let _ = write!(text, ",{value}");
                }
                _ => {
                    if open == "group_id" {
                        self.event.subjects.push(value.to_string());
                    }
                    let _ = write!(text, " {open}={value}");
                }
            }
            continued = true;
        }
        if !text.is_empty() {
            self.parts.push(text.split_off(1));
        }
    }
}

#[cfg(test)]
#[path = "messages_test.rs"]
mod tests;
