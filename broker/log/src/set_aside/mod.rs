//! Directories with records that a replica has given up, although no retention or request has deleted them.
//!
//! ```text
//! orders-0.committed-1798761600000-stray/      the kind, and the time of its creation in milliseconds
//!   00000000000000000100.log                   batches, as in a segment
//!   partition.metadata
//! ```
//!
//! Apache Kafka and earlier releases treat them as any other stray directory.

mod high_watermark;
mod names;
mod removed;
mod suffix;

pub use high_watermark::save_high_watermark;
pub use names::{AsideKind, AsideName};
pub use removed::RemovedLog;
pub use suffix::{CopyError, LogSuffix};

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
