//! Finds batch boundaries from the length fields alone.

use super::{BatchError, HEADER_LEN, LENGTH_PREFIX_LEN, MAGIC};
use bytes::Bytes;

/// The total length in bytes of the first batch in `bytes`. It never exceeds `bytes.len()`.
///
/// This checks only the format version and the length. [`super::BatchHeader::parse`] checks the rest.
pub fn frame(bytes: &[u8]) -> Result<usize, BatchError> {
    // Check the version first. Older formats are shorter, and an unsupported version is the more useful
    // error.
    match bytes.get(16) {
        Some(&magic) if magic as i8 != MAGIC => return Err(BatchError::UnsupportedMagic(magic as i8)),
        Some(_) => {}
        None => return Err(BatchError::Truncated { needed: HEADER_LEN, have: bytes.len() }),
    }
    let length = i32::from_be_bytes(bytes[8..12].try_into().expect("17 bytes at least"));
    if length < (HEADER_LEN - LENGTH_PREFIX_LEN) as i32 {
        return Err(BatchError::LengthTooSmall(length));
    }
    let total = LENGTH_PREFIX_LEN + length as usize;
    if total > bytes.len() {
        return Err(BatchError::Truncated { needed: total, have: bytes.len() });
    }
    Ok(total)
}

/// Splits `bytes` into whole batches without copying. Each item keeps `bytes` alive.
///
/// The first error ends the iteration. [`BatchError::Truncated`] is normal at the end of a fetch response.
pub fn split(bytes: Bytes) -> Batches {
    Batches { rest: bytes }
}

/// The batches of a byte string, see [`split`].
#[derive(Clone, Debug)]
pub struct Batches {
    /// The remaining bytes. Empty after an error.
    rest: Bytes,
}

impl Iterator for Batches {
    type Item = Result<Bytes, BatchError>;

    fn next(&mut self) -> Option<Result<Bytes, BatchError>> {
        if self.rest.is_empty() {
            return None;
        }
        match frame(&self.rest) {
            Ok(total) => Some(Ok(self.rest.split_to(total))),
            Err(error) => {
                self.rest = Bytes::new();
                Some(Err(error))
            }
        }
    }
}

impl std::iter::FusedIterator for Batches {}
