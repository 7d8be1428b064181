//! Describes a request or a response in one line.
//!
//! Produce and Fetch have a short form. All other APIs show their fields. A semicolon precedes the part about
//! each further partition.

use super::field_list::FieldList;
use super::line::{Kind, TraceEvent};
use crate::wire::fields;
use crate::wire::frames::{self, SentRequest};
use bytes::Bytes;
use model::Uuid;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use protocol::messages::produce::{ProduceRequest, ProduceResponse};
use protocol::{ApiKey, ErrorCode, Frame, Request, RequestHeader};
use std::fmt::Write;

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
        match api {
            ApiKey::Produce => self.decode(bytes, version, Self::produce, Self::produced),
            ApiKey::Fetch => self.decode(bytes, version, Self::fetch, Self::fetched),
            _ => self.fields(api, version, bytes),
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
            self.undecodable(why.to_string());
        }
    }

    fn undecodable(&mut self, why: String) {
        self.event.error = true;
        self.parts.push(format!("cannot be decoded: {why}"));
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

    fn fields(&mut self, api: ApiKey, version: i16, bytes: Bytes) {
        let visit = if self.event.kind == Kind::Request { fields::request } else { fields::response };
        let mut list = FieldList::new(&mut self.event, self.names);
        let visited = visit(api, version, bytes, &mut |field, value| list.add(field, value));
        self.parts.extend(list.finish());
        if let Err(why) = visited {
            self.undecodable(why.to_string());
        }
    }
}

#[cfg(test)]
#[path = "messages_test.rs"]
mod tests;
