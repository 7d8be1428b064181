//! A simulated operator that requests unclean elections after the faults have healed. A partition without a
//! leader while all brokers are up is waiting for a replica whose disk was replaced.

use super::{Client, Session};
use protocol::messages::elect_leaders::{ElectLeadersRequest, ElectLeadersResponse};
use runtime::Runtime;

/// Initial delay, in milliseconds. Until it has passed, a dead process may still be listed as available.
const WATCH_MS: u64 = 12_000;
/// Request timeout, in milliseconds.
const ELECT_MS: u64 = 5_000;
/// The ElectLeaders election type for unclean elections.
pub(super) const UNCLEAN: i8 = 1;

/// Requests unclean elections once all brokers are available, until none is rejected. The read-back checks
/// the result.
pub(crate) async fn run_unclean_elections(mut client: Client) {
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
            let result = session.connection.call(version, &request, client.after_ms(ELECT_MS + 500)).await;
            if result.is_ok_and(|response| all_are_led(&response)) {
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
