//! An HTTP/1.1 client for JSON. It is written by hand, so that it shares no code with the broker's server.

use crate::workload::Client;
use base64::prelude::{BASE64_STANDARD, Engine};
use runtime::Runtime;
use serde_json::Value;
use sim_runtime::runtime::SimRuntime;
use sim_scenario::scenario::security::{STATIC_PASSWORD, is_secured};
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Request timeout. The client gives up before the broker does, so that requests also take effect late.
const REQUEST_MS: u64 = 3_000;
const JSON: &str = "application/json";

/// A client of one broker at a time.
#[derive(Default)]
pub(super) struct Http {
    connection: Option<(SocketAddr, <SimRuntime as Runtime>::Stream)>,
}

impl Http {
    /// Closes the connection. The next request goes to a random broker.
    pub(super) fn close(&mut self) {
        self.connection = None;
    }

    /// Sends a request without a body, such as `GET /subjects`.
    pub(super) async fn ask(&mut self, client: &mut Client, request: &str) -> Option<(u16, Value)> {
        self.send(client, request, JSON, "").await
    }

    /// Sends a JSON body.
    pub(super) async fn post(
        &mut self,
        client: &mut Client,
        path: &str,
        body: Value,
    ) -> Option<(u16, Value)> {
        self.send(client, &format!("POST {path}"), JSON, &body.to_string()).await
    }

    /// Returns the status and the body of the response, or `None` without one.
    pub(super) async fn send(
        &mut self,
        client: &mut Client,
        request: &str,
        content_type: &str,
        body: &str,
    ) -> Option<(u16, Value)> {
        let mut headers = format!("Content-Type: {content_type}\r\nContent-Length: {}\r\n", body.len());
        if client.recorder().conditions(|run| is_secured(&run.configs)) {
            let login = BASE64_STANDARD.encode(format!("{}:{STATIC_PASSWORD}", client.user));
            headers += &format!("Authorization: Basic {login}\r\n");
        }
        let any = *client.stream.pick(&client.context.brokers)?;
        let (open, runtime) = (self.connection.take(), &client.runtime);
        let exchange = async {
            let (addr, mut stream) = match open {
                Some(open) => open,
                None => (any, runtime.connect(any).await.ok()?),
            };
            let text = format!("{request} HTTP/1.1\r\nHost: {addr}\r\n{headers}\r\n{body}");
            stream.write_all(text.as_bytes()).await.ok()?;
            let mut received = Vec::new();
            loop {
                stream.read_buf(&mut received).await.ok().filter(|bytes| *bytes > 0)?;
                if let Some(response) = parse(&received) {
                    self.connection = Some((addr, stream));
                    return Some(response);
                }
            }
        };
        tokio::select! { biased;
            response = exchange => response,
            () = runtime.sleep_until(client.after_ms(REQUEST_MS)) => None,
        }
    }
}

/// The status and the body, once the whole response has arrived. A body that is not JSON becomes a string.
fn parse(received: &[u8]) -> Option<(u16, Value)> {
    let (head, body) = str::from_utf8(received).ok()?.split_once("\r\n\r\n")?;
    let status = head.split(' ').nth(1)?.parse().ok()?;
    let head = head.to_ascii_lowercase();
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let body = body.get(..length.expect("these routes send a length"))?;
    Some((status, serde_json::from_str(body).unwrap_or_else(|_| body.into())))
}
