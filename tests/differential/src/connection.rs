//! A blocking connection to a broker that sends JSON requests and receives JSON responses.

use crate::apis;
use crate::codec::{self, Input};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

/// The field that replaces a response when the broker sent none, or one that cannot be decoded.
pub const OUTCOME: &str = "Outcome";

/// The outcome of a request on which the broker closed the connection.
pub const CLOSED: &str = "connection closed";

/// The outcome of a request to which the broker did not respond in time.
pub const TIMEOUT: &str = "timeout";

/// How long a broker may take for a response that does not wait for another client.
pub const RESPONSE_TIMEOUT: Duration = Duration::from_secs(45);

const CLIENT_ID: &str = "differential";

/// A connection and its requests that have no response yet.
pub struct Connection {
    stream: TcpStream,
    correlation_id: i32,
    in_flight: VecDeque<(i32, String, i16)>,
}

/// A result in place of a response.
pub fn outcome(text: &str) -> Value {
    json!({ OUTCOME: text })
}

impl Connection {
    /// Connects to `HOST:PORT`.
    pub fn open(address: &str) -> Result<Connection, String> {
        let stream = TcpStream::connect(address).and_then(|stream| stream.set_nodelay(true).map(|()| stream));
        let stream = stream.map_err(|why| format!("cannot connect to {address}: {why}"))?;
        Ok(Connection { stream, correlation_id: 0, in_flight: VecDeque::new() })
    }

    /// Logs in with SASL/PLAIN as one of the users in `SECURED_SETTINGS`.
    pub fn log_in(&mut self, user: &str) -> Result<(), String> {
        let token = json!({"AuthBytes": codec::hex(format!("\0{user}\0{user}-secret").as_bytes())});
        for (api, request) in [("SaslHandshake", json!({"Mechanism": "PLAIN"})), ("SaslAuthenticate", token)]
        {
            let response = self.call(api, 1, &request);
            if response["ErrorCode"] != 0 {
                return Err(format!("cannot log in as {user}: {response}"));
            }
        }
        Ok(())
    }

    /// Sends a request. If the broker has closed the connection, the next receive reports that.
    pub fn send(&mut self, api: &str, version: i16, body: &Value) {
        let schema = apis::request(api);
        self.correlation_id += 1;
        let mut frame = vec![0; 4];
        frame.extend((schema.api_key.expect("a request has an API key") as i16).to_be_bytes());
        frame.extend(version.to_be_bytes());
        frame.extend(self.correlation_id.to_be_bytes());
        frame.extend((CLIENT_ID.len() as i16).to_be_bytes());
        frame.extend(CLIENT_ID.as_bytes());
        if schema.flexible.contains(version) {
            frame.push(0);
        }
        frame.extend(codec::encode(schema, version, body));
        let size = frame.len() as i32 - 4;
        frame[..4].copy_from_slice(&size.to_be_bytes());
        let _ = self.stream.write_all(&frame);
        if body["Acks"] != 0 {
            self.in_flight.push_back((self.correlation_id, api.to_owned(), version));
        }
    }

    /// Returns the response to the oldest request, or `None` if it does not begin to arrive within `timeout`.
    pub fn receive(&mut self, timeout: Duration) -> Option<Value> {
        self.stream.set_read_timeout(Some(timeout)).expect("the timeout is not zero");
        let peeked = self.stream.peek(&mut [0]);
        if peeked.is_err_and(|why| matches!(why.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut)) {
            return None;
        }
        let (correlation_id, api, version) = self.in_flight.pop_front().expect("a request is in flight");
        let Ok(frame) = self.read_frame() else { return Some(outcome(CLOSED)) };
        let schema = apis::response(&api);
        let mut input = Input(&frame);
        // The header of an ApiVersions response has no tagged fields at any version.
        let has_tags = schema.flexible.contains(version) && api != "ApiVersions";
        let header_ok =
            input.int(4) == Some(correlation_id.into()) && (!has_tags || input.uvarint() == Some(0));
        let response = header_ok.then(|| codec::decode(schema, version, &mut input)).flatten();
        Some(response.unwrap_or_else(|| outcome("response does not match the schema")))
    }

    /// Sends a request and waits for its response.
    pub fn call(&mut self, api: &str, version: i16, body: &Value) -> Value {
        self.send(api, version, body);
        self.receive(RESPONSE_TIMEOUT).unwrap_or_else(|| outcome(TIMEOUT))
    }

    fn read_frame(&mut self) -> std::io::Result<Vec<u8>> {
        self.stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
        let mut size = [0; 4];
        self.stream.read_exact(&mut size)?;
        let mut frame = vec![0; u32::from_be_bytes(size) as usize];
        self.stream.read_exact(&mut frame)?;
        Ok(frame)
    }
}
