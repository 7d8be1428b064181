//! Invariant I27: a broker's log directory fails only if its disk does. On a full disk, operations are
//! rejected or wait, and the process keeps running.
//!
//! The check applies only to scenarios without disk failures or ignored fsyncs. In the others, it is unknown
//! which errors a broker has seen.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use runtime::{Event, OfflineReason};

const NO_FAILURE: Rule =
    Rule::new("no_failure", "A log directory fails only if its disk failed. A full disk is not a failure.");

/// The state of the `log_dir_failures` checker.
pub struct LogDirFailures {
    /// Whether the scenario is free of disk failures.
    sound: bool,
}

impl LogDirFailures {
    /// `sound`: see [`Scenario::has_sound_disks`](sim_scenario::scenario::Scenario::has_sound_disks).
    pub fn new(sound: bool) -> LogDirFailures {
        LogDirFailures { sound }
    }
}

impl Checker for LogDirFailures {
    identify!("log_dir_failures", "I27", [NO_FAILURE]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        report.evaluated_if(
            self.sound && matches!(seen, Seen::Event { event: Event::Started { .. }, .. }),
            NO_FAILURE,
        );
        let Seen::Event { broker, event: Event::Fenced(why) | Event::DirectoryFailed { why, .. } } = seen
        else {
            return;
        };
        if self.sound && !matches!(why, OfflineReason::MetadataFailed | OfflineReason::Displaced) {
            report.violation(format!(
                "a log directory of broker {broker} failed ({why:?}), but its disk is healthy"
            ));
        }
    }
}

#[cfg(test)]
#[path = "log_dir_failures_test.rs"]
mod tests;
