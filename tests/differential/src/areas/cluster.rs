//! Requests about the cluster as a whole: versions, features, the quorum, quotas, producer ids and security.

use super::Catalog;
use super::values::*;

fn quotas(catalog: &Catalog) -> Steps {
    let part = |kind: Json, name: Json| object! {EntityType: kind, EntityName: name};
    // None of these entities matches the test's own connections.
    let named = weighted(vec![
        (6, one(part(pick!["client-id", "user"], pick!["~x", "~y", "~a b/%"]))),
        (2, list(part(pick!["client-id", "user"], pick!["~x", "~y"]), 2)),
        (2, one(part(pick!["ip"], pick!["127.0.0.2", "127.0.0.3"]))),
    ]);
    let odd = list(part(pick!["client-id", "user", "ip", "group", ""], pick!["127.0.0.2", "", NULL]), 0..3);
    let operation = object! {
        Key: mostly(
            pick!["producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate"],
            5,
            pick!["producer-byte-rate", ""],
        ),
        Value: mostly(pick![1.0, 1024.0, 1e6], 35, pick![0.0, -1.0, 0.5, 1024.5, 3e9, 1e19]),
        Remove: flag(20),
    };
    let alter = |entity: Json, validate_only: Json| {
        let entries = few(object! {Entity: entity, Ops: few(operation.clone())});
        catalog.request("AlterClientQuotas", object! {Entries: entries, ValidateOnly: validate_only})
    };
    let filter = mostly(
        weighted(vec![
            (2, object! {MatchType: pick![0], Match: pick!["~x", "~y", "127.0.0.2"]}),
            (3, object! {MatchType: pick![1, 2, 2]}),
        ]),
        10,
        object! {MatchType: pick![0, 1, 2, 3], Match: pick!["~x", "", NULL]},
    );
    let component = merged(vec![
        object! {EntityType: mostly(pick!["client-id", "user", "ip"], 6, pick!["group", ""])},
        filter,
    ]);
    weighted(vec![
        (3, alter(named, flag(15))),
        (1, alter(odd, pick![true])),
        (
            4,
            catalog.request(
                "DescribeClientQuotas",
                object! {Components: list(component, 0..3), Strict: flag(40)},
            ),
        ),
    ])
}

/// Requests that need no topic.
pub fn case(catalog: &Catalog) -> Steps {
    let software = |usual: &str| mostly(pick![usual], 20, pick!["", "has space", "-x", "a.b-c"]);
    let api_versions =
        object! {ClientSoftwareName: software("client"), ClientSoftwareVersion: software("1.0")};
    let describe_cluster = object! {
        IncludeClusterAuthorizedOperations: flag(40),
        EndpointType: sometimes(30, pick![2, 0, 3]),
        IncludeFencedBrokers: flag(40),
    };
    let quorum_topic = object! {TopicName: mostly(pick!["__cluster_metadata"], 15, topic()), Partitions: few(object! {PartitionIndex: partition()})};
    let update = object! {
        Feature: pick!["metadata.version", "metadata.version", "eligible.leader.replicas.version", "kraft.version", "no.such.feature", ""],
        MaxVersionLevel: pick![0, 1, 2, 7, 25, 30, 33, 99, -1],
        UpgradeType: pick![1, 1, 2, 3, 0],
    };
    let key = || pick!["~g", "", "~bad name"];
    let find = object! {Key: key(), CoordinatorKeys: few(key()), KeyType: sometimes(10, pick![3, -1])};
    let init = object! {
        TransactionalId: sometimes(10, pick![""]),
        TransactionTimeoutMs: sometimes(30, pick![-1, 0, i32::MAX]),
        ProducerId: sometimes(30, pick![0, 7]),
        ProducerEpoch: sometimes(30, pick![0, i16::MAX]),
    };
    let cluster_id = || pick![NULL, "another"];
    let step = weighted(vec![
        (10, quotas(catalog)),
        (3, super::security::request(catalog)),
        (2, catalog.request("ApiVersions", api_versions)),
        (2, catalog.request("DescribeCluster", describe_cluster)),
        (2, catalog.request("DescribeQuorum", object! {Topics: few(quorum_topic)})),
        // Version 0 cannot validate without applying, and the test cannot undo a change of features.
        (
            3,
            catalog.request_since(
                "UpdateFeatures",
                1,
                object! {FeatureUpdates: few(update), ValidateOnly: pick![true]},
            ),
        ),
        (2, catalog.request("FindCoordinator", find)),
        (2, catalog.request("InitProducerId", init)),
        // Both have no instance ID, so neither depends on an earlier request.
        (1, catalog.request("GetTelemetrySubscriptions", pick![serde_json::json!({})])),
        (
            1,
            catalog
                .request("PushTelemetry", object! {Terminating: flag(50), CompressionType: pick![0, 4, 9]}),
        ),
        // The voters are static, so these change nothing.
        (1, catalog.request("AddRaftVoter", object! {ClusterId: cluster_id(), VoterId: pick![1, 2, -1]})),
        (1, catalog.request("RemoveRaftVoter", object! {ClusterId: cluster_id(), VoterId: pick![1, 2, -1]})),
        (1, catalog.request("UnregisterBroker", object! {BrokerId: pick![0, 2, -1]})),
        (1, catalog.request("UnregisterController", object! {ControllerId: pick![0, 1, 2, -1]})),
    ]);
    repeated(step, 10..20)
}
