//! Record batches, format version 2 (Kafka's `DefaultRecordBatch`). A batch is produced, stored, replicated
//! and fetched as the same bytes.
//!
//! A leader validates the records once ([`Validation`]). After that the broker uses only the 61-byte header.
//! All integers are big-endian:
//!
//! ```text
//! 0 base offset i64 | 8 length i32 | 12 leader epoch i32 | 16 magic i8 = 2 | 17 crc u32
//! 21 attributes i16 | 23 last offset delta i32 | 27 base timestamp i64 | 35 max timestamp i64
//! 43 producer id i64 | 51 producer epoch i16 | 53 base sequence i32 | 57 record count i32 | 61 records
//! ```
//!
//! `length` counts the bytes after it. The CRC-32C covers everything from the attributes on, so a leader can
//! set the base offset and leader epoch without reading the records again.

mod attributes;
mod builder;
mod crc;
mod error;
mod framing;
mod header;
mod produced;
mod recompression;
mod record;
mod record_view;
mod replicated;
mod scanner;
mod timeline;
mod validation;

pub use attributes::{Attributes, Compression};
pub use builder::{BatchBuilder, HeaderRef};
pub use crc::{crc32c, crc32c_append};
pub use error::{BatchError, RecordProblem};
pub use framing::{Batches, frame, split};
pub use header::{BatchHeader, check_crc};
pub use model::config::TimestampType;
pub use produced::{ProduceRules, ProduceValidationError, Produced, check_envelope};
pub use recompression::{Recompression, Rewrite};
pub use record::{DECOMPRESSED_BYTES_MAX, Header, Record, Records, records, records_capped};
pub use record_view::{RecordView, for_each_record};
pub use replicated::{ExpectedRange, ReplicatedBatchError, check_replicated};
pub use scanner::{Progress, RecordSummary, Scanner};
pub use timeline::{RecordInfo, Timeline};
pub use validation::{Rejection, Validated, Validation, check_produced, validate};

/// Size of the batch header in bytes.
pub const HEADER_LEN: usize = 61;
/// Bytes that the length field does not count: the base offset and the length itself.
pub const LENGTH_PREFIX_LEN: usize = 12;
/// The position of the first byte that the CRC covers.
pub const CRC_COVERS_FROM: usize = 21;
/// The only format version that is written or accepted.
pub const MAGIC: i8 = 2;

#[cfg(test)]
#[path = "batch_golden_test.rs"]
mod golden;
#[cfg(test)]
#[path = "batch_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "batch_test.rs"]
mod tests;
