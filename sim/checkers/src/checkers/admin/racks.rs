//! Invariant I122: replicas are spread over racks (KIP-36), and consumers stay in theirs (KIP-392).

use super::{Observed, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use std::collections::BTreeSet;

const LISTED: Rule = Rule::new("listed", "Metadata and DescribeCluster give each broker's `broker.rack`.");
const PLACEMENT: Rule = Rule::new(
    "placement",
    "The controller places the replicas of a new partition in as many racks as possible.",
);
const READ_REPLICA: Rule = Rule::new(
    "read_replica",
    "A preferred read replica is in the consumer's rack. A leader in that rack serves the consumer itself.",
);

/// The state of the `racks` checker.
pub(crate) struct Racks;

impl Checker for Racks {
    identify!("racks", "I122", [LISTED, PLACEMENT, READ_REPLICA]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let run = &context.conditions;
        let rack_of = |broker: &i32| run.settings.rack(*broker).or(run.configs.get("broker.rack").cloned());
        match observed(seen) {
            Some(Observed::Rack(broker, rack)) => {
                report.evaluated(LISTED);
                if *rack != rack_of(broker) {
                    report
                        .violation(format!("broker {broker} in {:?} is listed in {rack:?}", rack_of(broker)));
                }
            }
            Some(Observed::Placed { partition, replicas, brokers }) => {
                let racks = |ids: &[i32]| BTreeSet::from_iter(ids.iter().map(rack_of)).len();
                let (used, possible) = (racks(replicas), racks(brokers).min(replicas.len()));
                report.evaluated(PLACEMENT);
                if used < possible {
                    report.violation(format!(
                        "the replicas {replicas:?} of {partition:?} are in {used} racks instead of {possible}"
                    ));
                }
            }
            Some(Observed::Redirected { leader, rack, to }) => {
                let (own, target) = (rack_of(leader), rack_of(to));
                report.evaluated(READ_REPLICA);
                if target.as_ref() != Some(rack) || own == target {
                    report.violation(format!(
                        "broker {leader} in {own:?} sent a consumer in {rack:?} to broker {to} in {target:?}"
                    ));
                }
            }
            _ => {}
        }
    }
}
