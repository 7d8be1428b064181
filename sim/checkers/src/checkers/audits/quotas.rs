//! Invariant I44: a byte rate quota limits a client that ignores its throttle times, delays the client no
//! longer than the excess requires, and ends when it is removed.
//!
//! Checked only while the run is [undisturbed](crate::checkers::support::conditions), because only then a
//! broker has applied a quota change by the time of its response.

use super::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::conditions::SLACK_MS;
use crate::checkers::{Checker, Report, Rule, Seen};

const BYTE_RATE: Rule = Rule::new(
    "byte_rate",
    "A byte rate quota limits a client, delays it no longer than its excess requires, and ends when it is \
     removed.",
);

/// The most bytes that a request or a response has besides its records.
const OVERHEAD_BYTES: u64 = 200;

/// Requests that one connection sent back to back under a quota.
#[derive(Clone, Debug)]
pub struct QuotaUse {
    /// The quota's name and value.
    pub key: &'static str,
    pub bytes_per_s: u64,
    pub requests: Vec<Charged>,
    /// The throttle time of a request after the quota was removed.
    pub throttle_after_ms: u64,
}

/// One request under a quota.
#[derive(Clone, Copy, Debug)]
pub struct Charged {
    /// The bytes of its records.
    pub bytes: u64,
    pub took_ms: u64,
    pub throttle_ms: u64,
}

/// The state of the `quotas` checker.
pub struct Quotas;

impl Checker for Quotas {
    identify!("quotas", "I44", [BYTE_RATE]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Seen::Audited(Audited { client, began, what: Observation::QuotaUse(used) }) = seen else {
            return;
        };
        let conditions = &context.conditions;
        let window_s =
            conditions.config("quota.window.num", 11) * conditions.config("quota.window.size.seconds", 1);
        if !conditions.undisturbed_since(*began) || conditions.overloaded_since(*began) {
            return;
        }
        report.evaluated(BYTE_RATE);
        if let Some(why) = check(used, window_s, conditions.is_timed_since(*began)) {
            report.violation(format!("{client}, with a {} of {}, {why}", used.key, used.bytes_per_s));
        }
    }
}

/// Describes the first violation of the quota, which accumulates for at most `window_s`.
fn check(used: &QuotaUse, window_s: u64, is_timed: bool) -> Option<String> {
    let largest = used.requests.iter().map(|request| request.bytes).max().unwrap_or(0) + OVERHEAD_BYTES;
    // The client was not throttled before a request, so its excess is at most that request.
    let throttle_max_ms = 1_000 * (2 * largest).div_ceil(used.bytes_per_s);
    let (mut bytes, mut elapsed_ms, mut owed_ms) = (0, 0, 0);
    for Charged { bytes: own, took_ms, throttle_ms } in &used.requests {
        (bytes, elapsed_ms) = (bytes + own, elapsed_ms + took_ms + 1);
        if bytes > used.bytes_per_s * (1_000 * window_s + elapsed_ms) / 1_000 + largest {
            return Some(format!("transferred {bytes} bytes in {elapsed_ms} ms"));
        }
        if *throttle_ms > throttle_max_ms {
            return Some(format!("was throttled for {throttle_ms} ms for at most {largest} bytes"));
        }
        if is_timed && *took_ms > owed_ms + SLACK_MS {
            return Some(format!("waited {took_ms} ms after a throttle time of {owed_ms} ms"));
        }
        // A throttled consumer may get an empty response at once.
        if *own > 0 && took_ms + SLACK_MS / 10 < owed_ms {
            return Some(format!("was served {took_ms} ms after a throttle time of {owed_ms} ms"));
        }
        owed_ms = *throttle_ms;
    }
    let after_ms = used.throttle_after_ms;
    (is_timed && after_ms > 0).then(|| format!("was throttled for {after_ms} ms after the quota was removed"))
}

#[cfg(test)]
#[path = "quotas_test.rs"]
mod tests;
