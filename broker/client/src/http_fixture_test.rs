//! A mock HTTP server for the tests of the HTTP client and of OAuth tokens.

use crate::mock_runtime::MockRuntime;
use runtime::Runtime;
use tls::{Acceptor, MaybeTls};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;

/// A response with this status and body.
pub(crate) fn response(status: u16, body: &str) -> String {
    format!("HTTP/1.1 {status} Reason\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}

/// Sends one of `responses` on each connection to 10.0.0.1:8080, then refuses connections. Returns the
/// requests.
pub(crate) fn serve(
    rt: &MockRuntime,
    tls: Option<Acceptor>,
    responses: Vec<String>,
) -> mpsc::UnboundedReceiver<String> {
    let (mut streams, runtime) = (rt.accept_at("10.0.0.1:8080"), rt.clone());
    let (sender, requests) = mpsc::unbounded_channel();
    rt.spawn_detached("http", async move {
        for response in responses {
            let stream = streams.recv().await.unwrap();
            let mut stream = match &tls {
                None => MaybeTls::Plain(stream),
                Some(tls) => match tls.accept(&runtime, stream).await {
                    Ok((stream, _)) => stream,
                    Err(_) => continue,
                },
            };
            // The clock advances only once the client has written all of its request.
            runtime.sleep_until(runtime.now() + model::time::Duration::from_millis(1)).await;
            let mut request = Vec::with_capacity(4096);
            stream.read_buf(&mut request).await.unwrap();
            let _ = sender.send(String::from_utf8(request).unwrap());
            stream.write_all(response.as_bytes()).await.unwrap();
            stream.flush().await.unwrap();
            // Keep the connection open until the client closes it.
            let _ = stream.read_u8().await;
        }
    });
    requests
}
