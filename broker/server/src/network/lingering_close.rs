//! Closes a connection whose client may still be sending.
//!
//! The kernel resets a connection that is closed with unread bytes, and a reset discards the responses that
//! it has not delivered yet.

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Bytes of one read.
const READ_BYTES: usize = 16 << 10;

/// Ends the output, and discards the input until the client closes. The caller must apply a timeout.
pub(super) async fn close(mut reader: impl AsyncRead + Unpin, mut writer: impl AsyncWrite + Unpin) {
    let discard = async {
        let mut buffer = vec![0; READ_BYTES];
        while let Ok(1..) = reader.read(&mut buffer).await {
            runtime::yield_now().await;
        }
    };
    // After an error, the reads end too.
    let _ = tokio::join!(biased; writer.shutdown(), discard);
}
