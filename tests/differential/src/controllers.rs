//! Requests to the controller listeners, which the generated cases do not reach. The test sends them only to
//! nodes that it has started.

use crate::case::elements;
use crate::connection::Connection;
use serde_json::{Value, json};

fn requests() -> Vec<(&'static str, i16, Value)> {
    let fetch = json!({"ReplicaId": 7, "Topics": [{"Topic": "__cluster_metadata", "Partitions": [{}]}]});
    let mut requests = vec![
        ("ApiVersions", 0, json!({})),
        ("DescribeUserScramCredentials", 0, json!({"Users": []})),
        ("DescribeUserScramCredentials", 0, json!({"Users": [{"Name": "alice"}, {"Name": "bob"}]})),
    ];
    requests.extend((4..=11).map(|version| ("Fetch", version, fetch.clone())));
    requests.extend((1..=3).map(|version| ("DescribeDelegationToken", version, json!({}))));
    requests.extend([1, 2, -1].map(|id| ("UnregisterController", 0, json!({"ControllerId": id}))));
    requests
}

/// Prints the responses that differ, and returns whether there are none. The addresses are the brokers'.
pub fn compare(kafka: &str, tidemark: &str, secured: bool) -> Result<bool, String> {
    let mut controllers = [connect(kafka, secured)?, connect(tidemark, secured)?];
    let mut are_equal = true;
    for (api, version, body) in requests() {
        let [kafka, tidemark] = controllers.each_mut().map(|it| it.call(api, version, &body));
        if kafka != tidemark {
            println!("\nCONTROLLER {api} v{version} {body}\n  Kafka:    {kafka}\n  Tidemark: {tidemark}");
            are_equal = false;
        }
    }
    Ok(are_equal)
}

/// Raises Tidemark's `metadata.version` to 4.4-IV2, at which a new Kafka cluster starts.
pub fn upgrade(tidemark: &str, secured: bool) -> Result<(), String> {
    let request = json!({"FeatureUpdates": [{"Feature": "metadata.version", "MaxVersionLevel": 33}]});
    let response = connect(tidemark, secured)?.call("UpdateFeatures", 2, &request);
    if response["ErrorCode"] == 0 {
        Ok(())
    } else {
        Err(format!("cannot raise metadata.version: {response}"))
    }
}

/// Connects to the controller listener of a combined node on this machine.
fn connect(broker: &str, secured: bool) -> Result<Connection, String> {
    let mut connection = Connection::open(broker)?;
    if secured {
        connection.log_in("admin")?;
    }
    let request = json!({"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{}]}]});
    let quorum = connection.call("DescribeQuorum", 2, &request);
    let listener = elements(&quorum["Nodes"][0]["Listeners"]).first();
    let listener = listener.ok_or_else(|| format!("{broker} names no controller listener: {quorum}"))?;
    Connection::open(&format!("127.0.0.1:{}", listener["Port"]))
}
