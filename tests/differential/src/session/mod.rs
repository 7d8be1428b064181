//! Runs a case on one broker and returns the normalised responses.

mod node;
mod normalize;
mod producers;
mod symbols;

pub use node::Node;

use crate::apis::{self, Effect};
use crate::case::Step;
use crate::connection::{Connection, OUTCOME, TIMEOUT, outcome};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use symbols::Symbols;

/// Every name that the test creates contains this text.
pub const RESERVED: &str = "difftest-";

/// How long a session waits where no request can show that the broker has finished.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    /// The pause after a request that changes something. It also gives consecutive appends different
    /// timestamps.
    pause: Duration,
    /// A JoinGroup or SyncGroup without a response after this time is waiting for another member.
    rebalance: Duration,
    /// A broker that neither responds to another request nor closes the connection in this time is stuck.
    stuck: Duration,
}

impl Pace {
    /// For searching and shrinking.
    pub const FAST: Pace = Pace {
        pause: Duration::from_millis(2),
        rebalance: Duration::from_millis(15),
        stuck: Duration::from_secs(3),
    };
    /// For confirming a difference.
    pub const SLOW: Pace = Pace {
        pause: Duration::from_millis(40),
        rebalance: Duration::from_millis(250),
        stuck: Duration::from_secs(10),
    };
}

/// The inputs that both brokers share in one run of a case.
pub struct Run<'a> {
    /// The requests.
    pub steps: &'a [Step],
    /// The version of each request.
    pub versions: Vec<i16>,
    /// The value of the placeholder `~`.
    pub prefix: String,
    /// The value of the placeholder `T`.
    pub start: i64,
    /// How long to wait.
    pub pace: Pace,
}

struct Session<'a> {
    node: &'a mut Node,
    run: &'a Run<'a>,
    symbols: Symbols,
    /// The open connection of each user.
    connections: BTreeMap<Option<String>, Connection>,
    /// JoinGroup and SyncGroup requests without a response yet, each on its own connection, by step.
    waiting: Vec<(usize, Connection)>,
    responses: Vec<Value>,
    /// The responses to requests that had to wait: the step that released one, its own step, and the
    /// response.
    released: Vec<(usize, usize, Value)>,
}

/// Returns one response for each step. An error means that the broker no longer works.
pub fn run(node: &mut Node, run: &Run) -> Result<Vec<Value>, String> {
    let symbols = Symbols::new(&run.prefix, run.start, &node.log_dir);
    let connections = BTreeMap::new();
    let responses = vec![outcome("waiting for other members"); run.steps.len()];
    let mut session =
        Session { node, run, symbols, connections, waiting: Vec::new(), responses, released: Vec::new() };
    for index in 0..run.steps.len() {
        session.step(index)?;
    }
    let Session { node, symbols, responses, released, .. } = session;
    node.clean_up(run.steps, &symbols)?;
    let normalized = |index: usize, response| normalize::normalize(&run.steps[index].api, &symbols, response);
    let mut results: Vec<Value> = responses.iter().enumerate().map(|(at, it)| normalized(at, it)).collect();
    // A response that had to wait belongs to the request that released it, which is the one to shrink to.
    for (by, index, response) in &released {
        let key = format!("[{} in line {}]", run.steps[*index].api, index + 1);
        results[*by]["Released"][key] = normalized(*index, response);
    }
    Ok(results)
}

impl Session<'_> {
    fn step(&mut self, index: usize) -> Result<(), String> {
        let (step, version) = (&self.run.steps[index], self.run.versions[index]);
        let body = self.symbols.resolve(&apis::request(&step.api).fields, version, &step.body);
        let effect = apis::effect(step);
        if effect == Effect::Rebalance {
            let mut connection = self.node.connect(step.user.as_deref())?;
            connection.send(&step.api, version, &body);
            self.waiting.push((index, connection));
        } else {
            let response = self.call(step, version, &body)?;
            self.record(index, response);
        }
        match effect {
            Effect::None => return Ok(()),
            Effect::Log => {}
            Effect::Metadata => {
                // Both brokers create a topic for a Metadata request in the background.
                if self.node.applies_metadata_late || step.api == "Metadata" {
                    self.node.metadata_barrier()?;
                }
                self.symbols.learn_topics(&self.node.topics()?);
                if step.api == "DeleteTopics" {
                    self.node.group_barrier()?;
                }
            }
            Effect::Transaction => self.node.transaction_barrier(&self.symbols.transactional_ids())?,
            Effect::Group if step.api == "StreamsGroupHeartbeat" => {
                // Kafka creates the internal topics in the background.
                self.node.metadata_barrier()?;
                self.node.group_barrier()?;
            }
            Effect::Group | Effect::Rebalance => self.collect_waiting(index)?,
        }
        std::thread::sleep(self.run.pace.pause);
        Ok(())
    }

    fn call(&mut self, step: &Step, version: i16, body: &Value) -> Result<Value, String> {
        let open = self.connections.remove(&step.user);
        let mut connection = open.map_or_else(|| self.node.connect(step.user.as_deref()), Ok)?;
        connection.send(&step.api, version, body);
        // With acks=0 a broker reports an error by closing the connection. The next request shows that.
        let unacknowledged = body["Acks"] == 0;
        if unacknowledged {
            connection.send("ApiVersions", 0, &json!({}));
        }
        let response = connection.receive(self.run.pace.stuck).unwrap_or_else(|| outcome(TIMEOUT));
        if response[OUTCOME].is_string() {
            return Ok(response);
        }
        self.connections.insert(step.user.clone(), connection);
        Ok(if unacknowledged { outcome("no response") } else { response })
    }

    fn record(&mut self, index: usize, response: Value) {
        self.symbols.learn(&self.run.steps[index], &response);
        self.responses[index] = response;
    }

    /// Receives the JoinGroup and SyncGroup responses that the request `current` has released.
    fn collect_waiting(&mut self, current: usize) -> Result<(), String> {
        let mut synced = false;
        for (index, mut connection) in std::mem::take(&mut self.waiting) {
            let mut response =
                connection.receive(if synced { self.run.pace.pause } else { self.run.pace.rebalance });
            if response.is_none() && !synced {
                self.node.group_barrier()?;
                synced = true;
                response = connection.receive(self.run.pace.pause);
            }
            match response {
                Some(response) if index == current => self.record(index, response),
                Some(response) => {
                    self.symbols.learn(&self.run.steps[index], &response);
                    self.released.push((current, index, response));
                }
                None => self.waiting.push((index, connection)),
            }
        }
        Ok(())
    }
}
