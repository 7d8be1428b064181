//! Distinguishes a message of format version 0 or 1 from a corrupt batch.
//!
//! Zeros or a changed bit can give a batch one of these versions. Another replica can repair that, whereas an
//! old message is the same on all replicas. So the bytes count as a message only if its length is exactly
//! that of its fields.
//!
//! ```text
//! 0 offset i64 | 8 length i32 | 12 crc u32 | 16 magic i8 | 17 attributes i8 | timestamp i64, in version 1
//! key length i32 | key | value length i32 | value
//! ```

use crate::batch_scanner::InvalidBatch;
use records::batch::{BatchError, LENGTH_PREFIX_LEN};
use runtime::{DiskError, File};

/// The value length that a message must have, given its other lengths.
pub(crate) struct ValueLength {
    /// The position of the field in the message.
    pub(crate) at: u64,
    expected: i64,
}

impl ValueLength {
    /// Size of the field in bytes.
    pub(crate) const LEN: usize = 4;

    /// Returns `None` if `head` cannot begin a message.
    pub(crate) fn of(head: &[u8]) -> Option<ValueLength> {
        let key_length_at = match head.get(16..18)? {
            [0, 0..16] => 18,
            [1, 0..16] => 26,
            _ => return None,
        };
        let at = key_length_at as i64 + 4 + length(head.get(key_length_at..)?)?;
        let expected = LENGTH_PREFIX_LEN as i64 + length(&head[8..])? - at - Self::LEN as i64;
        (expected >= 0).then_some(ValueLength { at: at as u64, expected })
    }

    /// Whether `field` begins with this length.
    pub(crate) fn matches(&self, field: &[u8]) -> bool {
        length(field) == Some(self.expected)
    }
}

/// Reads a length field. A null has no bytes.
fn length(field: &[u8]) -> Option<i64> {
    let length = i32::from_be_bytes(*field.first_chunk()?);
    (length >= -1).then_some(i64::from(length.max(0)))
}

/// The flaw of the bytes at `position`, which begin with `head` and whose parsing failed with `error`. It has
/// version 0 or 1 only for a message of that version, and -1 for other bytes with such a magic byte.
pub(crate) async fn classify<F: File>(
    file: &F,
    position: u64,
    head: &[u8],
    error: BatchError,
) -> Result<InvalidBatch, DiskError> {
    if !matches!(error, BatchError::UnsupportedMagic(0 | 1)) {
        return Ok(InvalidBatch::Batch(error));
    }
    let is_message = match ValueLength::of(head) {
        // The box keeps this rare read out of the future of every fetch.
        Some(value) => value.matches(&Box::pin(file.read_at(position + value.at, ValueLength::LEN)).await?),
        None => false,
    };
    Ok(InvalidBatch::Batch(if is_message { error } else { BatchError::UnsupportedMagic(-1) }))
}

#[cfg(test)]
#[path = "old_format_test.rs"]
mod tests;
