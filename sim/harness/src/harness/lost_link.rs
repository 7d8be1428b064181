//! Cuts the link between one voter and the leader of the metadata quorum while the cluster is healthy and
//! idle. The other voters still follow the leader, so they must not help to replace it (KIP-996).

use super::{Phase, PhaseResult, Round, Run};
use model::BrokerId;
use model::time::Duration;
use sim_checkers::checkers::audits::Observation;
use sim_runtime::net::Traffic;

/// The share of the runs that have this step, in parts per million.
const CHANCE: u32 = 300_000;
/// Time for all voters to find the leader after a restart.
const SETTLING: Duration = Duration::from_secs(3);
/// Time for the voter to reach its fetch timeout and to ask for votes.
const CUT: Duration = Duration::from_secs(4);

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    if phase == Phase::Check(Round::CleanRestart) {
        run.cut_one_voter().await;
    }
    Ok(())
}

impl Run {
    async fn cut_one_voter(&self) {
        let (scenario, mut stream) = (&self.scenario, self.world.stream("lost link"));
        let voters = self.voters();
        let has_short_sessions = scenario.brokers.configs.contains_key("broker.session.timeout.ms");
        let is_steady = scenario.net.link.loss_ppm == 0 && scenario.brokers.unreachable.is_empty();
        if voters.len() < 3 || has_short_sessions || !is_steady || !stream.chance(CHANCE) {
            return;
        }
        self.world.sleep(SETTLING).await;
        let leadership =
            || self.recorder.last_controller().map(|id| (id, self.recorder.quorum_leadership(id)));
        let before = leadership();
        let Some((leader, Some(_))) = before else { return };
        let followers: Vec<_> = voters.iter().copied().map(BrokerId).filter(|id| *id != leader).collect();
        let voter = followers[stream.index(followers.len())];
        let node = |id: BrokerId| {
            self.brokers.iter().find(|broker| broker.id == id.0).expect("a voter is a broker").node.id()
        };
        self.world.note(format!("cutting the link from b{voter} to the quorum leader b{leader}"));
        let began = self.now();
        let observe = |what| self.observe(began, what);
        observe(Observation::LinkCut(Some(voter)));
        self.world.net().block_traffic(node(voter), node(leader), Traffic::All);
        self.world.sleep(CUT).await;
        if leadership() != before {
            observe(Observation::LeaderReplaced { leader, voter });
        }
        self.world.net().unblock_traffic(node(voter), node(leader), Traffic::All);
        self.world.sleep(SETTLING).await;
        observe(Observation::LinkCut(None));
    }
}
