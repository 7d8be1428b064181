//! Reads the keys, values and headers of a batch as borrowed slices, with no allocation per record.

use super::record::{LENIENT, RawRecord, bytes_field, open};
use super::{BatchError, RecordProblem};
use bytes::Bytes;

/// The contents of one record.
#[derive(Clone, Copy, Debug)]
pub struct RecordView<'a> {
    /// Its position in the batch.
    pub index: u32,
    /// Its key.
    pub key: Option<&'a [u8]>,
    /// Its value.
    pub value: Option<&'a [u8]>,
    headers: &'a [u8],
}

impl<'a> RecordView<'a> {
    /// The value of the last header with this key. `None` if there is no such header, or its value is null.
    #[inline]
    pub fn last_header(&self, key: &[u8]) -> Option<&'a [u8]> {
        let (mut rest, mut found) = (self.headers, None);
        while !rest.is_empty() {
            let name = bytes_field::<LENIENT>(&mut rest).ok()?;
            let value = bytes_field::<LENIENT>(&mut rest).ok()?;
            if name == Some(key) {
                found = value;
            }
        }
        found
    }
}

/// Calls `visit` for each record of a whole batch, which it decompresses to at most `cap_bytes`. It checks
/// neither the CRC nor offsets, timestamps and headers: the batch should have passed [`super::Validation`].
pub fn for_each_record(
    batch: &Bytes,
    cap_bytes: usize,
    mut visit: impl FnMut(RecordView<'_>),
) -> Result<(), BatchError> {
    let (header, body, _) = open(batch, cap_bytes)?;
    let mut rest = &body[..];
    for index in 0..u32::try_from(header.record_count).unwrap_or(0) {
        let malformed = |problem: RecordProblem| BatchError::Record { index, problem };
        let RawRecord { key, value, headers, .. } =
            RawRecord::read::<LENIENT>(&mut rest).map_err(malformed)?;
        visit(RecordView { index, key, value, headers });
    }
    match rest.len() {
        0 => Ok(()),
        extra => Err(BatchError::BytesAfterRecords { extra }),
    }
}
