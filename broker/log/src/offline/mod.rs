//! Reads, verifies and salvages the logs of a stopped broker, for `tidemark log`.
//!
//! | file | job |
//! |---|---|
//! | `blocks` | reads a file that may have unreadable blocks |
//! | `walk` | yields the intact batches of a file, and the corrupt ranges between them |
//! | `resume` | finds the next batch after corruption |
//! | `files` | classifies files, and decodes those that have no batches |
//! | `data_dir` | the checkpoints, the journal, and how the last process stopped |
//! | `contents` | what a directory holds, for the checks that span a node's directories |
//! | `check` | verifies one log, and records what a salvage has to do |
//! | `index_check` | compares a segment's indexes with its batches |
//! | `list_check` | compares the segments with the segment list |
//! | `producer_check` | verifies the producer snapshots |
//! | `transactions` | verifies the transaction indexes, and finds lost markers |
//! | `metadata` | the rules for the metadata log, and the replicas that it lists |
//! | `salvage` | changes the files |

mod blocks;
mod check;
mod contents;
mod data_dir;
mod files;
mod finding;
mod index_check;
mod list_check;
mod metadata;
mod producer_check;
mod resume;
mod salvage;
mod transactions;
mod walk;

pub use check::LogCheck;
pub use contents::{Contents, future_partition};
pub use data_dir::DataDir;
pub use files::{FileKind, offset_index, producer_snapshot, time_index, transaction_index};
pub use finding::{Finding, Severity};
pub use metadata::{METADATA_TOPIC, Replicas};
pub use salvage::SalvageError;
pub use transactions::{MarkerRepair, Outcome};
pub use walk::{Batch, CorruptRange, Item, Walk};

#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
