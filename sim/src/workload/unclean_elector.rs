//! Whoever runs the cluster, once faults have healed: what has no leader though all brokers are there waits for a disk that was replaced,
//! and is given to those that are left.

use super::{Client, Session};
use ::runtime::Runtime;
use protocol::messages::elect_leaders::{ElectLeadersRequest, ElectLeadersResponse};

/// So long the cluster is left to itself first, in milliseconds: until then a process that has ended may be shown as available.
const WATCH_MS: u64 = 12_000;
/// How long the controller may take, in milliseconds.
const ELECT_MS: u64 = 5_000;
/// ElectLeaders' number for unclean elections.
const UNCLEAN: i8 = 1;

/// Asks for unclean elections when all brokers are available, until none is refused. Who reads afterwards notices if that has not helped.
pub(crate) async fn elect_who_is_left(mut client: Client) {
    client.runtime().sleep_until(client.after_ms(WATCH_MS)).await;
    while let Some(mut session) = Session::open(&mut client).await {
        let shown = session.refresh(&client).await.map_or(0, |metadata| metadata.brokers.len());
        if shown == client.brokers() {
            let request = ElectLeadersRequest {
                election_type: UNCLEAN,
                topic_partitions: None,
                timeout_ms: ELECT_MS as i32,
            };
            let version = session.highest::<ElectLeadersRequest>();
            let told = session.connection.call(version, &request, client.after_ms(ELECT_MS + 500)).await;
            if told.is_ok_and(|response| all_are_led(&response)) {
                return;
            }
        }
        client.rest_ms(200).await;
    }
}

fn all_are_led(response: &ElectLeadersResponse) -> bool {
    let mut partitions = response.replica_election_results.iter().flat_map(|topic| &topic.partition_result);
    response.error_code == 0 && partitions.all(|partition| partition.error_code == 0)
}
