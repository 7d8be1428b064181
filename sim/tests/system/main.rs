//! Whole brokers in the simulated world, led through single situations: what one does, or three of them.
//!
//! They are a program of their own, because the simulator's library has the broker compiled already, and this links it. Among the unit
//! tests, of which no other one needs a broker, they would have it compiled once more: that takes minutes.

// The simulator's own machinery lives outside the simulated world: threads, files, the wall clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod batches;
mod compaction;
mod coordinators;
mod creation;
mod damage;
mod deletions;
mod described;
mod early;
mod epochs;
mod failovers;
mod following;
mod group_versions;
mod isolation;
mod kafka_files;
mod kafka_peers;
mod leaderless;
mod limits;
mod metrics;
mod one_broker;
mod quotas;
mod reading;
mod recoveries;
mod retention;
mod throttle;
mod unregistered;
mod whole_runs;

use model::config::BrokerSettings;
use server::{Broker, Stopped};
use tidemark_sim::harness::CONTROLLER_PORT;
use tidemark_sim::runtime::SimRuntime;
use tidemark_sim::{disk, harness, net, random, runtime, scenario, system, trace};
