//! Integration tests that run the real binary with third-party clients, over real sockets and on a real file
//! system.
//!
//! They cover what the simulator cannot: kcat, confluent-kafka and kafka-python work with the broker
//! unmodified, Apache Kafka's tools read its files, and acknowledged records survive SIGKILL. The tests are
//! in `tests/tests/clients`. The Python scripts that they run are in `tests/clients`.
//!
//! * `TIDEMARK_BIN` is the binary under test. By default the debug build is built and used.
//! * `TIDEMARK_SIM` is the simulator binary, whose checkers validate client histories. By default it is
//!   built.
//! * `TIDEMARK_PEER` (`127.0.0.1:19092`) is a running Apache Kafka to test instead, to confirm that a test
//!   expects only Kafka's behaviour. Tests that control the broker process are then skipped.
//! * `TIDEMARK_FULL=1` uses a gigabyte of data and many kills, instead of megabytes and three kills.
//! * `CI=true` fails a test that would otherwise be skipped because a tool is missing.
//! * `TIDEMARK_SKIP_LOG` is a file to which skipped tests append their names. `cargo xtask ci` sets it.

// These tests use real processes, files, sockets and the wall clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod as_root;
mod broker;
mod bucket_server;
mod class_archive;
mod cluster;
mod mixed_cluster;
mod namespace;
mod peer;
mod peers;
mod registry;
mod secured;
mod skip;
mod storage;
mod tools;

pub use as_root::{file_system_script, has_fuse, has_xfs};
pub use broker::{Broker, binary, directory, local};
pub use bucket_server::{BucketServer, Emulator, Options};
pub use cluster::{ELECTION, QUORUM, REASSIGN, TOPICS, ThreeNodeCluster, wait_until};
pub use mixed_cluster::{MixedCluster, Software};
pub use namespace::rerun_in_own_network;
pub use peer::Peer;
pub use peers::Peers;
pub use registry::run_with_registry_failover;
pub use secured::{SecuredCluster, assert_no_secret, stores};
pub use storage::{batches, dump, files};
pub use tools::{
    History, Output, fetch_jars, full, has_programs, java_transactions, kafka_tools, kcat, python, root, run,
    run_interactive, script, script_command,
};

/// Returns a loopback port that is free now, and that no other test gets while this process runs.
pub fn free_port() -> u16 {
    launcher::free_port()
}
