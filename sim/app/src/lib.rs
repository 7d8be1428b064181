//! A simulated cluster behind real ports, for `tidemark-sim app` and `serve`.
//!
//! ```text
//! application ◀─ TCP ─▶ host: real sockets and clock ─ Input ─▶ cluster: relays, faults, brokers
//!                                     ▲                  │                      │
//!                                     └───── Output ─────┼──────────────────────┘
//!                                                        ▼
//!                                                    input log
//! ```
//!
//! The cluster depends only on its [`Setup`], its inputs and the ticks at which they arrive. So the input log
//! replays it exactly. Programs use this crate through the commands of `tidemark-sim`.

#![allow(missing_docs, reason = "the names of most fields and variants say all")]

mod bridge;
mod cluster;
pub mod fault;
mod findings;
mod host;
pub mod input_log;
pub mod mix;
pub mod plan;
mod setup;

pub use bridge::{COMMAND, Notice, Owner, Phase, ServiceState, Signal, Step};
pub use cluster::{OTHER_OUTPUT, Outcome, TestRun};
pub use findings::{ADVICE, FINDINGS, Finding, Results};
pub use host::{FindOwner, Host, Steps, Tls};
pub use setup::{Ports, Services, Setup, parse_config};
