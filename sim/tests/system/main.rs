//! System tests: one or three complete brokers in the simulated world, each driven through a specific
//! situation.
//!
//! They link the broker code that is already compiled into the simulator's library, through `start_broker`.
//! Unit tests, or a call of the generic `Broker::start`, would compile it a second time, which takes minutes.

// The simulator itself runs outside the simulation, so it uses real threads, files and time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod admin_requests;
mod authorization;
mod balancer;
mod batches;
mod cluster;
mod compaction;
mod coordinators;
mod copies;
mod corruption;
mod creation;
mod deletions;
mod epochs;
mod failovers;
mod fetchers;
mod following;
mod group_versions;
mod growth;
mod handovers;
mod histories;
mod isolation;
mod journal_corruption;
mod kafka_files;
mod kafka_peers;
mod leaderless;
mod limits;
mod log_dirs;
mod logins;
mod metrics;
mod one_broker;
mod overlapping_writes;
mod probes;
mod quorum_admin;
mod quotas;
mod reading;
mod reassignment_copies;
mod reassignments;
mod recoveries;
mod recovery_cost;
mod restricted_disk;
mod retention;
mod rollbacks;
mod rolls;
mod scrub;
mod segment_repair;
mod sequence_gaps;
mod set_aside;
mod share_added_partitions;
mod simulation;
mod snapshot_downloads;
mod throttle;
mod tiered_storage;
mod tiered_topics;
mod unregistered;
mod voter_addresses;
mod whole_runs;
mod write_buffer;

use model::config::BrokerSettings;
use retention::{CREATE, METADATA};
use server::Stopped;
use sim_harness::harness::{self, CONTROLLER_PORT};
use sim_runtime::runtime::SimRuntime;
use sim_runtime::{disk, net, random, runtime, trace};
use sim_scenario::scenario;
use tidemark_sim::system::{self, start_broker};
