//! The write-ahead journal of a log directory, which makes small appends to many logs durable with one fsync.
//!
//! ```text
//! append ─▶ segment, in the page cache ───────────────── later: fsync ─▶ recovery point advances
//!    └────▶ JournalTicket ─▶ JournalWriter: write, fsync ─▶ durable end advances
//! ```
//!
//! Readers never use the journal. After a crash, a log recovers its segments as usual and then appends the
//! batches that only the journal has.
//!
//! An entry belongs to a log only while the log's directory has the entry's *token*, an empty file with a
//! random name. A log fsyncs its segments and removes its tokens before it is truncated or reset, and a
//! deleted log takes them along. Old entries therefore never apply to other records with the same offsets.
//!
//! | file | job |
//! |---|---|
//! | `format` | file names and frames |
//! | `checksum` | the checksum of an entry's batches |
//! | `tickets` | a log's side: its tokens, and the appends that it has not handed to the journal yet |
//! | `needed_files` | the files that a log needs, which it shares with the writer |
//! | `writer` | writes frames, and reuses the files that no log needs |
//! | `in_flight` | the frames that are being written, and the copies of entries that they carry |
//! | `upkeep` | writes the manifest and prepares the next file, beside the frames |
//! | `frames` | finds the frames of an earlier process, and restores corrupt entries from their copy |
//! | `inspect` | describes those frames for an operator |
//! | `replay` | reads the files of an earlier process, and appends their batches to a log |
//! | `manifest` | the list of the files that the logs need, with their fsynced lengths |
//! | `integrity` | distinguishes corruption from a torn write |
//! | `removal` | removes or quarantines the files of an earlier process |
//! | `kafka_guard` | keeps Apache Kafka from starting while a journal exists |

mod checksum;
mod format;
mod frames;
mod in_flight;
mod inspect;
mod integrity;
pub(crate) mod kafka_guard;
mod manifest;
mod needed_files;
mod removal;
mod replay;
mod tickets;
mod upkeep;
mod writer;

pub(crate) use format::parse_token;
pub use in_flight::FrameWrite;
pub use inspect::{
    JournalEntryReport, JournalFileReport, JournalFrameReport, JournalReport, inspect_journal,
};
pub(crate) use removal::request_quarantine;
pub use replay::{JournalReplay, OnLoss, Replayed, RestoreError};
pub use tickets::{JournalDone, JournalTicket};
pub(crate) use tickets::{JournalState, create_token};
pub use upkeep::{JournalUpkeep, UpkeepDone};
pub use writer::JournalWriter;

#[cfg(test)]
#[path = "corruption_test.rs"]
mod corruption_tests;
#[cfg(test)]
#[path = "in_flight_test.rs"]
mod in_flight_tests;
#[cfg(test)]
#[path = "journal_test.rs"]
pub(crate) mod tests;
