//! Reports the cause of a classic group's rebalance.

use super::group::{Group, State};
use crate::step_context::StepContext;
use crate::{Rebalance, RebalanceCause};

impl Group {
    /// Reports that the member `id` causes a rebalance. Call it before the member is removed and before the
    /// state changes. During the join phase it reports only timeouts, which explain why that phase is slow.
    pub(crate) fn report(&self, cause: RebalanceCause, id: &str, context: &mut StepContext) {
        let is_timeout = matches!(cause, RebalanceCause::SessionTimeout | RebalanceCause::RebalanceTimeout);
        if matches!(self.state, State::PreparingRebalance { .. }) && !is_timeout {
            return;
        }
        let member = self.members.get(id).map(|member| (id.to_owned(), member.client.clone()));
        let (group, generation) = (self.id.clone(), self.generation);
        context.rebalances.push(Rebalance { group, generation, cause, member });
    }
}

#[cfg(test)]
#[path = "rebalance_report_test.rs"]
mod tests;
