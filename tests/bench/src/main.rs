//! The load generator of `cargo xtask bench`. Each run makes one measurement and prints it as one line of
//! JSON.
//!
//! The load comes from stock librdkafka, so Tidemark and other Kafka-compatible brokers are measured with the
//! same client. Only `raw.rs` encodes its own requests.
//! xtask starts the brokers, interleaves the runs and computes the statistics.
//! `arguments.rs` lists the measurements and their options.

// A benchmark needs real clocks, files and threads.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod arguments;
mod cluster;
mod connections;
mod consume;
mod deliveries;
mod device;
mod discard;
mod events;
mod latency;
mod leader_loss;
mod nodes;
mod null;
mod null_kafka;
mod prepare;
mod produce;
mod random;
mod raw;
mod response;
mod serial;
mod start;
mod topic;
mod traffic;
mod usage;
mod wire;

use arguments::Arguments;
use std::process::ExitCode;

fn main() -> ExitCode {
    let arguments = match Arguments::parse() {
        Ok(arguments) => arguments,
        Err(help) if !help.use_stderr() => help.exit(),
        // Invalid arguments exit with 1 like every other failure, not with clap's 2.
        Err(error) => {
            eprint!("{error}");
            return ExitCode::FAILURE;
        }
    };
    let command = arguments.measurement();
    let measured = match command {
        "produce" => produce::run(&arguments),
        "consume" => consume::run(&arguments),
        "latency" => latency::run(&arguments),
        "null-latency" => latency::null(&arguments),
        "connections" => connections::run(&arguments),
        "start" => start::run(&arguments),
        "ceiling" => produce::ceiling(&arguments),
        "null" => null::run(&arguments),
        "ready" => cluster::ready(&arguments),
        "failover" => cluster::failover(&arguments),
        "moved" => cluster::moved(&arguments),
        "idle" => cluster::idle(&arguments),
        "replicated" => produce::replicated(&arguments),
        "lost" => leader_loss::run(&arguments),
        "rejoined" => cluster::rejoined(&arguments),
        "led" => cluster::led(&arguments),
        "traffic" => traffic::run(&arguments),
        "raw" => raw::run(&arguments),
        "serial" => serial::run(&arguments),
        "create" => prepare::create(&arguments),
        "delete" => prepare::delete(&arguments),
        "configure" => prepare::configure(&arguments),
        "bandwidth" => device::bandwidth(&arguments),
        "durable-write" => device::durable_write(&arguments),
        "discard" => discard::run(&arguments),
        "evict" => prepare::evict(&arguments),
        _ => Err("unknown measurement".to_string()),
    };
    match measured {
        Ok(result) => {
            println!("{result}");
            ExitCode::SUCCESS
        }
        Err(why) => {
            eprintln!("tidemark-bench {command}: {why}");
            ExitCode::FAILURE
        }
    }
}
