//! The counters and memory pools of the HTTP service, which `/metrics` reports.

use axum::http::StatusCode;
use sync::{Counter, Pool, Usage};

/// What the HTTP service of a node has counted.
pub struct Stats {
    /// Responses, by the first digit of their status, from 1.
    responses: [Counter; 5],
    pub(crate) opened: Counter,
    pub(crate) closed: Counter,
    pub(crate) stalled: Counter,
    /// Memory for request bodies.
    pub(crate) request_memory: Pool,
    /// Memory for responses that clients have not read yet.
    pub(crate) response_memory: Pool,
}

impl Stats {
    pub(crate) fn new(memory_bytes: usize) -> Stats {
        Stats {
            responses: Default::default(),
            opened: Counter::default(),
            closed: Counter::default(),
            stalled: Counter::default(),
            request_memory: Pool::new("http_requests", memory_bytes),
            response_memory: Pool::new("http_responses", memory_bytes),
        }
    }

    pub(crate) fn count_response(&self, status: StatusCode) {
        self.responses[usize::from(status.as_u16() / 100).clamp(1, 5) - 1].add(1);
    }

    /// The number of responses in each class of statuses that the service sends, such as `4xx`.
    pub fn responses(&self) -> [(&'static str, u64); 3] {
        [("2xx", 1), ("4xx", 3), ("5xx", 4)].map(|(class, at)| (class, self.responses[at].get()))
    }

    /// The number of open connections.
    pub fn connections(&self) -> u64 {
        let closed = self.closed.get();
        self.opened.get().saturating_sub(closed)
    }

    /// The number of connections that were closed because the client sent or read too slowly.
    pub fn stalled_connections(&self) -> u64 {
        self.stalled.get()
    }

    /// The state of the memory pools.
    pub fn pools(&self) -> [Usage; 2] {
        [self.request_memory.usage(), self.response_memory.usage()]
    }
}
