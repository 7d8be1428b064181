//! Reads the requests of a client that has not logged in.
//!
//! A claimed length allocates nothing (CVE-2022-34917): the buffer grows to at most twice the bytes that have
//! arrived. These requests take no lease from the pools of logged-in clients. Nothing is read beyond a frame,
//! so the connection's ordinary reader can continue after the login.

use bytes::{BufMut, Bytes};
use std::io;
use sync::Budget;
use tokio::io::{AsyncRead, AsyncReadExt};

/// The size of a buffer before any of its bytes have arrived.
const FIRST_BYTES: usize = 512;

/// The memory that a connection may use without the shared budget. Ordinary logins need no more, so clients
/// that use up the budget do not affect them.
const OWN_BYTES_MAX: usize = 16 * 1024;

/// Why a request could not be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("the memory for long login requests is used up")]
    Memory,
}

/// A frame's part of the shared budget, released on drop.
pub(super) struct Charge<'a> {
    budget: &'a Budget,
    bytes: u64,
}

impl Drop for Charge<'_> {
    fn drop(&mut self) {
        self.budget.release(self.bytes);
    }
}

/// Reads a frame's body.
pub(super) async fn read_body<'a, S: AsyncRead + Unpin>(
    stream: &mut S,
    length: usize,
    budget: &'a Budget,
) -> Result<(Bytes, Charge<'a>), ReadError> {
    let (mut body, mut charge) = (Vec::new(), Charge { budget, bytes: 0 });
    while body.len() < length {
        let have = body.len();
        if have == body.capacity() {
            let capacity = (2 * have).max(FIRST_BYTES).min(length);
            let shared = capacity.saturating_sub(OWN_BYTES_MAX) as u64;
            if !budget.try_charge(shared - charge.bytes) {
                return Err(ReadError::Memory);
            }
            charge.bytes = shared;
            body.reserve_exact(capacity - have);
        }
        let wanted = body.capacity().min(length) - have;
        if stream.read_buf(&mut (&mut body).limit(wanted)).await? == 0 {
            return Err(ReadError::Io(io::ErrorKind::UnexpectedEof.into()));
        }
    }
    Ok((body.into(), charge))
}

#[cfg(test)]
#[path = "frames_test.rs"]
mod tests;
