//! Finds the API key of the last request on a connection, so that a fault can delay the responses of one API.

/// A request starts with its size and its API key.
const SIZE_BYTES: usize = 4;
const HEAD_BYTES: usize = 6;

/// Follows the requests that a client writes.
#[derive(Default)]
pub(super) struct LastRequest {
    pub(super) api_key: Option<i16>,
    head: [u8; HEAD_BYTES],
    /// The number of bytes in `head`.
    filled: usize,
    /// The bytes of the last request that are still to come.
    left: usize,
}

impl LastRequest {
    /// Processes the next bytes that the client has written.
    pub(super) fn written(&mut self, mut data: &[u8]) {
        loop {
            let skipped = self.left.min(data.len());
            self.left -= skipped;
            let Some((byte, rest)) = data[skipped..].split_first() else { return };
            (self.head[self.filled], data) = (*byte, rest);
            self.filled = (self.filled + 1) % HEAD_BYTES;
            if self.filled == 0 {
                let [size @ .., high, low] = self.head;
                self.left = (u32::from_be_bytes(size) as usize).saturating_sub(HEAD_BYTES - SIZE_BYTES);
                self.api_key = Some(i16::from_be_bytes([high, low]));
            }
        }
    }
}

#[cfg(test)]
#[path = "last_request_test.rs"]
mod tests;
