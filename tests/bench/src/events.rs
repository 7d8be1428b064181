//! Generates messages for the compression benchmarks: JSON access log events of about 350 bytes, with a
//! realistic mix of repeated names and random IDs.

use serde_json::json;

/// The number of distinct events. They are far larger than a batch in total, so no batch contains one twice.
const EVENTS: u64 = 50_000;

const SERVICES: [&str; 5] = ["checkout", "catalog", "search", "accounts", "gateway"];
const RESOURCES: [&str; 6] = ["orders", "items", "users", "carts", "payments", "reviews"];
const METHODS: [&str; 5] = ["GET", "GET", "GET", "POST", "PUT"];
const STATUSES: [u16; 8] = [200, 200, 200, 200, 200, 201, 404, 500];
const AGENTS: [&str; 3] = [
    "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
    "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 Mobile/15E148",
    "okhttp/4.12.0",
];

/// Generates the same events in every run.
pub(crate) fn generate() -> Vec<Vec<u8>> {
    let mut state = 1u64;
    let mut below = |bound: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 32) as usize % bound
    };
    let event = |index: u64| {
        let event = json!({
            "timestamp": 1_790_000_000_000 + index * 3,
            "level": "INFO",
            "service": SERVICES[below(SERVICES.len())],
            "host": format!("web-{:02}.prod.example", below(40)),
            "trace_id": format!("{:08x}{:08x}", below(usize::MAX), below(usize::MAX)),
            "client_ip": format!("10.{}.{}.{}", below(4), below(256), below(256)),
            "user_id": below(100_000),
            "method": METHODS[below(METHODS.len())],
            "path": format!("/api/v2/{}/{}", RESOURCES[below(RESOURCES.len())], below(1_000_000)),
            "status": STATUSES[below(STATUSES.len())],
            "response_bytes": below(50_000),
            "duration_ms": below(800),
            "user_agent": AGENTS[below(AGENTS.len())],
        });
        event.to_string().into_bytes()
    };
    (0..EVENTS).map(event).collect()
}
