//! The client of the degraded phase. It repeats one operation until it succeeds.

use super::member::Member;
use super::{Client, REQUEST_MS, Session, batch_of, call, code, leader_session};
use crate::workload::transactions::consumer::fetch;
use crate::workload::transactions::requests::{self, Api, Identity};
use crate::workload::transactions::router::{Router, Target};
use crate::workload::{TOPIC_CONFIGS, config_admin, coordinators, record_deleter, topic_admin};
use client::single::{self, FetchLimits, Topic};
use model::PartitionIndex;
use protocol::ErrorCode;
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::transactions::ProducerEpoch;
use sim_checkers::history::Value;
use sim_scenario::scenario::TopicSpec;
use std::net::SocketAddr;
use std::sync::Arc;

/// The name of the topic, the group and the transactional ID.
pub(crate) const NAME: &str = "degraded";
/// The topic whose records the client deletes to free space.
pub(crate) const OLD_TOPIC: &str = "degraded-old";
/// The timestamp of its records, which have then expired by any broker's retention clock.
const OLD_TIMESTAMP: i64 = 1_000;
/// Each record gets a segment of its own.
pub(crate) const SEGMENT_BYTES: &str = "1024";
const VALUE_BYTES: usize = 600;
const TRANSACTION_TIMEOUT_MS: u64 = 900_000;
const SESSION_TIMEOUT_MS: u64 = 6_000;
const REBALANCE_TIMEOUT_MS: u64 = 3_000;
const BACKOFF_MS_MAX: u64 = 4_000;
/// The offset with which DeleteRecords names the high watermark.
const HIGH_WATERMARK: i64 = -1;

#[derive(Clone, Debug)]
pub(crate) enum Operation {
    CreateTopic(TopicSpec),
    /// Every replicated partition has all its replicas in the ISR.
    AwaitFullIsrs,
    /// The broker responds to Metadata.
    Connect(SocketAddr),
    Produce {
        acks: i16,
        expected: ErrorCode,
    },
    /// The leader serves every record that it has acknowledged with acks=all.
    Fetch,
    /// A member joins the group, commits an offset and fetches it.
    JoinAndCommit,
    BeginTransaction,
    /// The transaction ends, and a `read_committed` fetch shows the result.
    EndTransaction {
        commits: bool,
    },
    ProduceOldRecord,
    DeleteTopic,
    DeleteRecords,
    LowerRetention,
}

/// What the client keeps between two operations.
#[derive(Default)]
pub(crate) struct Progress {
    /// The lowest replication factor of an internal topic.
    pub(crate) coordinator_replicas: usize,
    attempts: u64,
    acknowledged: Vec<(i64, Value)>,
    /// The producer of the open transaction, and its record.
    transaction: Option<(Identity, i64, Value)>,
}

type Attempt<T = ()> = Result<T, String>;

impl Progress {
    /// At the client's deadline, returns why the operation has failed.
    pub(crate) async fn demand(&mut self, mut client: Client, operation: &Operation) -> Attempt {
        client.stream = client.stream.fork(&self.attempts.to_string());
        client.context.topics = Arc::default();
        let (mut backoff_ms, mut result) = (100, self.attempt(&mut client, operation).await);
        while result.is_err() {
            client.rest_ms(backoff_ms).await;
            if client.over() {
                break;
            }
            backoff_ms = BACKOFF_MS_MAX.min(2 * backoff_ms);
            result = self.attempt(&mut client, operation).await;
        }
        result
    }

    async fn attempt(&mut self, client: &mut Client, operation: &Operation) -> Attempt {
        self.attempts += 1;
        match *operation {
            Operation::CreateTopic(ref spec) => succeeded(topic_admin::ensure_created(client, spec).await),
            Operation::AwaitFullIsrs => self.check_isrs(client).await,
            Operation::Connect(addr) => succeeded(Session::open_at(client, addr).await).map(drop),
            Operation::Produce { acks, expected } => {
                let offset = self.produce(client, NAME, acks, expected).await?;
                if acks == -1 && expected == ErrorCode::None {
                    self.acknowledged.push((offset, self.value()));
                }
                Ok(())
            }
            Operation::Fetch => {
                for &(offset, value) in &self.acknowledged {
                    expect_record(client, (offset, value), None).await?;
                }
                Ok(())
            }
            Operation::JoinAndCommit => join_and_commit(client, self.attempts as i64).await,
            Operation::BeginTransaction => self.begin_transaction(client).await,
            Operation::EndTransaction { commits } => {
                let (identity, offset, value) = self.transaction.as_ref().expect("a transaction has begun");
                send(client, Target::TransactionCoordinator(NAME.into()), identity.end(commits)).await?;
                expect_record(client, (*offset, *value), Some(commits)).await
            }
            Operation::ProduceOldRecord => {
                self.produce(client, OLD_TOPIC, -1, ErrorCode::None).await.map(drop)
            }
            Operation::DeleteTopic => {
                let mut session = succeeded(Session::open(client).await)?;
                topic_admin::delete(client, &mut session, OLD_TOPIC).await;
                session.topic(OLD_TOPIC).map_or(Ok(()), |_| Err("the topic still exists".into()))
            }
            Operation::DeleteRecords => {
                let ((mut session, _), tp) = (leader(client, OLD_TOPIC).await?, (OLD_TOPIC.into(), 0));
                succeeded(record_deleter::delete_before(client, &mut session, tp, HIGH_WATERMARK).await)
            }
            Operation::LowerRetention => {
                let mut session = succeeded(Session::open(client).await)?;
                let request =
                    config_admin::alter_request(TOPIC_CONFIGS, OLD_TOPIC, &[("retention.ms", Some("1000"))]);
                let response = succeeded(call(client, &mut session, 0, &request).await)?;
                expect_code(succeeded(response.responses.first())?.error_code, ErrorCode::None)
            }
        }
    }

    fn value(&self) -> Value {
        Value { client: 0, counter: self.attempts }
    }

    async fn check_isrs(&mut self, client: &mut Client) -> Attempt {
        let brokers = client.context.brokers.clone();
        for &addr in brokers.iter() {
            let mut session =
                Session::open_at(client, addr).await.ok_or(format!("{addr} does not respond"))?;
            let topics = succeeded(session.refresh(client).await.ok())?.topics;
            session.topic(NAME).ok_or(format!("{addr} has stale metadata"))?;
            for topic in &topics {
                let mut replicated = topic.partitions.iter().filter(|it| it.replica_nodes.len() > 1);
                if let Some(it) = replicated.find(|it| it.isr_nodes.len() < it.replica_nodes.len()) {
                    let name = topic.name.as_deref().unwrap_or_default();
                    return Err(format!("{name}-{} has the ISR {:?}", it.partition_index, it.isr_nodes));
                }
            }
            let internal = topics.iter().filter(|it| it.is_internal).flat_map(|it| &it.partitions);
            self.coordinator_replicas = internal.map(|it| it.replica_nodes.len()).min().unwrap_or(0);
        }
        Ok(())
    }

    /// Returns the offset in the response.
    async fn produce(&self, client: &mut Client, name: &str, acks: i16, expected: ErrorCode) -> Attempt<i64> {
        let (mut session, topic) = leader(client, name).await?;
        let timestamp = if name == OLD_TOPIC { OLD_TIMESTAMP } else { client.runtime.wall_ms() };
        let batch = batch_of(BatchBuilder::produced(), &topic, self.value(), VALUE_BYTES, timestamp);
        let request = single::produce(&topic, PartitionIndex(0), acks, REQUEST_MS as i32, batch);
        let response = succeeded(call(client, &mut session, 0, &request).await)?;
        let produced = succeeded(single::produced(&response))?;
        expect_code(produced.error_code, expected).map(|()| produced.base_offset)
    }

    async fn begin_transaction(&mut self, client: &mut Client) -> Attempt {
        let (coordinator, tp) = (Target::TransactionCoordinator(NAME.into()), (NAME.to_owned(), 0));
        let (_, topic) = leader(client, NAME).await?;
        let granted =
            send(client, coordinator.clone(), requests::init(NAME, TRANSACTION_TIMEOUT_MS, None)).await?;
        let producer = ProducerEpoch { id: granted.producer_id, epoch: granted.producer_epoch };
        let identity = Identity { id: NAME.into(), producer };
        send(client, coordinator, identity.add_partition(&tp)).await?;
        let batch = batch_of(identity.batch(0), &topic, self.value(), VALUE_BYTES, client.runtime.wall_ms());
        let response = send(client, Target::Leader(tp), identity.produce(&topic, 0, batch)).await?;
        self.transaction =
            Some((identity, succeeded(single::produced(&response))?.base_offset, self.value()));
        Ok(())
    }
}

fn succeeded<T>(result: Option<T>) -> Attempt<T> {
    result.ok_or_else(|| "a request gets an error or no response".into())
}

fn expect_code(found: i16, expected: ErrorCode) -> Attempt {
    if found == expected as i16 { Ok(()) } else { Err(format!("the broker returns {}", code(found))) }
}

async fn leader(client: &mut Client, topic: &str) -> Attempt<(Session, Topic)> {
    leader_session(client, topic, 0).await.ok_or_else(|| format!("{topic}-0 has no leader that responds"))
}

async fn send<Q: Api>(client: &mut Client, target: Target, request: Q) -> Attempt<Q::Response> {
    let mut router = succeeded(Router::open(client, 0).await)?;
    router.send(client, &target, None, request).await.map_err(|why| format!("{:?} fails: {why:?}", Q::KEY))
}

/// With the outcome of its transaction, it reads with `read_committed`.
async fn expect_record(client: &mut Client, record: (i64, Value), commits: Option<bool>) -> Attempt {
    let (mut session, topic) = leader(client, NAME).await?;
    let limits = FetchLimits { max_wait_ms: 500, min_bytes: 1, max_bytes: 1 << 16 };
    let fetched = fetch(client, &mut session, (&topic, 0), record.0, commits.is_some(), limits).await;
    let fetched = fetched.map_err(|error| format!("Fetch returns {error:?}"))?;
    match fetched.next > record.0 && fetched.records.contains(&record) == commits.unwrap_or(true) {
        true => Ok(()),
        false => Err(format!("Fetch returns {:?} for {record:?}", fetched.records.first())),
    }
}

async fn join_and_commit(client: &mut Client, offset: i64) -> Attempt {
    let member = Member::connect(client, NAME, SESSION_TIMEOUT_MS, REBALANCE_TIMEOUT_MS).await;
    let mut member = member.ok_or("the group has no coordinator that responds")?;
    member.join_and_sync().await.map_err(|error| format!("JoinGroup or SyncGroup returns {error:?}"))?;
    let (session, sender) = (&mut member.session, (member.join.member_id.as_str(), member.generation));
    let committed = coordinators::commit_offset(client, session, NAME, sender, NAME, 0, offset).await;
    expect_code(succeeded(committed)?, ErrorCode::None)?;
    match succeeded(coordinators::fetch_all(client, session, NAME).await)?.as_slice() {
        [(_, 0, found)] if *found == offset => Ok(()),
        found => Err(format!("OffsetFetch returns {found:?} instead of {offset}")),
    }
}
