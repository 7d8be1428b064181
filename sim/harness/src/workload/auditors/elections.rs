//! An auditor that requests preferred leader elections for all partitions.

use super::{Client, REQUEST_MS, Session, call};
use protocol::messages::elect_leaders::ElectLeadersRequest;

/// The ElectLeaders election type for preferred replicas.
const PREFERRED: i8 = 0;

pub(super) async fn run(mut client: Client) {
    while !client.over() {
        client.next_operation().await;
        elect_preferred(&mut client).await;
    }
}

/// Sends one request to a random broker.
pub(crate) async fn elect_preferred(client: &mut Client) {
    let Some(mut session) = Session::open(client).await else { return };
    let request = ElectLeadersRequest {
        election_type: PREFERRED,
        topic_partitions: None,
        timeout_ms: REQUEST_MS as i32,
    };
    call(client, &mut session, 0, &request).await;
}

/// Describes a partition whose preferred replica is in sync but does not lead, if a random broker has one.
pub(crate) async fn misplaced_leader(client: &mut Client) -> Option<String> {
    let metadata = Session::open(client).await?.refresh(client).await.ok()?;
    metadata.topics.iter().find_map(|topic| {
        topic.partitions.iter().find_map(|partition| {
            let (preferred, leader) = (partition.replica_nodes.first()?, partition.leader_id);
            let (name, index) = (topic.name.as_deref()?, partition.partition_index);
            (*preferred != leader && partition.isr_nodes.contains(preferred)).then(|| {
                format!("broker {leader} leads {name}-{index} instead of the preferred broker {preferred}")
            })
        })
    })
}
