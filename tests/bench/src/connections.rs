//! Measures a broker's memory use with many connections, first idle and then with delayed fetches.

use crate::arguments::Arguments;
use crate::topic;
use crate::usage::memory;
use crate::wire::BrokerConnection;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::time::Duration;

/// Time for the broker's memory use to settle.
const SETTLE: Duration = Duration::from_secs(2);

/// `--brokers A --topic T --broker-pid P [--count 10000]`; the topic is empty.
pub(crate) fn run(arguments: &Arguments) -> Result<Value, String> {
    let (brokers, name) = (arguments.text("brokers")?, arguments.text("topic")?);
    let addr: SocketAddr = brokers.parse().map_err(|_| format!("invalid address {brokers:?}"))?;
    let pid: u32 = arguments.maybe("broker-pid")?.ok_or("--broker-pid is missing")?;
    let count: usize = arguments.or("count", 10_000)?;
    raise_descriptor_limit();
    topic::create(brokers, name, 1)?;
    let mut clients = Vec::with_capacity(count);
    for _ in 0..count {
        let mut client = BrokerConnection::open(addr)?;
        client.api_versions()?;
        clients.push(client);
    }
    std::thread::sleep(SETTLE);
    let (idle, _) = memory(pid)?;
    for client in &mut clients {
        client.wait_for_records(name)?;
    }
    std::thread::sleep(SETTLE);
    let (waiting, _) = memory(pid)?;
    Ok(json!({ "rss": idle, "rss_waiting": waiting }))
}

/// Raises the open file limit to the hard limit. The default may be only about a thousand.
fn raise_descriptor_limit() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    // On failure the old limit stays in effect.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
}
