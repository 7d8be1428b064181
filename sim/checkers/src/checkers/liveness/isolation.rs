//! Invariant I30: a healthy client's requests are served within its latency limit, whatever other clients do.
//!
//! Only probes report their latency. Scenarios have probes only where no fault can delay a request.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};

const LATENCY: Rule =
    Rule::new("latency", "A healthy client is served within its latency limit beside stalled connections.");

/// One request of a probe.
#[derive(Clone, Copy, Debug)]
pub struct Probed<'a> {
    /// The probe's name.
    pub client: &'a str,
    /// `produce` or `fetch`.
    pub request: &'a str,
    /// Milliseconds from the first byte of the request to the last byte of the response, or to the failure.
    pub took_ms: u64,
    /// The probe's limit.
    pub limit_ms: u64,
    /// Whether the produce was acknowledged, or the fetch returned records.
    pub served: bool,
}

/// The state of the `isolation` checker.
pub struct Isolation;

impl Checker for Isolation {
    identify!("isolation", "I30", [LATENCY]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        let Seen::Probed(Probed { client, request, took_ms, limit_ms, served }) = seen else { return };
        report.evaluated(LATENCY);
        if !served {
            report.violation(format!("{request} from {client} failed after {took_ms} ms"));
        } else if took_ms > limit_ms {
            report
                .violation(format!("{request} from {client} took {took_ms} ms; the limit is {limit_ms} ms"));
        }
    }
}

#[cfg(test)]
#[path = "isolation_test.rs"]
mod tests;
