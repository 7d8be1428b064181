//! A partition's log on a `Disk`: segments, indexes, recovery, checkpoints and snapshots.
//!
//! The files that Kafka also has use its formats, byte for byte. Every write relies only on the crash
//! contract in `runtime`'s `disk.rs`. Start with [`Log`], which is one partition, and [`Directory`], the data
//! directory that contains all logs.

mod aborted;
mod active_file;
mod age;
mod append;
mod batch_scanner;
mod checkpoint;
pub mod cleaner;
mod config;
mod copy;
mod corruption;
mod detach;
mod dir;
mod epochs;
mod evidence;
mod export;
mod index;
mod index_match;
mod indexed_time;
mod inspect;
mod journal;
mod log;
mod log_start;
pub mod lost_offsets;
mod names;
pub mod offline;
mod offset_index;
mod old_format;
mod open;
pub mod partition_metadata;
pub mod producers;
mod range_repair;
mod read;
mod recovery;
mod recovery_rewrite;
mod repair;
mod reset;
mod retention;
mod scan;
mod scrub;
mod search;
mod segment;
mod segment_list;
mod segment_reader;
pub mod set_aside;
pub mod snapshot;
mod stable;
mod staged_files;
mod swap;
mod sync;
mod temp_segment;
mod tiered;
mod time_index;
mod transaction_index;
mod truncate;
mod view;
mod write_buffer;

pub use aborted::{AbortedTransaction, AbortedTransactions};
pub use active_file::ActiveFile;
pub use append::{AppendBatch, AppendError, Preparation, SPAN_MAX};
pub use batch_scanner::InvalidBatch;
pub use checkpoint::{CheckpointError, OffsetCheckpoint, read_text, read_whole, replace};
pub use config::{LogConfig, Recovery};
pub use copy::{LogCopy, LogCopyError, has_journal_token};
pub use dir::clean_shutdown::CleanShutdown;
pub use dir::clock_file::ClockJump;
pub use dir::meta_properties::MetaProperties;
pub use dir::{Directory, DirectoryError, Predecessor, lock_existing};
pub use dir::{
    incomplete::{IncompleteReplicas, record_incomplete},
    registrations::{LastOnline, Registrations},
};
pub use evidence::{Action, Defect, is_log_start_exact};
pub use export::{ExportedSegment, SealedSegments};
pub use inspect::inspect;
pub use journal::{
    FrameWrite, JournalDone, JournalEntryReport, JournalFileReport, JournalFrameReport, JournalReplay,
    JournalReport, JournalTicket, JournalUpkeep, JournalWriter, OnLoss, Replayed, RestoreError, UpkeepDone,
    inspect_journal,
};
pub use log::Log;
pub use log_start::{Removal, Removed};
pub use names::{PartitionName, RenameReason, is_deleted_dir, stray_dir_partition};
pub use open::{OpenError, Opening, Recovered};
pub use range_repair::{Copied, RangeRepair, Replicas, Verdict};
pub use read::{ReadBatches, ReadError, Slice};
pub use repair::{Damage, ValidPrefix};
pub use retention::{Retention, RetentionCheck, RetentionResult};
pub use scrub::{Evidence, ScrubError, ScrubPosition, ScrubStep};
pub use search::{TimedOffset, TimestampSearch};
pub use segment_list::{
    DamagedSegment,
    compare::{Corrections, Expectations},
};
pub use swap::{Replacement, Swap, Swapped};
pub use sync::{SyncDone, SyncTicket, group_commit, group_commit_descriptors};
pub use temp_segment::empty_batch;
pub use tiered::RemoteEnd;
pub use truncate::TruncateError;
pub use write_buffer::WriteTicket;

#[cfg(test)]
#[path = "golden_test.rs"]
mod golden;
#[cfg(test)]
#[path = "log_test.rs"]
mod log_tests;
#[cfg(test)]
#[path = "recovery_test.rs"]
mod recovery_tests;

#[cfg(test)]
#[path = "kafka_compat_test.rs"]
mod kafka_compat_tests;
#[cfg(test)]
#[path = "transactions_fixture_test.rs"]
mod transactions_fixture;
