//! Scans the records of a stored batch, and yields regularly so that a huge batch does not block a thread.

use records::batch::{BatchError, BatchHeader, DECOMPRESSED_BYTES_MAX, Progress, RecordSummary, Scanner};
use records::compression::DecodeLimits;
use runtime::{YIELD_BYTES, yield_now};
use std::ops::ControlFlow;

/// Limits that admit every batch that a leader accepts.
pub(crate) const STORED_LIMITS: DecodeLimits = DecodeLimits::up_to(DECOMPRESSED_BYTES_MAX);

/// Calls `visit` for each record until it breaks. Returns the number of decompressed bytes that were read.
pub(crate) async fn records(
    header: &BatchHeader,
    batch: &[u8],
    limits: DecodeLimits,
    mut visit: impl FnMut(RecordSummary) -> ControlFlow<()>,
) -> Result<usize, BatchError> {
    let mut scanner = Scanner::new(*header, batch, limits)?;
    while scanner.scan(YIELD_BYTES, &mut visit)? == Progress::Paused {
        yield_now().await;
    }
    Ok(scanner.read_bytes())
}

#[cfg(test)]
#[path = "scan_test.rs"]
pub(crate) mod tests;
