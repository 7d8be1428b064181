//! Tests of authorization with a client that has some rights, but not all that a request needs.

/// A message with these fields, and defaults for the others.
macro_rules! new {
    ($($path:ident)::+ { $($field:ident $(: $value:expr)?),+ $(,)? }) => {
        $($path)::+ { $($field $(: $value)?,)+ ..Default::default() }
    };
}

mod fixture;
mod no_rights;
mod registry;
mod requests;
mod share_requests;

use crate::admin_requests::set_configs;
use ::client::single;
use fixture::{CONTROLLER, FOLLOWER, LEADER, errors, run};
use model::security::AclOperation::{AlterConfigs, Create, Delete, Describe, IdempotentWrite, Read, Write};
use model::security::CLUSTER_NAME;
use model::security::ResourceType::{Cluster, Group, Topic, TransactionalId};
use protocol::ErrorCode::{
    ClusterAuthorizationFailed, GroupAuthorizationFailed, NotLeaderOrFollower, TopicAuthorizationFailed,
    TransactionalIdAuthorizationFailed, UnknownTopicOrPartition,
};
use protocol::messages::{fetch, list_groups, list_transactions, sync_group};
use records::consumer_protocol::{
    self, AssignedTopicPartition, ConsumerProtocolAssignment, ConsumerProtocolSubscription,
};
use requests::Names;

#[test]
fn cve_2018_1288_consumer_cannot_act_as_a_follower() {
    run(2, |fixture| async move {
        let (user, names) = (&fixture.user, &fixture.existing);
        fixture.grant(Read, Topic, names.topic).await;
        for version in [4, 12, 18] {
            let response = user.expect(LEADER, version, names.fetch(version, -1, 0)).await;
            assert!(!single::fetched(&response).unwrap().records.is_empty());
            let as_follower = names.fetch(version, 2, 0);
            assert_eq!(user.errors(LEADER, version, as_follower).await, [TopicAuthorizationFailed]);
        }
        // Only a client with ClusterAction sees the log of a replica that is not the leader.
        fixture.admin.expect(FOLLOWER, 6, names.list_offsets(-2, -1)).await;
        assert_eq!(user.errors(FOLLOWER, 6, names.list_offsets(-2, -1)).await, [NotLeaderOrFollower]);
    });
}

#[test]
fn cve_2018_17196_transaction_needs_rights_on_its_id_and_on_each_topic_and_group() {
    run(3, |fixture| async move {
        let (user, names) = (&fixture.user, &fixture.existing);
        let (groups, transactions) = (fixture.coordinator(0).await, fixture.coordinator(1).await);
        fixture.admin.expect(LEADER, 7, single::create_topic("other", 1, &[], 10_000)).await;
        let other = Names { topic: "other", ..names.clone() };

        fixture.grant(Write, Topic, names.topic).await;
        assert_eq!(user.errors(LEADER, 12, names.produce(true)).await, [TransactionalIdAuthorizationFailed]);
        user.expect(LEADER, 4, names.init_producer_id(false)).await;
        fixture.revoke_all().await;

        fixture.grant(IdempotentWrite, Cluster, CLUSTER_NAME).await;
        fixture.grant(Write, TransactionalId, names.transactional_id).await;
        let before = fixture.state().await;
        for broker in [LEADER, FOLLOWER] {
            // Version 12 would add the partition to the transaction.
            assert_eq!(user.errors(broker, 12, other.produce(true)).await, [TopicAuthorizationFailed]);
        }
        assert_eq!(user.errors(transactions, 3, other.add_partitions(3)).await, [TopicAuthorizationFailed]);
        assert_eq!(user.errors(transactions, 5, other.add_partitions(5)).await, [ClusterAuthorizationFailed]);
        assert_eq!(user.errors(transactions, 3, names.add_offsets()).await, [GroupAuthorizationFailed]);
        assert_eq!(user.errors(groups, 5, names.txn_offset_commit()).await, [GroupAuthorizationFailed]);
        assert_eq!(fixture.state().await, before);

        fixture.grant(Read, Group, names.group).await;
        assert_eq!(user.errors(groups, 5, names.txn_offset_commit()).await, [TopicAuthorizationFailed]);
        fixture.grant(Write, Topic, names.topic).await;
        user.expect(LEADER, 11, names.produce(true)).await;
    });
}

#[test]
fn cve_2026_112375_configs_are_authorized_before_they_are_validated() {
    run(4, |fixture| async move {
        let keystore = "listener.name.plaintext.ssl.keystore.location";
        for listener in [LEADER, FOLLOWER, CONTROLLER] {
            for broker in ["", "1", "2", "not a number"] {
                for (key, value) in [(keystore, "/no/such/keystore"), ("log.retention.ms", "invalid")] {
                    let response =
                        fixture.user.call(listener, 1, set_configs((4, broker), &[(key, value)])).await;
                    let (code, message) =
                        (response.responses[0].error_code, &response.responses[0].error_message);
                    assert_eq!(code, ClusterAuthorizationFailed as i16, "{response:?}");
                    assert_eq!(message.as_deref(), Some("Cluster authorization failed."));
                    let request = requests::replace_configs((4, broker), key, value);
                    assert_eq!(fixture.user.errors(listener, 2, request).await, [ClusterAuthorizationFailed]);
                }
            }
        }
    });
}

#[test]
fn metrics_on_a_plaintext_listener_name_only_what_the_client_may_describe() {
    run(30, |fixture| async move {
        let (user, names) = (&fixture.user, &fixture.existing);
        let page = async |listener| user.http(listener, "GET /metrics", "").await;
        let (status, text) = page(LEADER).await;
        assert!(status == 200 && text.contains("\nkafka_brokers 2") && !text.contains("secret"), "{text}");
        assert_eq!(page(FOLLOWER).await.0, 403);
        fixture.grant(Describe, Topic, names.topic).await;
        let (_, text) = page(LEADER).await;
        assert!(text.contains(names.topic) && !text.contains(names.group), "{text}");
        fixture.grant(Describe, Cluster, CLUSTER_NAME).await;
        assert!((page(LEADER).await.1 + &page(FOLLOWER).await.1).contains(names.group));
        assert_eq!(page(FOLLOWER).await.0, 200);
    });
}

#[test]
fn revocation_applies_to_an_idle_partition_of_a_session_and_to_a_waiting_fetch() {
    run(5, |fixture| async move {
        let (user, names) = (&fixture.user, &fixture.existing);
        fixture.grant(Read, Topic, names.topic).await;
        let mut connection = user.connect(LEADER).await;
        let full = fetch::FetchRequest { session_epoch: 0, ..names.fetch(12, -1, 1) };
        let session_id = connection.call(12, &full, user.soon()).await.unwrap().session_id;
        let next = |epoch| new!(fetch::FetchRequest { session_id, session_epoch: epoch });
        let idle = connection.call(12, &next(1), user.soon()).await.unwrap();
        assert_eq!((idle.error_code, idle.responses.len()), (0, 0));
        let mut other = user.connect(LEADER).await;
        let long_poll = fetch::FetchRequest { max_wait_ms: 50_000, ..names.fetch(12, -1, 1) };
        let waiting = other.send(12, &long_poll).await.unwrap();
        fixture.world.sleep(model::time::Duration::from_millis(100)).await;

        fixture.revoke_all().await;
        let response = connection.call(12, &next(2), user.soon()).await.unwrap();
        assert_eq!(errors(&format!("{response:?}")), [TopicAuthorizationFailed]);
        fixture.admin.expect(LEADER, 9, names.produce(false)).await;
        let response = waiting.response(user.soon()).await.unwrap();
        let partition = single::fetched(&response).unwrap();
        assert_eq!((partition.error_code, partition.records.len()), (TopicAuthorizationFailed as i16, 0));

        fixture.grant(Read, Topic, names.topic).await;
        let response = connection.call(12, &next(3), user.soon()).await.unwrap();
        assert!(!single::fetched(&response).unwrap().records.is_empty());
    });
}

#[test]
fn waiting_produce_and_join_complete_after_a_revocation_and_later_requests_are_denied() {
    run(5, |fixture| async move {
        let (user, names) = (&fixture.user, &fixture.existing);
        fixture.grant(Write, Topic, names.topic).await;
        fixture.grant(Read, Group, names.group).await;
        let (mut producer, mut member) =
            (user.connect(LEADER).await, user.connect(fixture.coordinator(0).await).await);
        // The join waits for the group's other member, and the produce for the follower.
        let join = member.send(3, &names.join_group()).await.unwrap();
        fixture.seconds(1).await;
        fixture.nodes[FOLLOWER.0].pause();
        let produce = producer.send(9, &names.produce(false)).await.unwrap();
        fixture.world.sleep(model::time::Duration::from_millis(100)).await;
        fixture.revoke_all().await;
        let behind = producer.send(9, &names.produce(false)).await.unwrap();
        fixture.nodes[FOLLOWER.0].resume();
        for (pending, expected) in [(produce, 0), (behind, TopicAuthorizationFailed as i16)] {
            let response = pending.response(user.soon()).await.unwrap();
            assert_eq!(single::produced(&response).unwrap().error_code, expected);
        }
        assert_eq!(join.response(user.soon()).await.unwrap().error_code, 0);
        let sync = member.call(3, &names.sync_group(), user.soon()).await.unwrap();
        assert_eq!(sync.error_code, GroupAuthorizationFailed as i16);
    });
}

#[test]
fn waiting_share_fetch_acquires_nothing_after_a_revocation() {
    for is_revoked in [false, true] {
        run(5, move |fixture| async move {
            let (user, names) = (&fixture.user, Names { group: "share", ..fixture.existing.clone() });
            fixture.grant(Read, Topic, names.topic).await;
            fixture.grant(Read, Group, names.group).await;
            user.expect(fixture.coordinator(0).await, 1, names.share_heartbeat()).await;
            fixture.seconds(10).await;
            let (mut connection, mut request) = (user.connect(LEADER).await, names.share_fetch());
            (request.max_wait_ms, request.batch_size) = (20_000, 10);
            let waiting = connection.send(1, &request).await.unwrap();
            fixture.seconds(2).await;
            if is_revoked {
                fixture.revoke_all().await;
            }
            fixture.admin.expect(LEADER, 9, names.produce(false)).await;
            let response = waiting.response(user.soon()).await.unwrap();
            assert_eq!(response.responses[0].partitions[0].records.is_empty(), is_revoked, "{response:?}");
        });
    }
}

#[test]
fn rights_on_a_group_or_transaction_reveal_no_topic() {
    run(6, |fixture| async move {
        let (user, names) = (&fixture.user, &fixture.existing);
        let (groups, transactions) = (fixture.coordinator(0).await, fixture.coordinator(1).await);
        fixture.grant(Read, Group, names.group).await;
        fixture.grant(Describe, TransactionalId, names.transactional_id).await;
        for version in [8, 10] {
            assert_eq!(user.errors(groups, version, names.offset_commit()).await, [TopicAuthorizationFailed]);
            let request = names.offset_fetch(version, false);
            assert_eq!(user.errors(groups, version, request).await, [TopicAuthorizationFailed]);
        }
        assert_eq!(user.expect(groups, 4, list_groups::ListGroupsRequest::default()).await.groups.len(), 1);
        let listed =
            user.expect(transactions, 0, list_transactions::ListTransactionsRequest::default()).await;
        assert_eq!(listed.transaction_states.len(), 1);
        let without_members = Names { group: "idle", member: String::new(), ..names.clone() };
        fixture.admin.expect(groups, 8, without_members.offset_commit()).await;
        fixture.grant(Delete, Group, without_members.group).await;
        assert_eq!(user.errors(groups, 0, without_members.offset_delete()).await, [TopicAuthorizationFailed]);
        for visible in [0, 1] {
            let offsets = user.expect(groups, 7, names.offset_fetch(7, true)).await;
            let transaction = user.expect(transactions, 0, names.describe_transactions()).await;
            let all = user.expect(LEADER, 12, single::all_topics(12)).await;
            let counts =
                [offsets.topics.len(), transaction.transaction_states[0].topics.len(), all.topics.len()];
            assert_eq!(counts, [visible; 3]);
            fixture.grant(Describe, Topic, names.topic).await;
        }
    });
}

#[test]
fn classic_group_is_described_without_its_hidden_topics() {
    run(6, |fixture| async move {
        let (groups, mut names) = (fixture.coordinator(0).await, fixture.existing.clone());
        names.group = "consumers";
        let encoded = |topics: &[&str], user_data: Option<bytes::Bytes>| {
            let topics: Vec<String> = topics.iter().map(|it| (*it).to_owned()).collect();
            let assigned = |topic| AssignedTopicPartition { topic, partitions: vec![0] };
            let assigned_partitions = topics.iter().cloned().map(assigned).collect();
            let subscription = new!(ConsumerProtocolSubscription { topics, user_data: user_data.clone() });
            let assignment = ConsumerProtocolAssignment { assigned_partitions, user_data };
            (
                consumer_protocol::encode(&subscription).unwrap(),
                consumer_protocol::encode(&assignment).unwrap(),
            )
        };
        let whole = encoded(&["public", names.topic], Some(names.topic.into()));
        let mut join = names.join_group();
        (join.protocol_type, join.protocols[0].metadata) = ("consumer".into(), whole.0.clone());
        names.member = fixture.admin.expect(groups, 3, join).await.member_id;
        let mut sync = names.sync_group();
        let (member_id, assignment) = (names.member.clone(), whole.1.clone());
        sync.assignments = vec![sync_group::SyncGroupRequestAssignment { member_id, assignment }];
        fixture.admin.expect(groups, 3, sync).await;

        fixture.grant(Describe, Group, names.group).await;
        for (topic, expected) in [("public", encoded(&["public"], None)), (names.topic, whole)] {
            fixture.grant(Describe, Topic, topic).await;
            let mut described = fixture.user.expect(groups, 5, names.describe_groups()).await;
            let member = described.groups[0].members.remove(0);
            assert_eq!((member.member_metadata, member.member_assignment), expected);
        }
    });
}

#[test]
fn dead_letter_topic_or_its_copies_need_a_right_on_that_topic() {
    const TOPIC: &str = "errors.deadletterqueue.topic.name";
    const COPIES: &str = "errors.deadletterqueue.copy.record.enable";
    run(6, |fixture| async move {
        let (user, group) = (&fixture.user, (32, "workers"));
        let set = async |key, value| user.errors(FOLLOWER, 1, set_configs(group, &[(key, value)])).await;
        let replace =
            async |topic| user.errors(LEADER, 2, requests::replace_configs(group, TOPIC, topic)).await;
        fixture.grant(AlterConfigs, Group, group.1).await;
        fixture.grant(Read, Topic, "*").await;
        assert_eq!(set(TOPIC, "dlq.a").await, [TopicAuthorizationFailed]);
        assert_eq!(replace("dlq.a").await, [TopicAuthorizationFailed]);

        fixture.admin.expect(LEADER, 1, set_configs(group, &[(TOPIC, "dlq.a")])).await;
        assert_eq!(set(COPIES, "TRUE").await, [TopicAuthorizationFailed]);
        assert_eq!(set("share.auto.offset.reset", "earliest").await, []);
        assert_eq!(replace("dlq.a").await, []);
        assert_eq!(set(TOPIC, "").await, []);

        for (operation, topic) in [(Write, "dlq.b"), (AlterConfigs, "dlq.c")] {
            fixture.grant(operation, Topic, topic).await;
            assert_eq!(set(TOPIC, topic).await, []);
            assert_eq!(set(COPIES, "true").await, []);
        }
    });
}

#[test]
fn topics_are_created_and_deleted_with_the_rights_of_the_client() {
    run(7, |fixture| async move {
        let (user, new) = (&fixture.user, Names { topic: "new", ..fixture.existing.clone() });
        fixture.grant(Describe, Topic, "*").await;
        assert_eq!(user.errors(FOLLOWER, 12, new.metadata()).await, [TopicAuthorizationFailed]);
        assert_eq!(user.errors(FOLLOWER, 6, new.delete_topic(6, false)).await, [UnknownTopicOrPartition]);
        fixture.grant(Create, Topic, "*").await;
        assert_eq!(user.errors(FOLLOWER, 12, new.metadata()).await, [UnknownTopicOrPartition]);
        let mut request = new.metadata();
        request.include_topic_authorized_operations = true;
        let operations = user.expect(FOLLOWER, 12, request).await.topics[0].topic_authorized_operations;
        assert_eq!(operations, (1 << Create.id()) | (1 << Describe.id()));

        let created =
            user.call(FOLLOWER, 7, single::create_topic("second", 1, &[], 10_000)).await.topics.remove(0);
        assert_eq!(
            (created.error_code, created.topic_config_error_code),
            (0, TopicAuthorizationFailed as i16)
        );
        assert_eq!((created.num_partitions, created.configs.unwrap_or_default().len()), (-1, 0));

        assert_eq!(user.errors(FOLLOWER, 6, new.delete_topic(6, false)).await, [TopicAuthorizationFailed]);
        fixture.grant(Delete, Topic, new.topic).await;
        user.expect(FOLLOWER, 6, new.delete_topic(6, false)).await;
    });
}

/// `allow.everyone.if.no.acl.found` is set, so a node that decided without its ACLs would allow the request.
#[test]
fn restarted_controller_denies_until_it_has_its_acls_and_its_brokers_rejoin() {
    run(8, |fixture| async move {
        let (user, names) = (&fixture.user, &fixture.existing);
        fixture.restart(0).await;
        let (mut denials, request) = (0, requests::describe_quorum());
        while denials < 20 {
            fixture.world.sleep(model::time::Duration::from_millis(1)).await;
            let Some(mut connection) = user.try_connect(CONTROLLER).await else { continue };
            let code = connection.call(0, &request, user.soon()).await.unwrap().error_code;
            denials += usize::from(code == ClusterAuthorizationFailed as i16);
            assert!(
                [ClusterAuthorizationFailed as i16, protocol::ErrorCode::NotController as i16]
                    .contains(&code)
            );
        }
        fixture.seconds(30).await;
        let metadata = fixture.admin.expect(FOLLOWER, 12, names.metadata()).await;
        assert_eq!(metadata.topics[0].partitions[0].isr_nodes.len(), 2);
    });
}
