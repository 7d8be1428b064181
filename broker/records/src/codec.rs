//! Kafka's primitive types, with bounds-checked reads and writes that do not copy record data.
//!
//! The wire protocol and the metadata log consist of big-endian integers, varints, strings, bytes, arrays and
//! tagged fields. Lengths are fixed-width in old versions, and unsigned varints plus one in *flexible*
//! versions (KIP-482). A [`Reader`] never reads past its frame and has an allocation budget. A [`Writer`]
//! takes record data as `Bytes` and does not copy it.

mod reader;
mod writer;

pub use reader::{ALLOCATION_FACTOR, ALLOCATION_FREE, Reader};
pub(crate) use writer::join;
pub use writer::{COPY_MAX, Writer};

/// Maximum string length that Kafka accepts, in bytes of UTF-8. It also applies to compact strings.
pub const STRING_BYTES_MAX: usize = i16::MAX as usize;

/// A decoding error. Invalid input always yields an error and never a panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The input ends before the value does.
    #[error("the input ends within a value")]
    Truncated,
    /// A variable-length integer is wider than its type.
    #[error("a variable-length integer is wider than its type")]
    VarintOverflow,
    /// A negative length that does not mean null.
    #[error("a length is negative")]
    NegativeLength,
    /// An array declares more elements than the remaining bytes can hold.
    #[error("an array declares more elements than the remaining bytes can hold")]
    ArrayTooLong,
    /// A string is longer than [`STRING_BYTES_MAX`].
    #[error("a string is longer than 32767 bytes")]
    StringTooLong,
    /// A string is not UTF-8.
    #[error("a string is not UTF-8")]
    NotUtf8,
    /// A field is null, but is not nullable in this version.
    #[error("null in a non-nullable field")]
    UnexpectedNull,
    /// The content of a tagged field is shorter than its declared size.
    #[error("a tagged field is shorter than its declared size")]
    TaggedFieldSize,
    /// The same tag occurs twice in one structure.
    #[error("a tag occurs twice")]
    DuplicateTag,
    /// Decoding would exceed the allocation budget: [`ALLOCATION_FREE`] bytes plus the input length times
    /// [`ALLOCATION_FACTOR`] or the reader's own factor.
    #[error("the message would take much more memory than its size")]
    AllocationTooLarge,
    /// The message has no such version.
    #[error("the message has no such version")]
    UnsupportedVersion,
}

/// An encoding error. It is a mistake of the code that built the message, but depends on data such as a long
/// error text or a negotiated version, so it is not a panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EncodeError {
    /// The message has no such version.
    #[error("{message} has no version {version}")]
    UnsupportedVersion {
        /// Name of the message in Kafka's schemas.
        message: &'static str,
        /// The requested version.
        version: i16,
    },
    /// The field does not exist at this version, is not ignorable, and has a value other than its default.
    #[error("{field} has a value that version {version} can't carry")]
    FieldNotInVersion {
        /// The field's name in the declaration.
        field: &'static str,
        /// The requested version.
        version: i16,
    },
    /// The field is null, but is not nullable in this version.
    #[error("{field} is null, which version {version} can't carry")]
    UnexpectedNull {
        /// The field's name in the declaration.
        field: &'static str,
        /// The requested version.
        version: i16,
    },
    /// A string, array or bytes field is too long for its length prefix.
    #[error("{field} is too long to be written")]
    TooLong {
        /// The field's name in the declaration.
        field: &'static str,
    },
    /// The message exceeds the maximum frame size of 2 GiB minus one byte.
    #[error("the message is longer than a frame can be")]
    FrameTooLong,
}

#[cfg(test)]
#[path = "codec_test.rs"]
mod tests;
