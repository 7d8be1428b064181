//! The transaction coordinator as a state machine without I/O (KIP-98, KIP-360, KIP-890).
//!
//! [`Transactions`] is one partition of `__transaction_state`. Each change to a transactional id is one
//! record with the id's whole state, and takes effect when it is generated. The caller appends the records of
//! each [`Effects`] in order, reports their commit through [`Transactions::committed`], and loads the state
//! again if an append fails.
//!
//! ```text
//!  InitProducerId      AddPartitionsToTxn       EndTxn, timeout,              all markers
//!        │                    │                 InitProducerId                are written
//!        └──▶ Empty ──────────┴──▶ Ongoing ──────────┴──▶ PrepareCommit ──────────┴──▶ CompleteCommit
//!                                     ▲                   PrepareAbort                 CompleteAbort
//!                                     └────────────────AddPartitionsToTxn───────────────────┘
//! ```
//!
//! A committed Prepare record is the decision. Only then does the caller get the [`Markers`], and every later
//! coordinator gets them again until the Complete record is in the log.

mod messages;
mod state;
mod transitions;

pub use messages::*;
pub use state::{HOLD_TIME, PARTITIONS_MAX, Transactions};

#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
