//! The rule of I52 for UnregisterController (KIP-1312).
//!
//! Operators register and unregister controllers that do not run, so nothing else changes those
//! registrations. The response to UnregisterController shows whether the controller was registered. A request
//! with an unknown outcome may take effect at any later time.

use crate::checkers::{Report, Rule};
use model::{BrokerId, Instant};
use std::collections::BTreeMap;

pub(super) const UNREGISTERED: Rule = Rule::new(
    "unregistered",
    "UnregisterController finds a stopped controller's registration exactly if no request has removed it.",
);

/// A request for a controller that does not run, or its definite outcome.
#[derive(Clone, Copy, Debug)]
pub enum Step {
    Registering,
    Registered,
    Unregistering,
    Unregistered,
    /// UnregisterController has returned CONTROLLER_ID_NOT_REGISTERED.
    NotRegistered,
    /// UnregisterController has returned UNSUPPORTED_VERSION.
    Unsupported,
}

/// The requests of one API for one controller.
#[derive(Default)]
struct Requests {
    /// The number without a definite outcome.
    open: usize,
    /// The times of the request and of the response, for each that has succeeded.
    succeeded: Vec<(Instant, Instant)>,
}

impl Requests {
    fn succeed(&mut self, began: Instant, now: Instant) {
        self.open -= 1;
        self.succeeded.push((began, now));
    }

    /// When the latest request was sent that had succeeded before `time`.
    fn last_sent_before(&self, time: Instant) -> Option<Instant> {
        self.succeeded.iter().filter(|(_, responded)| *responded < time).map(|(sent, _)| *sent).max()
    }

    fn may_take_effect_after(&self, time: Instant) -> bool {
        self.open > 0 || self.succeeded.iter().any(|(_, responded)| *responded >= time)
    }
}

/// The registrations and the unregistrations of each controller.
#[derive(Default)]
pub(super) struct ControllerRegistrations(BTreeMap<BrokerId, (Requests, Requests)>);

impl ControllerRegistrations {
    pub(super) fn see(
        &mut self,
        id: BrokerId,
        step: Step,
        began: Instant,
        now: Instant,
        report: &mut Report,
    ) {
        let (registrations, removals) = self.0.entry(id).or_default();
        match step {
            Step::Registering => registrations.open += 1,
            Step::Registered => registrations.succeed(began, now),
            Step::Unregistering => removals.open += 1,
            Step::Unsupported => removals.open -= 1,
            Step::Unregistered => {
                report.evaluated(UNREGISTERED);
                if !registrations.may_take_effect_after(removals.last_sent_before(began).unwrap_or_default())
                {
                    report.violation(format!(
                        "controller {id} was unregistered, but should have had no registration"
                    ));
                }
                removals.succeed(began, now);
            }
            Step::NotRegistered => {
                report.evaluated(UNREGISTERED);
                removals.open -= 1;
                if registrations.last_sent_before(began).is_some_and(|at| !removals.may_take_effect_after(at))
                {
                    report.violation(format!("the acknowledged registration of controller {id} is lost"));
                }
            }
        }
    }
}
