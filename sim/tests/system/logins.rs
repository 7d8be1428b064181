//! Tests that connections, HTTP streams and waiting fetches end with their logins.
//!
//! Broker 1 leads the topic. HTTP clients use broker 2, which relays their requests.

use crate::group_versions::first_join;
use crate::runtime::{NodeHandle, SimRuntime, World};
use crate::{BrokerSettings, CONTROLLER_PORT, cluster, cluster::CLUSTER_ID};
use ::client::Connection;
use ::client::single::{self, FetchLimits, Topic};
use ::runtime::{Runtime, Stream};
use model::security::{ScramMechanism, Secret};
use model::time::Duration;
use model::{Instant, Offset, PartitionIndex, TopicId, Uuid};
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::messages::create_delegation_token::CreateDelegationTokenRequest;
use protocol::messages::describe_delegation_token::DescribeDelegationTokenRequest;
use protocol::messages::{create_topics, find_coordinator, list_groups, sasl_authenticate, sasl_handshake};
use protocol::{ErrorCode, Request};
use sasl::{ClientCredentials, ClientStep, SaslClient};
use std::net::{IpAddr, SocketAddr};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const SASL_PORT: u16 = 9094;
const SCRAM: ScramMechanism = ScramMechanism::Sha256;
/// `leaver:pw` and `stayer:pw` in base 64.
const LEAVER: &str = "bGVhdmVyOnB3";
const STAYER: &str = "c3RheWVyOnB3";
const LAST_CHUNK: &str = "\r\n0\r\n\r\n";

struct Fixture {
    world: World,
    client: SimRuntime,
    brokers: [IpAddr; 2],
}

/// A request whose response the test reads piece by piece.
struct HttpStream {
    client: SimRuntime,
    reader: <<SimRuntime as Runtime>::Stream as Stream>::Reader,
    writer: <<SimRuntime as Runtime>::Stream as Stream>::Writer,
}

impl HttpStream {
    /// What arrives in the next three seconds.
    async fn read(&mut self) -> String {
        let (mut bytes, deadline) = (Vec::new(), self.client.now() + Duration::from_secs(3));
        tokio::select! { biased;
            _ = self.reader.read_to_end(&mut bytes) => {}
            () = self.client.sleep_until(deadline) => {}
        }
        String::from_utf8(bytes).unwrap()
    }

    /// Sends a record as a chunk, and returns the next part of the response.
    async fn produce(&mut self, text: &str) -> String {
        let record = format!(r#"{{"value":{{"type":"STRING","data":"{text}"}}}}"#);
        self.writer.write_all(format!("{:x}\r\n{record}\r\n", record.len()).as_bytes()).await.unwrap();
        self.read().await
    }
}

fn run(seed: u64, main: impl AsyncFnOnce(Fixture) + Send + 'static) {
    run_with(seed, Vec::new(), main);
}

fn run_with(
    seed: u64,
    more: Vec<(&'static str, &'static str)>,
    main: impl AsyncFnOnce(Fixture) + Send + 'static,
) {
    cluster::simulate(seed, move |world| async move {
        let nodes = [world.node("b1"), world.node("b2")];
        let client = cluster::boot_client(&world.node("client"));
        let brokers = [nodes[0].ip(), nodes[1].ip()];
        for (at, node) in nodes.iter().enumerate() {
            cluster::boot_broker(node, settings(&nodes, at, &more));
        }
        let fixture = Fixture { world, client, brokers };
        fixture.world.sleep(Duration::from_secs(10)).await;
        let assignment =
            create_topics::CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![1, 2] };
        let mut request = single::create_topic("orders", -1, &[], 10_000);
        (request.topics[0].replication_factor, request.topics[0].assignments) = (-1, vec![assignment]);
        assert_eq!(fixture.call(7, request).await.topics[0].error_code, 0);
        main(fixture).await;
    });
}

fn settings(nodes: &[NodeHandle], at: usize, more: &[(&str, &str)]) -> BrokerSettings {
    let ip = nodes[at].ip();
    let mut listeners = format!("PLAINTEXT://{ip}:9092,SASL_PLAINTEXT://{ip}:{SASL_PORT}");
    if at == 0 {
        listeners += &format!(",CONTROLLER://{ip}:{CONTROLLER_PORT}");
    }
    let pairs = [
        ("listeners", &*listeners),
        (
            "listener.security.protocol.map",
            "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        ),
        ("offsets.topic.num.partitions", "1"),
        ("offsets.topic.replication.factor", "2"),
        ("group.initial.rebalance.delay.ms", "20000"),
        ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256"),
        (
            "sasl.jaas.config",
            "org.apache.kafka.common.security.plain.PlainLoginModule required user_plain=\"pw\";",
        ),
        ("listener.name.sasl_plaintext.plain.connections.max.reauth.ms", "4000"),
    ];
    cluster::settings(nodes, at, 1, &[&pairs[..], more].concat())
}

fn set_password(user: &str, mechanism: ScramMechanism, password: &str) -> AlterUserScramCredentialsRequest {
    let upsertion = ScramCredentialUpsertion {
        name: user.to_owned(),
        mechanism: mechanism.id(),
        iterations: 4096,
        salt: "salt".into(),
        salted_password: sasl::scram::salted_password(mechanism, password, b"salt", 4096)
            .expose()
            .clone()
            .into(),
    };
    AlterUserScramCredentialsRequest { upsertions: vec![upsertion], deletions: Vec::new() }
}

fn delete_user(user: &str) -> AlterUserScramCredentialsRequest {
    let deletions = vec![ScramCredentialDeletion { name: user.to_owned(), mechanism: SCRAM.id() }];
    AlterUserScramCredentialsRequest { upsertions: Vec::new(), deletions }
}

impl Fixture {
    fn soon(&self) -> Instant {
        self.client.now() + Duration::from_secs(60)
    }

    async fn connect(&self, broker: usize, port: u16) -> Connection {
        let address = SocketAddr::new(self.brokers[broker], port);
        Connection::open(&self.client, address, "test", self.soon()).await.unwrap()
    }

    async fn call<Q: Request>(&self, version: i16, request: Q) -> Q::Response {
        self.connect(1, 9092).await.call(version, &request, self.soon()).await.unwrap()
    }

    /// A connection whose session ends after 4 s.
    async fn log_in(&self, broker: usize) -> Connection {
        let mut connection = self.connect(broker, SASL_PORT).await;
        let handshake = sasl_handshake::SaslHandshakeRequest { mechanism: "PLAIN".to_owned() };
        connection.call(1, &handshake, self.soon()).await.unwrap();
        let login = sasl_authenticate::SaslAuthenticateRequest { auth_bytes: "\0plain\0pw".into() };
        assert_eq!(connection.call(1, &login, self.soon()).await.unwrap().session_lifetime_ms, 4000);
        connection
    }

    /// Creates a SCRAM user, and connects as that user.
    async fn log_in_as_new(&self, user: &str, broker: usize) -> Connection {
        self.alter_users(set_password(user, SCRAM, "pw")).await;
        let mut connection = self.connect(broker, SASL_PORT).await;
        let handshake = sasl_handshake::SaslHandshakeRequest { mechanism: SCRAM.name().to_owned() };
        connection.call(1, &handshake, self.soon()).await.unwrap();
        let (user, password) = (user.to_owned(), Secret::new("pw".to_owned()));
        let credentials = ClientCredentials::Scram { mechanism: SCRAM, user, password, token_auth: false };
        let (mut exchange, mut message) = SaslClient::start(&credentials, &[7; 32]);
        loop {
            let request = sasl_authenticate::SaslAuthenticateRequest { auth_bytes: message.into() };
            let response = connection.call(1, &request, self.soon()).await.unwrap();
            match exchange.step(&response.auth_bytes).unwrap() {
                ClientStep::Send(next) => message = next,
                ClientStep::Done => return connection,
            }
        }
    }

    async fn is_served(&self, connection: &mut Connection) -> bool {
        connection.call(0, &list_groups::ListGroupsRequest::default(), self.soon()).await.is_ok()
    }

    async fn alter_users(&self, request: AlterUserScramCredentialsRequest) {
        assert!(self.call(0, request).await.results.iter().all(|result| result.error_code == 0));
        self.world.sleep(Duration::from_millis(100)).await;
    }

    async fn open(&self, user: &str, line: &str, headers: &str) -> HttpStream {
        let address = SocketAddr::new(self.brokers[1], SASL_PORT);
        let (reader, mut writer) = self.client.connect(address).await.unwrap().into_split();
        let head = format!("{line} HTTP/1.1\r\nAuthorization: Basic {user}\r\n{headers}\r\n");
        writer.write_all(head.as_bytes()).await.unwrap();
        HttpStream { client: self.client.clone(), reader, writer }
    }
}

#[test]
fn http_streams_of_a_deleted_user_end_and_those_of_other_users_continue() {
    run(1, async |fixture| {
        for user in ["leaver", "stayer"] {
            fixture.alter_users(set_password(user, SCRAM, "pw")).await;
        }
        let follow =
            async |user| fixture.open(user, "GET /topics/orders/records?format=sse&offset=0", "").await;
        let (line, chunked) = (
            format!("POST /v3/clusters/{CLUSTER_ID}/topics/orders/records"),
            "Transfer-Encoding: chunked\r\n",
        );
        let (mut leaver_events, mut stayer_events) = (follow(LEAVER).await, follow(STAYER).await);
        let mut leaver_writes = fixture.open(LEAVER, &line, chunked).await;
        let mut stayer_writes = fixture.open(STAYER, &line, chunked).await;
        assert!(leaver_writes.produce("early").await.contains(r#""offset":0"#));
        assert!(leaver_events.read().await.contains("early"));
        let import = "Content-Type: application/json\r\nContent-Length: 11\r\n";
        let mut leaver_import = fixture.open(LEAVER, "POST /topics/orders/records", import).await;
        fixture.world.sleep(Duration::from_millis(100)).await;

        fixture.alter_users(delete_user("leaver")).await;
        leaver_import.writer.write_all(br#"["denied"]"#).await.unwrap();
        let (rejected, accepted) =
            tokio::join!(biased; leaver_writes.produce("denied"), stayer_writes.produce("late"));
        assert!(rejected.contains(r#"{"error_code":401,"#) && rejected.ends_with(LAST_CHUNK), "{rejected}");
        assert!(accepted.contains(r#""offset":1"#), "{accepted}");
        assert!(leaver_import.read().await.starts_with("HTTP/1.1 401 "));
        let events = leaver_events.read().await;
        assert!(events.contains("event: error\ndata: {\"error_code\":401,"), "{events}");
        assert!(events.ends_with(LAST_CHUNK) && !events.contains("late"), "{events}");
        let events = stayer_events.read().await;
        assert!(
            events.contains("late") && !events.contains("denied") && !events.contains("error"),
            "{events}"
        );
    });
}

#[test]
fn fetch_does_not_respond_long_after_its_session() {
    run(2, async |fixture| {
        let topic = Topic { name: "orders".into(), id: TopicId(Uuid::ZERO) };
        let limits = FetchLimits { max_wait_ms: i32::MAX, min_bytes: 1, max_bytes: 1 << 20 };
        let fetch = single::fetch(&topic, PartitionIndex(0), Offset(0), limits);
        let (mut connection, began) = (fixture.log_in(0).await, fixture.client.now());
        let response = connection.call(12, &fetch, fixture.soon()).await.unwrap();
        assert_eq!(single::fetched(&response).unwrap().error_code, 0);
        assert!((8_000..10_000).contains(&fixture.client.now().since(began).as_millis()));

        // A JoinGroup still gets its response after the session, and delays the fetch behind it.
        let find = find_coordinator::FindCoordinatorRequest { key: "g".to_owned(), ..Default::default() };
        let coordinator = fixture.call(3, find).await.node_id as usize - 1;
        fixture.world.sleep(Duration::from_secs(5)).await;
        let join = first_join("g", "test", 60_000);
        let mut connection = fixture.log_in(coordinator).await;
        let (joined, fetched) =
            (connection.send(3, &join).await.unwrap(), connection.send(12, &fetch).await.unwrap());
        assert_eq!(joined.response(fixture.soon()).await.unwrap().error_code, 0);
        assert!(matches!(fetched.response(fixture.soon()).await, Err(::client::CallError::Closed(_))));
    });
}

#[test]
fn connections_end_with_their_credential() {
    run(3, async |fixture| {
        let mut waiting = fixture.log_in_as_new("leaver", 0).await;
        let mut changed = fixture.log_in_as_new("changer", 1).await;
        let mut unchanged = fixture.log_in_as_new("stayer", 0).await;
        let topic = Topic { name: "orders".into(), id: TopicId(Uuid::ZERO) };
        let limits = FetchLimits { max_wait_ms: 2000, min_bytes: 1, max_bytes: 1 << 20 };
        let fetch = single::fetch(&topic, PartitionIndex(0), Offset(0), limits);
        let fetched = waiting.send(12, &fetch).await.unwrap();
        fixture.world.sleep(Duration::from_millis(100)).await;
        fixture.alter_users(delete_user("leaver")).await;
        fixture.alter_users(set_password("changer", SCRAM, "new")).await;
        fixture.alter_users(set_password("stayer", ScramMechanism::Sha512, "other")).await;
        assert!(!fixture.is_served(&mut changed).await);
        assert!(matches!(fetched.response(fixture.soon()).await, Err(::client::CallError::Closed(_))));
        assert!(fixture.is_served(&mut unchanged).await);

        // An idle connection has been closed by the time that its credential returns.
        fixture.alter_users(delete_user("stayer")).await;
        fixture.world.sleep(Duration::from_secs(6)).await;
        fixture.alter_users(set_password("stayer", SCRAM, "pw")).await;
        assert!(!fixture.is_served(&mut unchanged).await);
    });
}

#[test]
fn user_changes_all_its_own_mechanisms_and_can_then_do_nothing_else() {
    run(4, async |fixture| {
        let mut connection = fixture.log_in_as_new("ops", 1).await;
        for mechanism in ScramMechanism::ALL {
            let request = set_password("ops", mechanism, "new");
            assert_eq!(connection.call(0, &request, fixture.soon()).await.unwrap().results[0].error_code, 0);
        }
        assert!(!fixture.is_served(&mut connection).await);
    });
}

#[test]
fn user_of_the_nodes_cannot_be_deleted_and_outlasts_a_new_password() {
    let jaas =
        r#"org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="pw";"#;
    let node_login = [
        ("inter.broker.listener.name", "SASL_PLAINTEXT"),
        ("sasl.mechanism.inter.broker.protocol", "SCRAM-SHA-256"),
        ("listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config", jaas),
    ];
    run_with(5, node_login.to_vec(), async |fixture| {
        let mut connection = fixture.log_in_as_new("node", 0).await;
        let rejected = fixture.call(0, delete_user("node")).await.results.remove(0);
        assert_eq!(rejected.error_code, ErrorCode::PolicyViolation as i16, "{rejected:?}");
        fixture.alter_users(set_password("node", SCRAM, "new")).await;
        assert!(fixture.is_served(&mut connection).await);
    });
}

#[test]
fn deleted_user_has_no_token_even_if_it_requests_one_during_the_deletion() {
    run_with(9, vec![("delegation.token.secret.key", "key")], async |fixture| {
        let (create, mut received) = (CreateDelegationTokenRequest::default(), Vec::new());
        let kept = fixture.log_in(1).await.call(3, &create, fixture.soon()).await.unwrap().token_id;
        let mut admin = fixture.connect(0, 9092).await;
        for broker in [0, 1, 0, 1, 0, 1] {
            let mut leaver = fixture.log_in_as_new("leaver", broker).await;
            received.push(leaver.call(3, &create, fixture.soon()).await.unwrap().token_id);
            let deletion = admin.send(0, &delete_user("leaver")).await.unwrap();
            received.extend(leaver.call(3, &create, fixture.soon()).await.ok().map(|token| token.token_id));
            assert_eq!(deletion.response(fixture.soon()).await.unwrap().results[0].error_code, 0);
        }
        let all = DescribeDelegationTokenRequest { owners: None };
        let tokens = fixture.log_in(0).await.call(3, &all, fixture.soon()).await.unwrap().tokens;
        assert!(tokens.iter().any(|token| token.token_id == kept));
        assert!(!tokens.iter().any(|token| received.contains(&token.token_id)), "{tokens:?}");
    });
}
