//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::cleaner::{CleanerThresholds, Dirty, Due};
use crate::{
    CheckpointError, Directory, Log, PartitionName, ReadError, RenameReason, Retention, RetentionCheck,
    RetentionResult,
};
use model::{Offset, Timestamp, Uuid};
use runtime::{Disk, DiskError};
use std::path::PathBuf;

#[deprecated = "renamed to `InvalidBatch`"]
pub use crate::InvalidBatch as Flaw;
#[deprecated = "renamed to `RenameReason`"]
pub use crate::RenameReason as Aside;
#[deprecated = "renamed to `RetentionCheck`"]
#[doc(hidden)]
pub type Look<D> = crate::RetentionCheck<D>;
#[deprecated = "renamed to `RetentionResult`"]
#[doc(hidden)]
pub type Looked = crate::RetentionResult;
#[deprecated = "renamed to `group_commit`"]
pub use crate::group_commit as sync_round;
#[deprecated = "renamed to `stray_dir_partition`"]
#[doc(hidden)]
pub fn kept_of(name: &str) -> Option<&str> {
    crate::stray_dir_partition(name)
}

/// Re-exported by `producers`.
pub(crate) mod producers {
    #[deprecated = "renamed to `Admission`"]
    pub use crate::producers::Admission as Verdict;
    #[deprecated = "renamed to `BatchMetadata`"]
    #[doc(hidden)]
    pub type Kept = crate::producers::BatchMetadata;
    #[deprecated = "renamed to `ProducerStateError`"]
    pub use crate::producers::ProducerStateError as Refusal;
}

/// Re-exported by `cleaner`.
pub(crate) mod cleaner {
    #[deprecated = "renamed to `CleanerError`"]
    pub use crate::cleaner::CleanerError as Unclean;
    #[deprecated = "renamed to `CleanerParams`"]
    #[doc(hidden)]
    pub type How = crate::cleaner::CleanerParams;
    #[deprecated = "renamed to `CleanerThresholds`"]
    #[doc(hidden)]
    pub type When = crate::cleaner::CleanerThresholds;
    #[deprecated = "renamed to `DedupeBuffer`"]
    #[doc(hidden)]
    pub type Memory = crate::cleaner::DedupeBuffer;
}

#[doc(hidden)]
impl<D: Disk> Log<D> {
    #[deprecated = "renamed to `end_after_truncation`"]
    pub async fn end_if_cut(&self, to: Offset) -> Offset {
        self.end_after_truncation(to).await
    }

    #[deprecated = "renamed to `plan_retention`"]
    pub fn look(&self, retention: Retention, now: Timestamp, committed: Offset) -> Option<RetentionCheck<D>> {
        self.plan_retention(retention, now, committed)
    }

    #[deprecated = "renamed to `finish_retention`"]
    pub fn looked(&mut self, looked: RetentionResult) -> Offset {
        self.finish_retention(looked)
    }

    #[deprecated = "renamed to `reset_to`"]
    pub async fn start_over(&mut self, at: Offset) -> Result<(), DiskError> {
        self.reset_to(at).await
    }

    #[deprecated = "renamed to `has_deletable_segments`"]
    pub fn has_garbage(&self) -> bool {
        self.has_deletable_segments()
    }

    #[deprecated = "renamed to `advance_start`"]
    pub async fn trim_to(&mut self, to: Offset) -> Result<(), DiskError> {
        self.advance_start(to).await
    }

    #[deprecated = "renamed to `expire_producers`"]
    pub fn forget_producers(&mut self, now: Timestamp, after_ms: i64) -> usize {
        self.expire_producers(now, after_ms)
    }

    #[deprecated = "renamed to `is_failed`"]
    pub fn is_fenced(&self) -> bool {
        self.is_failed()
    }
}

#[doc(hidden)]
impl PartitionName {
    #[deprecated = "renamed to `renamed_dir`"]
    pub fn aside_dir(&self, unique: Uuid, reason: RenameReason) -> PathBuf {
        self.renamed_dir(unique, reason)
    }
}

#[doc(hidden)]
impl<D: Disk> Directory<D> {
    #[deprecated = "renamed to `corrupt_checkpoints`"]
    pub fn damage(&self) -> &[CheckpointError] {
        self.corrupt_checkpoints()
    }

    #[deprecated = "renamed to `remove_boot_file`"]
    pub async fn forget_boot(&self) -> Result<(), DiskError> {
        self.remove_boot_file().await
    }

    #[deprecated = "renamed to `discard_checkpoints`"]
    pub fn forget(&mut self, partition: &PartitionName) {
        self.discard_checkpoints(partition)
    }
}

#[doc(hidden)]
impl<D: Disk> Dirty<D> {
    #[deprecated = "renamed to `check_due`"]
    pub async fn judge(self, thresholds: CleanerThresholds, now: Timestamp) -> Result<Due, ReadError> {
        self.check_due(thresholds, now).await
    }
}
