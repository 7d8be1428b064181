//! Writes primitive types, and passes record data through without copying.
//!
//! Small values are copied into one buffer. For a large `Bytes`, only a reference and its position are
//! stored. At the end the buffer is split at those positions, which yields a list of `Bytes` for one vectored
//! write.

use bytes::{BufMut, Bytes, BytesMut};
use model::Uuid;

use super::EncodeError;

/// Longest `Bytes` that [`Writer::shared`] copies: below this a copy is cheaper than one more segment.
pub const COPY_MAX: usize = 512;

/// A message being written: gathered bytes, and the shared ones that go between them.
#[derive(Debug, Default)]
pub struct Writer {
    gathered: BytesMut,
    /// Shared bytes, each with its insertion position in `gathered`, in ascending order.
    shared: Vec<(usize, Bytes)>,
    shared_len: usize,
    /// Whether the first four bytes are reserved for the frame's length.
    framed: bool,
    /// The non-zero values of error code fields, each with its number of occurrences.
    error_counts: Vec<(i16, u32)>,
}

/// Bytes of a frame's length prefix.
const PREFIX: usize = 4;

impl Writer {
    /// An empty message.
    pub fn new() -> Writer {
        Writer::default()
    }

    /// An empty message whose gathered part is expected to take `bytes`.
    pub fn with_capacity(bytes: usize) -> Writer {
        Writer { gathered: BytesMut::with_capacity(bytes), ..Writer::default() }
    }

    /// An empty frame: a message with its length before it, for [`Writer::finish_frame`].
    pub fn frame(bytes: usize) -> Writer {
        let mut gathered = BytesMut::with_capacity(PREFIX + bytes);
        gathered.put_bytes(0, PREFIX);
        Writer { gathered, framed: true, ..Writer::default() }
    }

    /// Bytes written so far, including shared bytes and excluding a frame's length prefix.
    pub fn len(&self) -> usize {
        self.gathered.len() + self.shared_len - if self.framed { PREFIX } else { 0 }
    }

    /// True while nothing has been written.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The written bytes as segments, for one vectored write. Only the place of a gap is an empty segment.
    pub fn finish(self) -> Vec<Bytes> {
        assert!(!self.framed, "a frame must be finished with finish_frame");
        self.into_segments()
    }

    /// The segments of a frame begun with [`Writer::frame`]: an int32 length, then what was written.
    pub fn finish_frame(mut self) -> Result<Vec<Bytes>, EncodeError> {
        assert!(self.framed, "finish_frame needs a writer from Writer::frame");
        let length = i32::try_from(self.len()).map_err(|_| EncodeError::FrameTooLong)?;
        self.gathered[..PREFIX].copy_from_slice(&length.to_be_bytes());
        Ok(self.into_segments())
    }

    /// Takes the non-zero error codes of the messages written so far, each with its number of occurrences.
    pub fn take_error_counts(&mut self) -> Vec<(i16, u32)> {
        std::mem::take(&mut self.error_counts)
    }

    #[cold]
    pub(crate) fn count_error(&mut self, code: i16) {
        match self.error_counts.iter_mut().find(|(known, _)| *known == code) {
            Some((_, count)) => *count += 1,
            None => self.error_counts.push((code, 1)),
        }
    }

    fn into_segments(self) -> Vec<Bytes> {
        let mut gathered = self.gathered.freeze();
        let mut segments = Vec::with_capacity(2 * self.shared.len() + 1);
        let mut cut = 0;
        for (position, bytes) in self.shared {
            if position > cut {
                segments.push(gathered.split_to(position - cut));
                cut = position;
            }
            segments.push(bytes);
        }
        if !gathered.is_empty() {
            segments.push(gathered);
        }
        segments
    }

    /// The written bytes as one `Bytes`. Copies if there are several segments.
    pub fn into_bytes(self) -> Bytes {
        join(self.finish())
    }

    /// Appends bytes as they are, copied.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.gathered.put_slice(bytes);
    }

    /// Appends bytes as they are; more than [`COPY_MAX`] of them are shared, not copied.
    pub fn shared(&mut self, bytes: &Bytes) {
        if bytes.len() <= COPY_MAX {
            self.raw(bytes);
        } else {
            self.shared_len += bytes.len();
            self.shared.push((self.gathered.len(), bytes.clone()));
        }
    }

    /// Counts `len` bytes that the sender inserts itself, and marks their place with an empty segment.
    pub(crate) fn gap(&mut self, len: usize) {
        if len > 0 {
            self.shared_len += len;
            self.shared.push((self.gathered.len(), Bytes::new()));
        }
    }

    /// bool: one byte, 1 or 0.
    pub fn bool(&mut self, value: bool) {
        self.gathered.put_u8(u8::from(value));
    }

    /// int8.
    pub fn i8(&mut self, value: i8) {
        self.gathered.put_i8(value);
    }

    /// int16, big-endian like all that follow.
    pub fn i16(&mut self, value: i16) {
        self.gathered.put_i16(value);
    }

    /// uint16.
    pub fn u16(&mut self, value: u16) {
        self.gathered.put_u16(value);
    }

    /// int32.
    pub fn i32(&mut self, value: i32) {
        self.gathered.put_i32(value);
    }

    /// uint32.
    pub fn u32(&mut self, value: u32) {
        self.gathered.put_u32(value);
    }

    /// int64.
    pub fn i64(&mut self, value: i64) {
        self.gathered.put_i64(value);
    }

    /// float64.
    pub fn f64(&mut self, value: f64) {
        self.gathered.put_f64(value);
    }

    /// uuid.
    pub fn uuid(&mut self, value: Uuid) {
        self.raw(&value.0);
    }

    /// Unsigned varint.
    pub fn uvarint(&mut self, value: u32) {
        if value < 0x80 {
            // Fast path: most lengths and tagged field counts fit in one byte.
            return self.gathered.put_u8(value as u8);
        }
        let (bytes, length) = uvarint_bytes(u64::from(value));
        self.raw(&bytes[..length]);
    }

    /// Zigzag varint of 32 bits.
    pub fn varint(&mut self, value: i32) {
        self.uvarint(((value << 1) ^ (value >> 31)) as u32);
    }

    /// Length of a string: int16, or compact. `None` is null. False when the length does not fit.
    #[must_use]
    pub fn string_length(&mut self, length: Option<usize>, flexible: bool) -> bool {
        if length.is_some_and(|length| length > super::STRING_BYTES_MAX) {
            return false;
        }
        if flexible {
            return self.compact_length(length);
        }
        self.i16(length.map_or(-1, |length| length as i16));
        true
    }

    /// Length of an array, of bytes or of records: int32, or compact. `None` is null. False when it does not
    /// fit.
    #[must_use]
    pub fn long_length(&mut self, length: Option<usize>, flexible: bool) -> bool {
        if flexible {
            return self.compact_length(length);
        }
        let Ok(length) = length.map_or(Ok(-1), i32::try_from) else { return false };
        self.i32(length);
        true
    }

    fn compact_length(&mut self, length: Option<usize>) -> bool {
        match length.map_or(Some(0), |length| length.checked_add(1)).map(i32::try_from) {
            Some(Ok(length)) => {
                self.uvarint(length as u32);
                true
            }
            _ => false,
        }
    }

    /// Starts a section with a size prefix. Pass the result to [`Writer::end_sized`].
    pub(crate) fn begin_sized(&self) -> (usize, usize) {
        (self.gathered.len(), self.shared.len())
    }

    /// Inserts the size of everything since `begin` before it, as an unsigned varint. Returns false if the
    /// size is too large.
    #[must_use]
    pub(crate) fn end_sized(&mut self, begin: (usize, usize)) -> bool {
        let (position, shared) = begin;
        let shared_len: usize = self.shared[shared..].iter().map(|(_, bytes)| bytes.len()).sum();
        let size = self.gathered.len() - position + shared_len;
        let Ok(size) = i32::try_from(size) else { return false };
        let (bytes, length) = uvarint_bytes(size as u64);
        for (later, _) in &mut self.shared[shared..] {
            *later += length;
        }
        self.open_gap(position, length);
        self.gathered[position..position + length].copy_from_slice(&bytes[..length]);
        true
    }

    /// Shifts the buffered bytes from `position` on by `length` bytes.
    fn open_gap(&mut self, position: usize, length: usize) {
        let end = self.gathered.len();
        self.gathered.put_bytes(0, length);
        self.gathered.copy_within(position..end, position + length);
    }
}

/// One `Bytes` out of many; copies unless there is just one.
pub(crate) fn join(mut segments: Vec<Bytes>) -> Bytes {
    match segments.len() {
        0 => Bytes::new(),
        1 => segments.remove(0),
        _ => {
            let mut joined = BytesMut::with_capacity(segments.iter().map(Bytes::len).sum());
            segments.iter().for_each(|segment| joined.put_slice(segment));
            joined.freeze()
        }
    }
}

fn uvarint_bytes(mut value: u64) -> ([u8; 10], usize) {
    let mut bytes = [0; 10];
    let mut length = 0;
    while value >= 0x80 {
        bytes[length] = value as u8 | 0x80;
        value >>= 7;
        length += 1;
    }
    bytes[length] = value as u8;
    (bytes, length + 1)
}
