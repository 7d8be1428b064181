//! Invariants on the records that clients read from a partition.

pub(crate) mod in_range;
pub(crate) mod log_starts;
pub(crate) mod one_record;
pub(crate) mod order;
pub(crate) mod polls;
pub(crate) mod sequences;
pub(crate) mod tombstones;
pub(crate) mod truncation_detection;
pub(crate) mod watermark;
