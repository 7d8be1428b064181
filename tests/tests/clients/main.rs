//! Tests of the real binary, with one module for each client, tool or feature.
//!
//! Each test has its own brokers, ports and directories, so the tests can run in parallel. These arguments
//! select the tests with special needs:
//!
//! * `::serial_`: the tests that start a JVM or have a short time limit. See [`serial`].
//! * `kill::`: the tests that need the simulator binary.
//! * `--ignored`: the tests of `cargo xtask conformance` and of `cargo xtask ci buckets`.

// These tests use real processes, files, sockets and the wall clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod admin_commands;
mod administration;
mod balancing;
mod cluster;
mod commands;
mod conformance;
mod exactly_once;
mod file_systems;
mod format;
mod full_disk;
mod groups;
mod growth;
mod guides;
mod http;
mod idempotence;
mod kcat;
mod kernel;
mod kill;
mod local;
mod log_commands;
mod log_directories;
mod metrics_page;
mod migration;
mod mixed;
mod process;
mod python;
mod quotas;
mod registry_nodes;
mod rest;
mod roles;
mod secure_local;
mod security;
mod segments;
mod serial;
mod share_backlog;
mod share_groups;
mod side_by_side;
mod streams_groups;
mod supervision;
mod takeover;
mod text;
mod tiered_commands;
mod tiered_storage;
mod transaction_commands;
mod transactions;
mod upgrade;
mod voters;
