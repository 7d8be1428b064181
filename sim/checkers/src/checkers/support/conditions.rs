//! The conditions of a run that decide whether a checker may apply a time limit.
//!
//! A fault can delay any response for any time, and a new leader starts its timers again. So a checker
//! applies an upper time limit only to a period without either. It applies a lower limit under all faults
//! except those of clocks.

use sim_scenario::scenario::{ClientKind, Scenario};
use std::collections::BTreeMap;

/// Nanoseconds per millisecond.
pub const MS: u64 = 1_000_000;
/// Time that a broker may take beyond a timeout, for the network, its disk and its scheduler.
pub const SLACK_MS: u64 = 3_000;

/// What the scenario says about the run, and when the run was last disturbed.
#[derive(Clone, Debug, Default)]
pub struct Conditions {
    /// Whether the network loses packets even without a fault.
    pub(crate) lossy: bool,
    /// Whether a clock may jump or drift.
    pub(crate) unsteady_clocks: bool,
    /// Whether clients may exhaust a broker's memory pools.
    pub(crate) crowded: bool,
    /// Whether clients change or test ACLs and credentials, so that the checkers follow their records.
    pub tracks_security: bool,
    /// The nodes that can become voters; none if the quorum is static.
    pub dynamic_controllers: Vec<i32>,
    /// The brokers' static configs.
    pub configs: BTreeMap<String, String>,
    /// Whether a fault has been injected whose effects may still last.
    faulty: bool,
    /// The time of the last leader change, or of the end of the faults' effects.
    disturbed_at: u64,
}

impl Conditions {
    /// The conditions at the start of a scenario.
    pub fn of(scenario: &Scenario) -> Conditions {
        let crowds =
            |kind: &ClientKind| matches!(kind, ClientKind::Staller { .. } | ClientKind::Hostile { .. });
        Conditions {
            lossy: scenario.net.link.loss_ppm > 0,
            unsteady_clocks: !scenario.has_steady_clocks(),
            crowded: scenario.clients.iter().any(|client| crowds(&client.kind)),
            tracks_security: scenario.audits_security(),
            dynamic_controllers: scenario.dynamic_controllers(),
            configs: scenario.knobs.configs.clone(),
            ..Conditions::default()
        }
    }

    /// A numeric broker config, or `default` if the scenario does not set it.
    pub fn config(&self, key: &str, default: u64) -> u64 {
        self.configs.get(key).and_then(|value| value.parse().ok()).unwrap_or(default)
    }

    /// Records that a fault was injected or that a process ended.
    pub fn fault(&mut self) {
        self.faulty = true;
    }

    /// Records that a partition's leader changed at `now`.
    pub(crate) fn leader_changed(&mut self, now: u64) {
        self.disturbed_at = now;
    }

    /// Records that the cluster has recovered from all faults at `now`.
    pub fn recovered(&mut self, now: u64) {
        (self.faulty, self.disturbed_at) = (false, now);
    }

    /// Whether the run has had no fault, packet loss or leader change since `time`.
    pub(crate) fn undisturbed_since(&self, time: u64) -> bool {
        !self.lossy && !self.faulty && self.disturbed_at <= time
    }

    /// Whether something that was due at `due` has had `allowed_ms` without a disturbance before `now`.
    pub(crate) fn is_overdue(&self, due: u64, allowed_ms: u64, now: u64) -> bool {
        now.checked_sub(allowed_ms * MS).is_some_and(|from| due < from && self.undisturbed_since(from))
    }
}
