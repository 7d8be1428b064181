//! Counts the records that a TLS 1.2 connection sends.
//!
//! One AES-GCM key may encrypt 2^24 records. TLS 1.3 then changes its keys, but TLS 1.2 cannot, and rustls
//! fails the write. The count lets a server close the connection earlier, between two responses.

use rustls::{CommonState, SupportedCipherSuite};
use std::io;
use std::sync::Arc;
use sync::Counter;

/// The plaintext of a full record.
const FRAGMENT_BYTES: usize = 16 * 1024;

/// One in this many records is reserved for the responses to requests that have been read. With AES-GCM, they
/// hold 16 GiB.
const RESERVED_FRACTION: u64 = 16;

/// The count of one connection, which its halves share.
pub(crate) struct RecordLimit {
    sent: Counter,
    /// The count at which the reserve begins.
    reserve_from: u64,
}

impl RecordLimit {
    /// `None` for a connection that changes its keys.
    pub(crate) fn of(connection: &CommonState) -> Option<Arc<RecordLimit>> {
        let SupportedCipherSuite::Tls12(suite) = connection.negotiated_cipher_suite()? else { return None };
        let limit = suite.common.confidentiality_limit;
        Some(Arc::new(RecordLimit {
            sent: Counter::default(),
            reserve_from: limit - limit / RESERVED_FRACTION,
        }))
    }

    /// Counts one write of `bytes`.
    pub(crate) fn count(&self, bytes: usize) {
        self.sent.add(bytes.div_ceil(FRAGMENT_BYTES) as u64);
    }

    pub(crate) fn is_near(&self) -> bool {
        self.sent.get() >= self.reserve_from
    }
}

/// The error of the read near the limit, and of the writes at it.
pub(crate) fn error() -> io::Error {
    let message = "TLS 1.2 limits the records that one connection may send; TLS 1.3 has no such limit";
    io::Error::new(runtime::SEND_LIMIT, message)
}

/// Explains the error with which rustls rejects a write at the limit.
pub(crate) fn explain(of_write: io::Error) -> io::Error {
    match of_write.get_ref().and_then(|cause| cause.downcast_ref()) {
        Some(rustls::Error::EncryptError) => error(),
        _ => of_write,
    }
}

#[cfg(test)]
#[path = "record_limit_test.rs"]
mod tests;
