//! Kafka's primitive types, with bounds-checked reads and writes that do not copy record data.
//!
//! The wire protocol and the metadata log consist of big-endian integers, varints, strings, bytes, arrays and
//! tagged fields. Lengths are fixed-width in old versions, and unsigned varints plus one in *flexible*
//! versions (KIP-482). A [`Reader`] never reads past its frame and has an allocation budget. A [`Writer`]
//! takes record data as `Bytes` and does not copy it.

mod reader;
mod writer;

use std::fmt;

pub use reader::{ALLOCATION_FACTOR, ALLOCATION_FREE, Reader};
pub(crate) use writer::join;
pub use writer::{COPY_MAX, Writer};

/// Maximum string length that Kafka accepts, in bytes of UTF-8. It also applies to compact strings.
pub const STRING_BYTES_MAX: usize = i16::MAX as usize;

/// A decoding error. Invalid input always yields an error and never a panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecodeError {
    /// The input ends before the value does.
    Truncated,
    /// A variable-length integer is wider than its type.
    VarintOverflow,
    /// A negative length that does not mean null.
    NegativeLength,
    /// An array declares more elements than the remaining bytes can hold.
    ArrayTooLong,
    /// A string is longer than [`STRING_BYTES_MAX`].
    StringTooLong,
    /// A string is not UTF-8.
    NotUtf8,
    /// A field is null, but is not nullable in this version.
    UnexpectedNull,
    /// The content of a tagged field is shorter than its declared size.
    TaggedFieldSize,
    /// The same tag occurs twice in one structure.
    DuplicateTag,
    /// Decoding would exceed the allocation budget: [`ALLOCATION_FREE`] bytes plus the input length times
    /// [`ALLOCATION_FACTOR`] or the reader's own factor.
    AllocationTooLarge,
    /// The message has no such version.
    UnsupportedVersion,
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DecodeError::Truncated => "the input ends within a value",
            DecodeError::VarintOverflow => "a variable-length integer is wider than its type",
            DecodeError::NegativeLength => "a length is negative",
            DecodeError::ArrayTooLong => "an array declares more elements than the remaining bytes can hold",
            DecodeError::StringTooLong => "a string is longer than 32767 bytes",
            DecodeError::NotUtf8 => "a string is not UTF-8",
            DecodeError::UnexpectedNull => "null in a non-nullable field",
            DecodeError::TaggedFieldSize => "a tagged field is shorter than its declared size",
            DecodeError::DuplicateTag => "a tag occurs twice",
            DecodeError::AllocationTooLarge => "the message would take much more memory than its size",
            DecodeError::UnsupportedVersion => "the message has no such version",
        })
    }
}

impl std::error::Error for DecodeError {}

/// An encoding error. It is a mistake of the code that built the message, but depends on data such as a long
/// error text or a negotiated version, so it is not a panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EncodeError {
    /// The message has no such version.
    UnsupportedVersion {
        /// Name of the message in Kafka's schemas.
        message: &'static str,
        /// The requested version.
        version: i16,
    },
    /// The field does not exist at this version, is not ignorable, and has a value other than its default.
    FieldNotInVersion {
        /// The field's name in the declaration.
        field: &'static str,
        /// The requested version.
        version: i16,
    },
    /// The field is null, but is not nullable in this version.
    UnexpectedNull {
        /// The field's name in the declaration.
        field: &'static str,
        /// The requested version.
        version: i16,
    },
    /// A string, array or bytes field is too long for its length prefix.
    TooLong {
        /// The field's name in the declaration.
        field: &'static str,
    },
    /// The message exceeds the maximum frame size of 2 GiB minus one byte.
    FrameTooLong,
}

impl fmt::Display for EncodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EncodeError::UnsupportedVersion { message, version } => {
                write!(f, "{message} has no version {version}")
            }
            EncodeError::FieldNotInVersion { field, version } => {
                write!(f, "{field} has a value that version {version} can't carry")
            }
            EncodeError::UnexpectedNull { field, version } => {
                write!(f, "{field} is null, which version {version} can't carry")
            }
            EncodeError::TooLong { field } => write!(f, "{field} is too long to be written"),
            EncodeError::FrameTooLong => f.write_str("the message is longer than a frame can be"),
        }
    }
}

impl std::error::Error for EncodeError {}

#[cfg(test)]
#[path = "codec_test.rs"]
mod tests;
