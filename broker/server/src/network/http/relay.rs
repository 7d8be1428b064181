//! Copies the frames of a session's Kafka client to another broker, and that broker's responses back.

use http::Duplex;
use std::future::Future;
use std::io;
use std::pin::pin;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};

/// Maximum bytes of one read from the broker.
const READ_BYTES: usize = 32 << 10;

/// Relays until either side closes. When `end` completes, the broker gets no further request, but the client
/// still gets the responses to earlier ones. It then sees a closed connection, and opens a new one.
pub(super) async fn relay(client: Duplex, broker: Duplex, end: impl Future<Output = ()>) {
    let (mut responses, mut to_client) = (BufReader::with_capacity(READ_BYTES, broker.reader), client.writer);
    let mut to_broker = broker.writer;
    let requests = async {
        if forward_requests(client.reader, &mut to_broker, end).await.is_ok() {
            std::future::pending::<()>().await;
        }
    };
    tokio::select! { biased;
        _ = tokio::io::copy_buf(&mut responses, &mut to_client) => {}
        () = requests => {}
    }
}

/// Forwards whole frames until `end`. Fails if either side has closed.
async fn forward_requests(
    mut client: impl AsyncRead + Unpin,
    mut broker: impl AsyncWrite + Unpin,
    end: impl Future<Output = ()>,
) -> io::Result<()> {
    let mut end = pin!(end);
    loop {
        let length = tokio::select! { biased;
            () = &mut end => return broker.shutdown().await,
            length = client.read_u32() => length?,
        };
        // The client is this process, and has the same frame in memory.
        let mut frame = vec![0; 4 + length as usize];
        frame[..4].copy_from_slice(&length.to_be_bytes());
        client.read_exact(&mut frame[4..]).await?;
        broker.write_all(&frame).await?;
        broker.flush().await?;
    }
}
