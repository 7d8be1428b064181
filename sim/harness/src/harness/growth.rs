//! A cluster that grows: it begins with its voters and one broker, and with no setting for replication. The
//! cluster's own topics must have three replicas in the end.
//!
//! The brokers that the scenario's topics do not need join during the fault phase. Auditors and
//! administrators expect all brokers to be registered, so with those all join before it.

use super::{Broker, Phase, PhaseResult, Run};
use crate::workload::{Client, Session, coordinator_session};
use model::config::Overrides;
use model::time::Duration;
use sim_scenario::scenario::ClientKind;
use sim_scenario::scenario::security::is_secured;

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    match phase {
        _ if !run.scenario.settings.grows => {}
        Phase::Start => {
            // A secured cluster has no ACLs yet.
            if !is_secured(&run.scenario.brokers.configs) && !run.as_client("founder", create_offsets).await {
                return Err(run.stuck("the first broker creates no offsets topic"));
            }
            run.brokers[..run.needed_nodes()].iter().for_each(Broker::start);
        }
        Phase::BeforeFaults => {
            let mut stream = run.world.stream("joins");
            for broker in &run.brokers[run.needed_nodes()..] {
                let delay = Duration::from_millis(stream.between(0, run.scenario.duration_ms / 2));
                let (world, broker) = (run.world.clone(), broker.clone());
                run.world.spawn(async move {
                    world.sleep(delay).await;
                    broker.start();
                });
            }
        }
        Phase::AfterHealing => {
            let configs = run.scenario.brokers.configs.iter();
            let given: Overrides = configs.map(|(name, value)| ((**name).into(), (**value).into())).collect();
            let topics = balancer::growing_topics(&given);
            let grown = run.as_client("growth-observer", move |client| wait_for_growth(client, topics));
            grown.await.map_err(|why| run.stuck(why))?;
        }
        _ => {}
    }
    Ok(())
}

impl Run {
    /// The number of nodes with which the cluster begins.
    pub(super) fn first_nodes(&self) -> usize {
        match self.scenario.settings.grows {
            true => {
                self.scenario.topology.voters().len().max(self.scenario.settings.dedicated_controllers + 1)
            }
            false => self.brokers.len(),
        }
    }

    /// The number of nodes that run before the topics are created.
    fn needed_nodes(&self) -> usize {
        let (scenario, topics) = (&self.scenario, self.initial_topics());
        let expects_all = |kind: &ClientKind| {
            use ClientKind::{Administrator, Auditor, Creator, Probe, Reassigner, TopicRecreator};
            matches!(
                kind,
                Administrator(_)
                    | Auditor { .. }
                    | Creator { .. }
                    | Probe { .. }
                    | Reassigner { .. }
                    | TopicRecreator
            )
        };
        if scenario.clients.iter().any(|client| expects_all(&client.kind))
            || topics.iter().any(|topic| !topic.placed.is_empty())
            || is_secured(&scenario.brokers.configs)
            || scenario.extremes.first_offset > 0
        {
            return self.brokers.len();
        }
        let replicas = topics.iter().map(|topic| topic.replicas as usize).max().unwrap_or(1);
        self.first_nodes().max(scenario.settings.dedicated_controllers + replicas)
    }
}

async fn create_offsets(mut client: Client) -> bool {
    while coordinator_session(&mut client, "founders").await.is_none() {
        if client.over() {
            return false;
        }
        client.rest_ms(1000).await;
    }
    true
}

async fn wait_for_growth(mut client: Client, topics: Vec<&'static str>) -> Result<(), String> {
    let wanted = client.brokers().min(balancer::DEFAULT_FACTOR_MAX);
    let mut why = "cannot list the topics".to_owned();
    while let Some(mut session) = Session::open(&mut client).await {
        if let Ok(response) = session.refresh(&client).await {
            let own = response.topics.iter().filter_map(|topic| Some((topic.name.as_deref()?, topic)));
            let short = own.filter(|(name, _)| topics.contains(name)).find(|(_, topic)| {
                topic.partitions.iter().any(|partition| partition.replica_nodes.len() < wanted)
            });
            match short {
                Some((name, _)) => why = format!("{name} does not grow to {wanted} replicas"),
                None => return Ok(()),
            }
        }
        client.rest_ms(500).await;
    }
    Err(why)
}
