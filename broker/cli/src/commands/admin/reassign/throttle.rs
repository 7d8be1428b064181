//! Sets and removes the throttle of reassignments, and says what becomes of the operator's own rates.

use crate::commands::admin::report::format_size;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use client::admin::{Admin, Assignment, Reassignment, ReplacedRates};

/// Throttles `plan` and the reassignments in progress. `current` has the replicas before `plan`.
pub async fn set(
    admin: &mut Admin,
    current: &Assignment,
    plan: &Assignment,
    rate: u64,
) -> Result<ReplacedRates, Exit> {
    let replaced = admin.throttle_reassignment(current, plan, rate).await?;
    for (broker, rates) in &replaced {
        for (side, old) in ["leader", "follower"].into_iter().zip(rates) {
            if let Some(old) = old.filter(|old| *old != rate) {
                let old = format_size(old);
                eprintln_escaped!(
                    "the throttle replaces the {side} rate of broker {broker}, which was {old}/s"
                );
            }
        }
    }
    Ok(replaced)
}

/// Removes the throttle of all reassignments that have ended, of which the command has seen `ended`.
pub async fn remove(admin: &mut Admin, ended: &[Reassignment], replaced: &ReplacedRates) -> Result<(), Exit> {
    let remaining = admin.remove_throttles_of_ended_moves(ended, replaced).await?;
    for (broker, topic) in remaining.in_use {
        eprintln_escaped!(
            "broker {broker} keeps its throttle rates, because topic {topic} has throttled replicas"
        );
    }
    for broker in remaining.offline {
        eprintln_escaped!(
            "broker {broker} is offline and keeps its throttle rates. When it is back, run `tidemark configs delete \
             --broker {broker} leader.replication.throttled.rate follower.replication.throttled.rate`"
        );
    }
    Ok(())
}
