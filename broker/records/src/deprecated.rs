//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::batch::{BatchError, BatchHeader, Recompression, Timeline};
use model::{LeaderEpoch, Offset};

/// Re-exported by `message`.
pub(crate) mod message {
    #[deprecated = "renamed to `FieldContext`"]
    pub use crate::message::FieldContext as Place;
}

/// Re-exported by `batch`.
pub(crate) mod batch {
    #[deprecated = "renamed to `ExpectedRange`"]
    pub use crate::batch::ExpectedRange as Place;
    #[deprecated = "renamed to `ProduceValidationError`"]
    pub use crate::batch::ProduceValidationError as ProduceRefusal;
    #[deprecated = "renamed to `RecordInfo`"]
    pub use crate::batch::RecordInfo as Glimpse;
    #[deprecated = "renamed to `ReplicatedBatchError`"]
    pub use crate::batch::ReplicatedBatchError as Unfit;
    #[deprecated = "renamed to `check_replicated`"]
    pub use crate::batch::check_replicated as check_copied;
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
