//! The `[stalls]` table of a distribution: clients that stall, and healthy probes beside them.

use super::distribution::{PERCENT, Range};
use super::workload::{ClientKind, ClientSpec, Stall};
use serde::Deserialize;
use sim_runtime::random::Stream;

/// Probes' numbers begin here, above those of all other producers.
const PROBES_FROM: u32 = 3_000;

const STALLS: [Stall; 4] =
    [Stall::PartialRequest, Stall::TricklingRequest, Stall::UnreadResponses, Stall::TricklingResponses];

/// The `[stalls]` table.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Stalls {
    /// Clients that stall, each in one way.
    stallers: Range,
    /// Connections of each.
    connections: Range,
    /// Length of a partial request, and of a probe's record.
    request_bytes: Range,
    /// Healthy clients that measure their latency. None where the distribution has faults.
    probes: Range,
    /// How long a probe's request may take.
    limit_ms: u64,
}

impl Stalls {
    pub(super) fn sample(&self, stream: &dyn Fn(&str) -> Stream) -> Vec<ClientSpec> {
        let mut counts = stream("stalls");
        let (stallers, probes) = (self.stallers.sample(&mut counts), self.probes.sample(&mut counts));
        let client = |name, gap_us, kind| ClientSpec { name, gap_us, burst: 1, operations_max: None, kind };
        let stallers = (1..=stallers).map(|n| {
            let own = &mut stream(&format!("client/x{n}"));
            let kind = ClientKind::Staller {
                stall: STALLS[own.index(STALLS.len())],
                connections: self.connections.sample(own) as u32,
                request_bytes: self.request_bytes.sample(own) as u32,
                reconnects: own.chance(50 * PERCENT),
            };
            client(format!("x{n}"), Range(1_000, 3_000_000).sample_log(own), kind)
        });
        let probes = (1..=probes).map(|n| {
            let value_bytes = self.request_bytes.sample(&mut stream(&format!("client/q{n}"))) as u32;
            let kind =
                ClientKind::Probe { number: PROBES_FROM + n as u32, value_bytes, limit_ms: self.limit_ms };
            client(format!("q{n}"), 500_000, kind)
        });
        stallers.chain(probes).collect()
    }
}
