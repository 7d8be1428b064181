//! The client of the liveness phase. It demands from the healthy brokers the progress that the outage
//! permits, one step at a time, and then sends writes to the brokers that are cut off.
//!
//! | step | `Quorum` | `DiskFailure` | `Down`, `CutOff` |
//! |---|---|---|---|
//! | a new topic is committed | on one healthy broker | on all of them | on all of them |
//! | the healthy brokers are unfenced | | yes | yes, and the others are fenced |
//! | partitions accept acks=all, serve the record and refill their ISR | | see `owed` | see `owed` |
//! | a group forms, commits an offset and fetches it | | see `owed` | see `owed` |
//!
//! Arbitrary blocked links permit so little because Kafka's design tolerates no more. A leader that reaches
//! the controller but not its followers shrinks the ISR and stays the leader. A healthy broker that cannot
//! reach an active controller in the minority is fenced.

mod groups;
mod owed;
mod writes;

use super::{Client, Created, Session, create};
use model::time::Duration;
use protocol::messages::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponseTopic,
};
use sim_checkers::checkers::{Attempt, Finding};
use sim_scenario::scenario::TopicSpec;

/// The topic whose creation shows that the quorum commits.
const MARKER: &str = "liveness";
/// Maximum number of partitions that are checked.
const PARTITIONS_MAX: usize = 12;
/// Mean time between two attempts of a step.
const RETRY_MS: u64 = 400;
const REQUEST_TIMEOUT_MS: u64 = 3_000;

/// The class of an outage, which decides what progress is guaranteed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// The faulty brokers may reach some healthy brokers or listeners.
    Quorum,
    /// The faulty brokers are connected, but cannot write.
    DiskFailure,
    /// The faulty brokers do not run.
    Down,
    /// The faulty brokers run and serve clients, but exchange no requests with a healthy controller.
    CutOff,
}

/// What the client demands, and from which brokers.
pub(crate) struct Demands {
    pub(crate) scope: Scope,
    pub(crate) healthy: Vec<i32>,
    /// Whether the only faults were kills, after which a broker still has all its records.
    pub(crate) only_kills: bool,
    /// The time limit of each step.
    pub(crate) limit: Duration,
    /// The brokers' `min.insync.replicas`, which applies to `__consumer_offsets`.
    pub(crate) default_min_insync: usize,
    /// A session timeout that the coordinators accept.
    pub(crate) session_timeout_ms: i32,
}

/// One step of progress.
enum Step {
    /// A healthy broker commits and applies the marker topic.
    Commit,
    /// This healthy broker has applied the marker topic, and lists the right brokers as unfenced.
    Apply(i32),
    /// A partition accepts a record and serves it.
    Write(String, i32),
    /// A new group works.
    Group(String),
}

/// The metadata of all topics, up to the response's limit.
struct Topics {
    all: Vec<DescribeTopicPartitionsResponseTopic>,
    /// Whether no partition was left out.
    complete: bool,
}

struct Majority {
    client: Client,
    demands: Demands,
    /// Number of records produced so far.
    produced: u64,
}

/// Runs the steps, and reports the first that times out.
pub(crate) async fn run(client: Client, demands: Demands) {
    client.recorder().attempted(Attempt::Progress);
    let mut majority = Majority { client, demands, produced: 0 };
    if let Err(what) = majority.demand_all().await {
        let (healthy, limit_ms) = (&majority.demands.healthy, majority.demands.limit.as_millis() as u64);
        majority.client.recorder().found(&Finding::NoProgress { healthy, limit_ms, what: &what });
    }
}

impl Majority {
    async fn demand_all(&mut self) -> Result<(), String> {
        self.demand(&Step::Commit).await?;
        if self.demands.scope == Scope::Quorum {
            return Ok(());
        }
        for broker in self.demands.healthy.clone() {
            self.demand(&Step::Apply(broker)).await?;
        }
        let partitions = self.partitions();
        for (topic, partition) in &partitions {
            self.demand(&Step::Write(topic.clone(), *partition)).await?;
        }
        for group in groups::names() {
            self.demand(&Step::Group(group)).await?;
        }
        if self.demands.scope == Scope::CutOff {
            let mut faulty = self.client.context.ids.to_vec();
            faulty.retain(|id| !self.demands.healthy.contains(id));
            for broker in faulty {
                self.produce_to_cut_off(broker, &partitions).await;
                self.commit_to_cut_off(broker).await;
            }
        }
        Ok(())
    }

    /// Repeats a step until it succeeds. After the time limit, returns why the last attempt failed.
    async fn demand(&mut self, step: &Step) -> Result<(), String> {
        let deadline = self.client.true_now() + self.demands.limit;
        loop {
            let result = match step {
                Step::Commit => {
                    self.commit_marker().await.map_err(|why| format!("no metadata was committed: {why}"))
                }
                Step::Apply(broker) => self.check_metadata(*broker).await,
                Step::Write(topic, partition) => {
                    self.write(topic, *partition).await.map_err(|why| format!("{topic}-{partition} {why}"))
                }
                Step::Group(group) => {
                    self.run_group(group).await.map_err(|why| format!("group {group} {why}"))
                }
            };
            if result.is_ok() || self.client.true_now() >= deadline {
                return result;
            }
            self.client.rest_ms(RETRY_MS).await;
        }
    }

    async fn commit_marker(&mut self) -> Result<(), String> {
        let mut session = self.any_healthy().await?;
        match create(&self.client, &mut session, &TopicSpec::plain(MARKER, 1, true)).await {
            Created::Yes => Ok(()),
            Created::Exists if session.topic(MARKER).is_some() => Ok(()),
            Created::Exists | Created::No | Created::Broken => Err("a topic cannot be created".into()),
        }
    }

    async fn check_metadata(&mut self, broker: i32) -> Result<(), String> {
        let mut session = self.connect(broker).await?;
        let metadata = session.refresh(&self.client).await;
        let metadata = metadata.map_err(|error| format!("broker {broker} returns no metadata: {error}"))?;
        if session.topic(MARKER).is_none() {
            return Err(format!("broker {broker} does not apply committed metadata"));
        }
        let listed: Vec<i32> = metadata.brokers.iter().map(|broker| broker.node_id).collect();
        if let Some(id) = self.demands.healthy.iter().find(|id| !listed.contains(id)) {
            return Err(format!("broker {broker} lists the healthy broker {id} as fenced"));
        }
        match listed.iter().find(|id| !self.demands.healthy.contains(id)) {
            Some(id) if self.demands.scope != Scope::DiskFailure => {
                Err(format!("broker {broker} lists the faulty broker {id} as unfenced"))
            }
            _ => Ok(()),
        }
    }

    /// Random partitions of the initial topics.
    fn partitions(&mut self) -> Vec<(String, i32)> {
        let topics = self.client.context.topics.iter();
        let mut all: Vec<_> =
            topics.flat_map(|topic| (0..topic.partitions).map(|index| (topic.name.clone(), index))).collect();
        self.client.stream.shuffle(&mut all);
        all.truncate(PARTITIONS_MAX);
        all
    }

    async fn connect(&mut self, broker: i32) -> Result<Session, String> {
        let context = &self.client.context;
        let at = context.ids.iter().position(|id| *id == broker).ok_or(format!("names broker {broker}"))?;
        let addr = context.brokers[at];
        let session = Session::open_at(&mut self.client, addr).await;
        session.ok_or_else(|| format!("cannot be served: broker {broker} does not respond"))
    }

    async fn any_healthy(&mut self) -> Result<Session, String> {
        let broker = self.demands.healthy[self.client.stream.index(self.demands.healthy.len())];
        self.connect(broker).await
    }

    /// The topics as the broker of `session` knows them.
    async fn describe(&self, session: &mut Session) -> Result<Topics, String> {
        let (request, deadline) =
            (DescribeTopicPartitionsRequest::default(), self.client.after_ms(REQUEST_TIMEOUT_MS));
        let response = session.connection.call(0, &request, deadline).await;
        let response = response.map_err(|error| format!("cannot be described: {error}"))?;
        Ok(Topics { all: response.topics, complete: response.next_cursor.is_none() })
    }
}
