//! The decisions and the formats of tiered storage (KIP-405). It performs no I/O.
//! `docs/internals/tiered-storage.md` explains the rules.
//!
//! ```text
//! __remote_log_metadata ─replay─▶ RemoteSegments ─┬─▶ Tiers: what to read, copy and delete
//!                  a replica's log ─▶ LocalLog ───┘
//! a segment's bytes ─▶ SegmentVerifier ─▶ indexes and checksums ─▶ Manifest
//! ```

#![allow(missing_docs, reason = "only crates of this workspace use it")]

#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
mod indexes;
mod layout;
mod manifest;
mod owner;
mod replay;
mod retention;
mod segment;
mod tiers;
mod unlisted;
mod verify;

pub use indexes::{Abort, IndexKind, decode_aborts, decode_epochs, index_entry_below, time_entry_below};
pub use layout::{Layout, Object, segment_id_of};
pub use manifest::{Description, IndexRange, Manifest, ManifestError};
pub use owner::{CLAIM_TIME, Candidate, Lineage, OWNER_DIRECTORY, OwnerEntries, OwnerEntry, Place, Standing};
pub use replay::{InvalidRecord, RemoteLogs, RemoteSegments};
pub use retention::{CopyLag, LocalSegment, Retention, deletion_batch};
pub use segment::{Author, RemoteSegment, SegmentState, TopicPartition, partitioning_key};
pub use tiers::{Gap, LocalLog, Piece, Tiers};
pub use unlisted::{Fit, segment_start_of};
pub use verify::{SegmentFacts, SegmentVerifier, VerifiedSegment, VerifyError};
