//! Passes the responses to clients to the checkers, whatever a client then does with them: all error codes,
//! and everything about records.

use super::{Inner, Recorder};
use crate::wire::fields::{self, Scalar};
use crate::wire::frames::{Frame, Frames};
use bytes::Bytes;
use model::time::{Duration, Instant};
use model::{BrokerId, TopicId};
use protocol::{ApiKey, ErrorCode, RequestHeader};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::audits::error_causes::{ErrorResponse, RequestFields, Topic};
use sim_checkers::checkers::records::{Exchange, Request};
use sim_checkers::checkers::{Audited, Seen};
use sim_runtime::net::{SocketCall, Transfer};
use sim_runtime::runtime::{NodeHandle, NodeId};
use sim_scenario::scenario::{AdminTask, ClientKind, ClientSpec};
use std::collections::BTreeMap;

/// Follows the connections of the clients.
#[derive(Default)]
pub(super) struct ClientErrors {
    names: BTreeMap<NodeId, String>,
    frames: Frames,
    next_frame: u64,
    /// The requests without a response, by connection and frame number, each with its time.
    pending: BTreeMap<(u64, u64), (Instant, RequestFields, Option<Request>)>,
}

impl Recorder {
    /// Reports the errors of the harness and of the clients that follow the protocol.
    pub(crate) fn watch_errors(&self, specs: &[ClientSpec], clients: &[NodeHandle], harness: &NodeHandle) {
        let is_regular =
            |spec: &ClientSpec| !matches!(spec.kind, ClientKind::Hostile { .. } | ClientKind::Staller { .. });
        let irregular: Vec<_> =
            specs.iter().filter(|spec| !is_regular(spec)).map(|spec| &spec.name).collect();
        let regular = clients.iter().filter(|node| !irregular.contains(&&node.name()));
        let names = regular.chain([harness]).map(|node| (node.id(), node.name())).collect();
        self.lock().client_errors.names = names;
    }
}

impl Inner {
    pub(super) fn find_errors(
        &mut self,
        &SocketCall { at_nanos, connection, side, ref transfer }: &SocketCall<'_>,
    ) {
        let now = Instant(at_nanos);
        let ClientErrors { names, frames, next_frame, pending } = &mut self.client_errors;
        let (client, server, data) = match *transfer {
            Transfer::Written { from, to, data } if side == 0 => (from, to, data),
            Transfer::Written { from, to, data } => (to, from, data),
            Transfer::Read(bytes) => return drop(frames.read(connection, side, bytes)),
            Transfer::Dropped => {
                pending.extract_if((connection, 0)..(connection + 1, 0), |_, _| side == 0).for_each(drop);
                return frames.dropped(connection);
            }
        };
        let (Some(client), Some(&broker)) = (names.get(&client), self.brokers.get(&server)) else { return };
        for frame in frames.written(connection, side, data, *next_frame) {
            match frame {
                Frame::Request(frame) => {
                    let request = RequestHeader::decode(frame.clone()).ok().and_then(|(header, body)| {
                        Request::decode(ApiKey::from_key(header.api_key)?, header.api_version, body)
                    });
                    request.iter().for_each(|it| self.checkers.observe(now, &Seen::Sent(it)));
                    pending.extend(
                        request_fields(frame).map(|it| ((connection, *next_frame), (now, it, request))),
                    )
                }
                Frame::Response(frame, sent) => {
                    if let Some(sent) = sent
                        && let Some((began, request, of_records)) = pending.remove(&(connection, sent.number))
                    {
                        if let Some(request) = &of_records {
                            let exchange = Exchange { client, broker, began, request, frame: &frame };
                            self.checkers.observe(now, &Seen::Answered(&exchange));
                        }
                        let (errors, throttle_ms) = errors(broker, &request, sent.version, frame);
                        let run = self.checkers.conditions();
                        // The auditor of quotas expects its own throttle times.
                        if throttle_ms > 0 && run.administrators.contains(&AdminTask::AlterQuotas) {
                            run.faults.throttled(now, now + Duration::from_millis(throttle_ms));
                        }
                        for error in errors {
                            let what = Observation::Error(error);
                            self.checkers.observe(now, &Seen::Audited(&Audited { client, began, what }));
                        }
                    }
                }
            }
            *next_frame += 1;
        }
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Returns `None` for a request that is invalid or gets no response.
fn request_fields(frame: Bytes) -> Option<RequestFields> {
    let (header, body) = RequestHeader::decode(frame).ok()?;
    let (mut request, mut has_response) = (RequestFields::of(ApiKey::from_key(header.api_key)?), true);
    let visited =
        fields::request(request.api, header.api_version, body, &mut |name, value| match (name, value) {
            ("group_id" | "group_ids" | "groups" | "groups_names", Scalar::String(id)) => {
                request.groups.push(text(id))
            }
            (_, Scalar::String(id)) if name.contains("transactional_id") => {
                request.transactional_ids.push(text(id))
            }
            ("key_type", Scalar::Integer(key_type)) => request.key_type = key_type,
            ("timeout_ms", Scalar::Integer(ms)) => request.timeout_ms = Some(ms),
            ("acks", Scalar::Integer(0)) => has_response = false,
            _ => {}
        });
    (visited.is_ok() && has_response).then_some(request)
}

/// The errors and the throttle time of a response. An error belongs to the partition whose index precedes it.
fn errors(
    broker: BrokerId,
    request: &RequestFields,
    version: i16,
    frame: Bytes,
) -> (Vec<ErrorResponse>, u64) {
    let mut throttle_ms = 0;
    let (mut errors, mut topic, mut index) = (Vec::new(), None, None);
    // In these responses, the index follows the error code.
    let has_index = !matches!(
        request.api,
        ApiKey::Metadata | ApiKey::DescribeTopicPartitions | ApiKey::OffsetForLeaderEpoch
    );
    // The client fails on a response that cannot be decoded.
    let _ = fields::response(request.api, version, frame, &mut |name, value| match (name, value) {
        ("name" | "topic" | "topic_name", Scalar::String(name)) if has_index => {
            (topic, index) = (Some(Topic::Name(text(name))), None)
        }
        ("topic_id", Scalar::Uuid(id)) if has_index => (topic, index) = (Some(Topic::Id(TopicId(id))), None),
        ("throttle_time_ms", Scalar::Integer(ms)) => throttle_ms = ms.unsigned_abs(),
        ("index" | "partition_index", Scalar::Integer(found)) => index = Some(found as i32),
        (_, Scalar::ErrorCode(code)) if code != 0 => {
            let (code, partition) = (ErrorCode::from_code(code), topic.clone().zip(index));
            errors.push(ErrorResponse { broker, request: request.clone(), code, partition });
        }
        _ => {}
    });
    (errors, throttle_ms)
}
