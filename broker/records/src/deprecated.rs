//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::batch::{BatchError, BatchHeader, Recompression, Timeline};
use model::{LeaderEpoch, Offset};

/// Re-exported by `message`.
pub(crate) mod message {
    #[deprecated = "renamed to `FieldContext`"]
    #[doc(hidden)]
    pub type Place = crate::message::FieldContext;
}

/// Re-exported by `batch`.
pub(crate) mod batch {
    #[deprecated = "renamed to `ExpectedRange`"]
    #[doc(hidden)]
    pub type Place = crate::batch::ExpectedRange;
    #[deprecated = "renamed to `ProduceValidationError`"]
    pub use crate::batch::ProduceValidationError as ProduceRefusal;
    #[deprecated = "renamed to `RecordInfo`"]
    #[doc(hidden)]
    pub type Glimpse = crate::batch::RecordInfo;
    #[deprecated = "renamed to `ReplicatedBatchError`"]
    pub use crate::batch::ReplicatedBatchError as Unfit;
    #[deprecated = "renamed to `check_replicated`"]
    #[doc(hidden)]
    pub fn check_copied(
        bytes: &bytes::Bytes,
        expected_range: crate::batch::ExpectedRange,
    ) -> Result<Vec<(crate::batch::BatchHeader, bytes::Bytes)>, crate::batch::ReplicatedBatchError> {
        crate::batch::check_replicated(bytes, expected_range)
    }
}

#[doc(hidden)]
impl<'a> Timeline<'a> {
    #[deprecated = "renamed to `skip_record_bytes`"]
    pub fn pass_over(&mut self, bytes_max: usize) -> Result<bool, BatchError> {
        self.skip_record_bytes(bytes_max)
    }
}

#[doc(hidden)]
impl<'a> Recompression<'a> {
    #[deprecated = "renamed to `step`"]
    pub fn take_over(&mut self, bytes: usize) -> Result<bool, BatchError> {
        self.step(bytes)
    }
}

#[doc(hidden)]
impl BatchHeader {
    #[deprecated = "renamed to `assign_offset`"]
    pub fn place(&mut self, base_offset: Offset, leader_epoch: LeaderEpoch) {
        self.assign_offset(base_offset, leader_epoch)
    }
}
