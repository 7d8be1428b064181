//! The load generator of `cargo xtask bench`. Each run makes one measurement and prints it as one line of
//! JSON.
//!
//! The load comes from stock librdkafka, so Tidemark and other Kafka-compatible brokers are measured with the
//! same client. xtask starts the brokers, interleaves the runs and computes the statistics.
//!
//! ```text
//! produce       producer throughput
//! consume       consumer throughput from a topic that `produce` filled
//! latency       time from scheduled send to receipt, at a fixed rate
//! null-latency  `latency` against a broker that only appends, fsyncs and responds
//! connections   broker memory with thousands of idle and waiting connections
//! start         time from exec to the first acknowledged message, and idle memory
//! ceiling       `produce` against librdkafka's in-process mock broker
//! ready         waits until a cluster is up and has its partitions
//! failover      time from kill -9 of the active controller to a created topic
//! moved         time from kill -9 of a node until its partitions have new leaders
//! idle          cost of an idle cluster
//! replicated    `produce` to a topic with three replicas
//! lost          longest gap in acknowledgements when the leader is killed or suspended
//! rejoined      time until a restarted node is back in every ISR
//! led           time until a restarted node leads all its partitions
//! null          one thread that only receives, appends and fsyncs
//! ```

// A benchmark needs real clocks, files and threads.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod arguments;
mod cluster;
mod connections;
mod consume;
mod deliveries;
mod events;
mod latency;
mod leader_loss;
mod nodes;
mod null;
mod null_kafka;
mod produce;
mod start;
mod topic;
mod usage;
mod wire;

use arguments::Arguments;
use std::process::ExitCode;

fn main() -> ExitCode {
    let mut words = std::env::args().skip(1);
    let command = words.next().unwrap_or_default();
    let measured = Arguments::parse(words).and_then(|arguments| match command.as_str() {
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
        _ => Err("usage: tidemark-bench produce|consume|latency|null-latency|start|ceiling|null|ready|\
                      failover|moved|idle|replicated|lost|rejoined|led [--OPTION VALUE]…"
            .to_string()),
    });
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
