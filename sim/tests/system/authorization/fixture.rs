//! A cluster with an authorizer, and with a topic, a group and a transaction to protect.
//!
//! No client logs in. All are `User:ANONYMOUS`, and the ACLs tell them apart by their hosts. There is no
//! super user, so the brokers too have only the rights that ACLs give them.

use super::requests::{self, Names};
use crate::runtime::{NodeHandle, SimRuntime, World};
use crate::{CONTROLLER_PORT, cluster};
use ::client::{Connection, single};
use ::runtime::{Runtime, Stream};
use model::security::AclOperation::{self, All, ClusterAction, Create, Describe};
use model::security::{CLUSTER_NAME, Permission, ResourceType};
use model::time::Duration;
use model::{Instant, Uuid};
use protocol::messages::*;
use protocol::{ErrorCode, Request};
use std::fmt::Debug;
use std::net::{IpAddr, SocketAddr};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// A listener of the cluster: its node and its port.
pub type Listener = (usize, u16);
/// The broker that leads the topic. Its node is also the only controller.
pub const LEADER: Listener = (0, 9092);
/// The other broker, which forwards requests.
pub const FOLLOWER: Listener = (1, 9092);
pub const CONTROLLER: Listener = (0, CONTROLLER_PORT);

pub struct Fixture {
    pub world: World,
    pub nodes: [NodeHandle; 2],
    /// A client that may do everything.
    pub admin: Client,
    /// A client without rights, until a test grants some.
    pub user: Client,
    /// The resources that exist.
    pub existing: Names,
}

pub struct Client {
    runtime: SimRuntime,
    ip: IpAddr,
    nodes: [IpAddr; 2],
}

pub fn run<Fut: Future<Output = ()>>(seed: u64, main: impl FnOnce(Fixture) -> Fut + Send + 'static) {
    cluster::simulate(seed, move |world| async move {
        let nodes = [world.node("b1"), world.node("b2")];
        let client = |name| {
            let node = world.node(name);
            let runtime = cluster::boot_client(&node);
            Client { runtime, ip: node.ip(), nodes: [nodes[0].ip(), nodes[1].ip()] }
        };
        let (admin, user) = (client("admin"), client("user"));
        let existing = Names {
            topic: "secret-topic",
            group: "secret-group",
            transactional_id: "secret-transaction",
            topic_id: Uuid::ZERO,
            member: String::new(),
            producer: (-1, -1),
        };
        let mut fixture = Fixture { world, nodes, admin, user, existing };
        fixture.boot(0);
        fixture.seconds(10).await;
        fixture.create_acls().await;
        fixture.boot(1);
        fixture.seconds(10).await;
        Box::pin(fixture.create_resources()).await;
        main(fixture).await
    });
}

/// The codes other than NONE in all fields of a response whose names end in `error_code`.
pub fn errors(response: &str) -> Vec<ErrorCode> {
    let code = |rest: &str| rest.split([',', ' ']).next().unwrap().parse::<i16>().unwrap();
    let mut codes: Vec<i16> =
        response.split("error_code: ").skip(1).map(code).filter(|code| *code != 0).collect();
    codes.sort_unstable();
    codes.dedup();
    codes.into_iter().map(ErrorCode::from_code).collect()
}

impl Client {
    pub fn soon(&self) -> Instant {
        self.runtime.now() + Duration::from_secs(60)
    }

    pub async fn connect(&self, listener: Listener) -> Connection {
        self.try_connect(listener).await.expect("the node is listening")
    }

    pub async fn try_connect(&self, (node, port): Listener) -> Option<Connection> {
        let addr = SocketAddr::new(self.nodes[node], port);
        Connection::open(&self.runtime, addr, "test", self.soon()).await.ok()
    }

    pub async fn call<Q: Request>(&self, listener: Listener, version: i16, request: Q) -> Q::Response {
        self.connect(listener).await.call(version, &request, self.soon()).await.unwrap()
    }

    /// The status and the whole response of an HTTP request. `target` is the method and the path.
    pub async fn http(&self, (node, port): Listener, target: &str, json: &str) -> (u16, String) {
        let addr = SocketAddr::new(self.nodes[node], port);
        let (mut reader, mut writer) = self.runtime.connect(addr).await.unwrap().into_split();
        let request = format!(
            "{target} HTTP/1.1\r\nHost: {addr}\r\nConnection: close\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n{json}",
            json.len()
        );
        writer.write_all(request.as_bytes()).await.unwrap();
        let mut response = Vec::new();
        reader.read_to_end(&mut response).await.unwrap();
        let response = String::from_utf8(response).unwrap();
        (response.split(' ').nth(1).unwrap().parse().unwrap(), response)
    }

    /// The errors in the response to a request.
    pub async fn errors<Q>(&self, listener: Listener, version: i16, request: Q) -> Vec<ErrorCode>
    where
        Q: Request<Response: Debug>,
    {
        errors(&format!("{:?}", self.call(listener, version, request).await))
    }

    /// Sends a request that must succeed.
    pub async fn expect<Q>(&self, listener: Listener, version: i16, request: Q) -> Q::Response
    where
        Q: Request<Response: Debug>,
    {
        let response = self.call(listener, version, request).await;
        assert_eq!(errors(&format!("{response:?}")), [], "{response:?}");
        response
    }
}

fn acl(
    host: IpAddr,
    operation: AclOperation,
    (kind, name): (ResourceType, &str),
) -> create_acls::AclCreation {
    new!(create_acls::AclCreation {
        resource_type: kind.id(),
        resource_name: name.to_owned(),
        principal: "User:ANONYMOUS".to_owned(),
        host: host.to_string(),
        operation: operation.id(),
        permission_type: Permission::Allow.id(),
    })
}

impl Fixture {
    /// Kills a node and starts it again.
    pub async fn restart(&self, node: usize) {
        self.nodes[node].kill();
        self.seconds(1).await;
        self.boot(node);
    }

    fn boot(&self, node: usize) {
        let own = [
            ("offsets.topic.num.partitions", "1"),
            ("offsets.topic.replication.factor", "2"),
            ("transaction.state.log.num.partitions", "1"),
            ("transaction.state.log.replication.factor", "2"),
            ("share.coordinator.state.topic.num.partitions", "1"),
            ("share.coordinator.state.topic.replication.factor", "2"),
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            // It applies only until `create_acls` has given every resource an ACL.
            ("allow.everyone.if.no.acl.found", "true"),
        ];
        let mut own = own.to_vec();
        own.extend((node == FOLLOWER.0).then_some(("tidemark.http.metrics.acl.enable", "true")));
        cluster::boot_broker(&self.nodes[node], cluster::settings(&self.nodes, node, 1, &own));
    }

    pub async fn seconds(&self, seconds: u64) {
        self.world.sleep(Duration::from_secs(seconds)).await;
    }

    async fn create_acls(&self) {
        let cluster = (ResourceType::Cluster, CLUSTER_NAME);
        let named = [ResourceType::Topic, ResourceType::Group, ResourceType::TransactionalId];
        let mut creations = named.map(|kind| acl(self.admin.ip, All, (kind, "*"))).to_vec();
        creations.push(acl(self.admin.ip, All, cluster));
        for node in &self.nodes {
            creations.extend([ClusterAction, Create, Describe].map(|it| acl(node.ip(), it, cluster)));
        }
        self.admin.expect(LEADER, 3, create_acls::CreateAclsRequest { creations }).await;
    }

    /// Allows the user an operation.
    pub async fn grant(&self, operation: AclOperation, kind: ResourceType, name: &str) {
        let creations = vec![acl(self.user.ip, operation, (kind, name))];
        self.admin.expect(FOLLOWER, 3, create_acls::CreateAclsRequest { creations }).await;
    }

    /// Deletes all ACLs of the user.
    pub async fn revoke_all(&self) {
        let mut request = requests::delete_all_acls();
        request.filters[0].host_filter = Some(self.user.ip.to_string());
        self.admin.expect(LEADER, 3, request).await;
    }

    /// The broker that coordinates the group (key type 0) or the transactional id (1).
    pub async fn coordinator(&self, key_type: i8) -> Listener {
        let request = self.existing.find_coordinator(3, key_type);
        (self.admin.expect(FOLLOWER, 3, request).await.node_id as usize - 1, 9092)
    }

    /// Creates a topic with a record, a group with a member and an offset, and an open transaction.
    async fn create_resources(&mut self) {
        let assignment =
            create_topics::CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![1, 2] };
        let mut request = single::create_topic(self.existing.topic, -1, &[], 10_000);
        (request.topics[0].replication_factor, request.topics[0].assignments) = (-1, vec![assignment]);
        self.existing.topic_id = self.admin.expect(FOLLOWER, 7, request).await.topics[0].topic_id;
        let (groups, transactions) = (self.coordinator(0).await, self.coordinator(1).await);
        self.seconds(5).await;
        self.admin.expect(LEADER, 9, self.existing.produce(false)).await;
        self.admin.expect(groups, 8, self.existing.offset_commit()).await;
        self.existing.member = self.admin.expect(groups, 3, self.existing.join_group()).await.member_id;
        self.admin.expect(groups, 3, self.existing.sync_group()).await;
        let producer = self.admin.expect(transactions, 4, self.existing.init_producer_id(true)).await;
        self.existing.producer = (producer.producer_id, producer.producer_epoch);
        self.admin.expect(transactions, 3, self.existing.add_partitions(3)).await;
        self.seconds(5).await;
    }

    /// The offsets of every log, the metadata log included, and the state of the group and the transaction.
    pub async fn state(&self) -> Vec<String> {
        let quorum = self.admin.expect(LEADER, 0, requests::describe_quorum()).await;
        let mut state = vec![quorum.topics[0].partitions[0].high_watermark.to_string()];
        for broker in [LEADER, FOLLOWER] {
            for topic in [self.existing.topic, "__consumer_offsets", "__transaction_state"] {
                for timestamp in [-1, -2] {
                    let request = Names { topic, ..self.existing.clone() }.list_offsets(-2, timestamp);
                    state.push(format!("{:?}", self.admin.call(broker, 6, request).await));
                }
            }
            state.push(format!("{:?}", self.admin.call(broker, 5, self.existing.describe_groups()).await));
            state.push(format!(
                "{:?}",
                self.admin.call(broker, 0, self.existing.describe_transactions()).await
            ));
        }
        state
    }
}
