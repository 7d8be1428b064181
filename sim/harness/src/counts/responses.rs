//! Finds the responses in the bytes that brokers write, and their error codes.

use crate::wire::fields::{self, Scalar};
use crate::wire::frames::{Frame, Frames};
use protocol::{ApiKey, ErrorCode};
use sim_runtime::net::{SocketCall, Transfer};

/// The API of a response and one of its results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Response {
    /// The error code is 0 only if the response has no other one.
    Kafka(ApiKey, i16),
    Undecodable(ApiKey),
    /// An HTTP status.
    Http(u16),
}

impl Response {
    pub(super) fn api(self) -> String {
        self.api_key().map_or("HTTP".to_owned(), |api| format!("{api:?}"))
    }

    pub(super) fn api_key(self) -> Option<ApiKey> {
        match self {
            Response::Kafka(api, _) | Response::Undecodable(api) => Some(api),
            Response::Http(_) => None,
        }
    }

    /// The name of its count.
    pub(super) fn name(self) -> String {
        match self {
            Response::Kafka(api, code) => format!("{api:?}/{:?}", ErrorCode::from_code(code)),
            Response::Undecodable(api) => format!("{api:?}/undecodable"),
            Response::Http(status) => format!("HTTP/{status}"),
        }
    }

    pub(super) fn is_success(self) -> bool {
        matches!(self, Response::Kafka(_, 0) | Response::Http(200..300))
    }

    /// Whether a client needs it only to connect to the right broker.
    pub(super) fn is_preparatory(self) -> bool {
        use ApiKey::{ApiVersions, FindCoordinator, Metadata, SaslAuthenticate, SaslHandshake};
        matches!(
            self.api_key(),
            Some(ApiVersions | FindCoordinator | Metadata | SaslAuthenticate | SaslHandshake)
        )
    }
}

/// Follows all connections.
pub(super) struct Responses(Frames);

impl Responses {
    pub(super) fn new() -> Responses {
        Responses(Frames::of_responses())
    }

    /// Passes each response that a socket call completes to `found`, once for each of its error codes.
    pub(super) fn read(&mut self, call: &SocketCall<'_>, found: &mut dyn FnMut(Response)) {
        let data = match call.transfer {
            Transfer::Written { data, .. } => data,
            Transfer::Dropped => return self.0.dropped(call.connection),
            Transfer::Read(_) => return,
        };
        if let Some(status) = http_status(data) {
            found(Response::Http(status));
        }
        for frame in self.0.written(call.connection, call.side, data, 0) {
            let Frame::Response(frame, Some(request)) = frame else { continue };
            let Some(api) = ApiKey::from_key(request.api) else { continue };
            let mut errors = Vec::new();
            let decoded = fields::response(api, request.version, frame, &mut |_, value| match value {
                Scalar::ErrorCode(code) if code != 0 && !errors.contains(&code) => errors.push(code),
                _ => {}
            });
            if errors.is_empty() {
                found(if decoded.is_ok() { Response::Kafka(api, 0) } else { Response::Undecodable(api) });
            }
            errors.into_iter().for_each(|code| found(Response::Kafka(api, code)));
        }
    }
}

/// The status of the HTTP response that a write starts with. A short write that splits it is not counted.
fn http_status(data: &[u8]) -> Option<u16> {
    str::from_utf8(data.strip_prefix(b"HTTP/1.1 ")?.get(..3)?).ok()?.parse().ok()
}

#[cfg(test)]
#[path = "responses_test.rs"]
mod tests;
