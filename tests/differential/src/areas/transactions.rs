//! Two transactional producers, a reader and an administrator, in random order. Each producer uses the
//! protocol from before KIP-890 or the one after it, and sometimes a stale or wrong identity.

use super::Catalog;
use super::produce::{create_topic, to_partition};
use super::values::*;
use serde_json::json;

/// The attribute of a transactional batch.
const TRANSACTIONAL: i64 = 16;

/// A transactional producer.
struct Client<'a> {
    catalog: &'a Catalog,
    number: u8,
    /// Whether it uses the versions that add partitions implicitly and bump the epoch at each EndTxn.
    is_new: bool,
}

impl Client<'_> {
    fn id(&self) -> Json {
        mostly(pick![format!("~txn{}", self.number)], 3, pick!["~txn0", "~txn1", "~unknown"])
    }

    fn producer_id(&self) -> Json {
        mostly(pick![format!("$producer{}", self.number)], 3, pick!["$producer0", "$producer1", "$producer9"])
    }

    fn epoch(&self) -> Json {
        let epoch = |change: &str| format!("$epoch{}{change}", self.number);
        mostly(pick![epoch("")], 10, pick![epoch("-1"), epoch("-1"), epoch("-2"), epoch("+1")])
    }

    fn with_identity(&self, fields: Json) -> Json {
        let identity =
            object! {TransactionalId: self.id(), ProducerId: self.producer_id(), ProducerEpoch: self.epoch()};
        merged(vec![identity, fields])
    }

    /// A request of an API whose versions from `new_from` on belong to the new protocol.
    fn request(&self, api: &'static str, new_from: i16, body: Json) -> Steps {
        let old = self.catalog.request_until(api, new_from - 1, body.clone());
        let new = self.catalog.request_since(api, new_from, body);
        let (usual, other) = if self.is_new { (new, old) } else { (old, new) };
        weighted(vec![(24, usual), (1, other)])
    }

    fn init(&self) -> Steps {
        let timeout = sometimes(15, pick![900_000, 900_001, 0, -1]);
        let body =
            object! {TransactionalId: pick![format!("~txn{}", self.number)], TransactionTimeoutMs: timeout};
        let resuming = merged(vec![self.with_identity(object! {}), body.clone()]);
        self.catalog.request("InitProducerId", mostly(body, 50, resuming))
    }

    fn add_partitions(&self, topics: Json) -> Steps {
        let body = object! {
            V3AndBelowTransactionalId: self.id(),
            V3AndBelowProducerId: self.producer_id(),
            V3AndBelowProducerEpoch: self.epoch(),
            V3AndBelowTopics: topics,
        };
        self.catalog.request_until("AddPartitionsToTxn", 3, body)
    }

    /// Writes one record to a partition of `~a`, usually after adding the partition if the protocol needs
    /// that.
    fn produce(&self, index: i32) -> Steps {
        let batch = object! {
            records: one(object! {}),
            attributes: mostly(pick![TRANSACTIONAL], 4, pick![0]),
            producer_id: self.producer_id(),
            producer_epoch: self.epoch(),
            sequence: pick![format!("$sequence{index}")],
        };
        let body = object! {TransactionalId: self.id(), TopicData: to_partition(pick![index], batch)};
        let add = self.add_partitions(pick![[json!({"Name": "~a", "Partitions": [index]})]]);
        sequence(vec![self.if_old(add), self.request("Produce", 12, body)])
    }

    fn commit_offsets(&self) -> Steps {
        let group = || mostly(pick!["~g"], 5, pick!["~other", ""]);
        let partition = object! {
            PartitionIndex: partition(),
            CommittedOffset: pick![0, 1, 5, 1000, -1],
            CommittedLeaderEpoch: sometimes(25, pick![0, 7]),
            CommittedMetadata: sometimes(30, mostly(pick!["", "note"], 10, pick!["x".repeat(4097)])),
        };
        let member = object! {
            MemberId: mostly(pick!["$member0"], 20, pick!["unknown", ""]),
            GroupInstanceId: sometimes(50, pick!["instance0"]),
            GenerationIdOrMemberEpoch: mostly(pick!["$generation"], 20, pick![-1, 99]),
        };
        let topics = few(object! {Name: topic(), Partitions: few(partition)});
        let body = merged(vec![object! {GroupId: group(), Topics: topics}, sometimes(35, member)]);
        let add = self.catalog.request("AddOffsetsToTxn", self.with_identity(object! {GroupId: group()}));
        sequence(vec![self.if_old(add), self.request("TxnOffsetCommit", 5, self.with_identity(body))])
    }

    /// A request that the old protocol needs. The client sometimes leaves it out.
    fn if_old(&self, request: Steps) -> Steps {
        weighted(vec![(u32::from(!self.is_new) * 7, request), (1, sequence(Vec::new()))])
    }

    fn action(&self) -> Steps {
        let topics = || few(object! {Name: topic(), Partitions: few(partition())});
        let from_broker = self.with_identity(object! {VerifyOnly: flag(60), Topics: topics()});
        // What kafka-transactions sends to abort a transaction. A higher epoch would fence the coordinator.
        let marker = object! {
            ProducerId: pick![format!("$producer{}", self.number)],
            ProducerEpoch: pick![format!("$epoch{}", self.number), format!("$epoch{}-1", self.number)],
            CoordinatorEpoch: pick![0, 0, -1],
            TransactionVersion: sometimes(30, pick![1, 2]),
            Topics: one(object! {Name: topic(), PartitionIndexes: one(partition())}),
        };
        weighted(vec![
            (8, self.produce(0)),
            (3, self.produce(1)),
            (6, self.commit_offsets()),
            (10, self.request("EndTxn", 5, self.with_identity(object! {Committed: flag(60)}))),
            (3, self.init()),
            (1, self.add_partitions(topics())),
            (
                2,
                self.catalog.request_since("AddPartitionsToTxn", 4, object! {Transactions: one(from_broker)}),
            ),
            (1, self.catalog.request("WriteTxnMarkers", object! {Markers: one(marker)})),
        ])
    }
}

fn reader(catalog: &Catalog) -> Steps {
    let isolation = || sometimes(80, pick![1]);
    let fetched = object! {Partition: pick![0, 0, 1], FetchOffset: pick![0, 0, 1, 2, 3]};
    let fetch = object! {IsolationLevel: isolation(), Topics: one(object! {Topic: pick!["~a"], Partitions: one(fetched)})};
    let listed = object! {Name: pick!["~a"], Partitions: one(object! {Timestamp: pick![-1, -1, -2, 0]})};
    let topics = || sometimes(60, pick![[json!({"Name": "~a", "PartitionIndexes": [0, 1]})]]);
    let offsets = object! {
        GroupId: pick!["~g"],
        Topics: topics(),
        Groups: one(object! {GroupId: pick!["~g"], Topics: topics()}),
        RequireStable: flag(70),
    };
    weighted(vec![
        (3, catalog.request("Fetch", fetch)),
        (2, catalog.request("ListOffsets", object! {IsolationLevel: isolation(), Topics: one(listed)})),
        (3, catalog.request_since("OffsetFetch", 6, offsets)),
    ])
}

fn administrator(catalog: &Catalog) -> Steps {
    let list = object! {
        StateFilters: sometimes(40, few(pick!["Ongoing", "Empty", "CompleteCommit", "CompleteAbort", "ongoing"])),
        ProducerIdFilters: sometimes(30, few(pick!["$producer0", "$producer1", -1])),
        DurationFilter: sometimes(20, pick![-1, i64::MAX]),
        TransactionalIdPattern: sometimes(30, pick![".*txn0", "txn0", "", "("]),
    };
    let ids = few(pick!["~txn0", "~txn0", "~txn1", "~unknown", ""]);
    let offsets = json!([{"Name": "~a", "Partitions": [{"PartitionIndex": 0}]}]);
    let find = object! {Key: pick!["~txn0", ""], CoordinatorKeys: few(pick!["~txn0", ""]), KeyType: pick![1]};
    weighted(vec![
        (3, catalog.request("ListTransactions", list)),
        (3, catalog.request("DescribeTransactions", object! {TransactionalIds: ids})),
        (1, catalog.request_since("FindCoordinator", 1, find)),
        (2, fixed("OffsetCommit", json!({"GroupId": "~g", "Topics": offsets}))),
        (1, fixed("OffsetDelete", json!({"GroupId": "~g", "Topics": offsets}))),
        (1, fixed("DeleteGroups", json!({"GroupsNames": ["~g"]}))),
    ])
}

/// Transactions on the topic `~a` and the group `~g`, and then everything that shows their results.
pub fn case(catalog: &Catalog) -> Steps {
    let protocols = json!([{"Name": "range", "Metadata": "subscribe:~a"}]);
    let member = json!({"GroupId": "~g", "GroupInstanceId": "instance0", "Protocols": protocols});
    let both_partitions = json!([{"Topic": "~a", "Partitions": [{"Partition": 0}, {"Partition": 1}]}]);
    let with = |first_is_new: bool, second_is_new: bool| {
        let first = Client { catalog, number: 0, is_new: first_is_new };
        let second = Client { catalog, number: 1, is_new: second_is_new };
        let others = weighted(vec![(1, reader(catalog)), (1, administrator(catalog))]);
        sequence(vec![
            create_topic(Vec::new()),
            repeated(fixed("JoinGroup", member.clone()), 0..2),
            fixed("InitProducerId", json!({"TransactionalId": "~txn0"})),
            fixed("InitProducerId", json!({"TransactionalId": "~txn1"})),
            repeated(weighted(vec![(5, first.action()), (2, second.action()), (3, others)]), 8..20),
            fixed("Fetch", json!({"IsolationLevel": 1, "Topics": both_partitions})),
            fixed("Fetch", json!({"Topics": both_partitions})),
            fixed("DescribeProducers", json!({"Topics": [{"Name": "~a", "PartitionIndexes": [0, 1]}]})),
            fixed("DescribeTransactions", json!({"TransactionalIds": ["~txn0", "~txn1"]})),
            fixed("OffsetFetch", json!({"Groups": [{"GroupId": "~g"}], "RequireStable": true})),
        ])
    };
    weighted(vec![
        (1, with(false, false)),
        (1, with(false, true)),
        (1, with(true, false)),
        (1, with(true, true)),
    ])
}
