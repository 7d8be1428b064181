//! Adapts the registry core to the coordinator runtime.
//!
//! The coordinator decides writes and hands out snapshots. It parses no schema and builds no list: the task
//! of the request does that, on a snapshot. Every reply waits until the state that it shows is committed.

use super::acls::Rights;
use super::messages::Generation;
use crate::coordinator_runtime::{Coordinator, Loader, LogCopy, Output, Release, RequestClass, Time, Token};
use ::registry::{Check, Checked, Error, Outcome, Registry, Request, Response, Step};
use bytes::Bytes;
use model::time::Duration;
use model::{Instant, SCHEMAS_TOPIC};
use records::batch::{BatchError, BatchHeader, records};
use runtime::StateOwner;
use runtime::state_diff;
use tracing::warn;

/// Maximum log messages about skipped records after one load.
const SKIPPED_LOGGED_MAX: u64 = 10;

/// How often an idle coordinator reads the records of clients. It must read a tombstone before compaction
/// removes that.
const READ_INTERVAL: Duration = Duration::from_secs(10);

/// A request to the coordinator.
pub enum Command {
    /// Asks for the committed state.
    Snapshot,
    /// Asks for the size of the state, without waiting.
    Summary,
    /// A request that may generate records.
    Write(Request, Rights),
    /// Continues a write whose schema has been checked.
    Finish(Checked),
}

/// The coordinator's response to a [`Command`].
pub enum Reply {
    /// The state, of which every record is committed.
    Snapshot(Registry, Generation),
    /// The size of the state.
    Summary(Summary),
    /// The write needs this check, and then a [`Command::Finish`].
    Check(Check),
    /// The write is complete.
    Done {
        /// The response for the client.
        result: Result<Response, Error>,
        /// The generation after the write.
        generation: Generation,
        /// Whether the write has generated records. Their commit shows that this broker is still the leader.
        has_records: bool,
    },
}

/// The size of a loaded registry.
#[derive(Clone, Copy, Default)]
pub struct Summary {
    /// Its subjects.
    pub subjects: usize,
    /// The versions of all subjects.
    pub schemas: usize,
    /// The records in the topic that the registry could not apply.
    pub skipped: u64,
}

/// The coordinator of `_schemas` in one leader epoch.
pub(super) struct RegistryCoordinator {
    /// Returns 64 random bits.
    pub(super) draw: Box<dyn Fn() -> u64 + Send + Sync>,
}

/// The registry after the records so far. It is also the loader, because clients may append more.
pub(super) struct RegistryState {
    registry: Registry,
    generation: Generation,
    skipped: u64,
    next_read: Instant,
}

impl RegistryState {
    /// Runs a decision of the core, which has already applied the records that it returns.
    fn decide(&mut self, token: Token, decide: impl FnOnce(&mut Registry) -> Step) -> Output<Reply> {
        let schemas = self.registry.schema_count();
        match decide(&mut self.registry) {
            Step::Check(check) => respond(token, Release::Now, Reply::Check(check)),
            Step::Done(Outcome { records, response }) => {
                self.count_change(schemas, records.len());
                let (generation, has_records) = (self.generation, !records.is_empty());
                let reply = Reply::Done { result: response, generation, has_records };
                Output { records, ..respond(token, Release::OnCommit, reply) }
            }
        }
    }

    /// Starts a new generation, unless each of the last `records` has added a version.
    fn count_change(&mut self, schemas_before: usize, records: usize) {
        self.generation.changes += u64::from(self.registry.schema_count() != schemas_before + records);
    }
}

impl Loader for RegistryState {
    /// As Confluent's registry does, it applies the records of a transaction whether or not that commits.
    fn replay(&mut self, header: &BatchHeader, batch: &Bytes, _committed: bool) -> Result<usize, BatchError> {
        if header.is_control() {
            return Ok(0);
        }
        let mut count = 0;
        for record in records(batch) {
            let (record, schemas) = (record?, self.registry.schema_count());
            let (offset, key, value) = (record.offset.0, record.key.as_deref(), record.value.as_deref());
            if let Err(why) = self.registry.replay(offset, record.timestamp.0, key, value) {
                self.skipped += 1;
                if self.skipped <= SKIPPED_LOGGED_MAX {
                    warn!(topic = SCHEMAS_TOPIC, offset, %why, "the schema registry skipped a record");
                }
            }
            self.count_change(schemas, 1);
            count += 1;
        }
        Ok(count)
    }
}

impl Coordinator for RegistryCoordinator {
    type Request = Command;
    type Response = Reply;
    type Loader = RegistryState;
    type State = RegistryState;

    const OWNER: StateOwner = StateOwner::Registry;

    fn loader(&self) -> RegistryState {
        let generation = Generation { load: (self.draw)(), changes: 0 };
        RegistryState { registry: Registry::default(), generation, skipped: 0, next_read: Instant(0) }
    }

    fn loaded(&mut self, loader: RegistryState, _: Time) -> (RegistryState, Output<Reply>) {
        (loader, Output::default())
    }

    fn client_records(state: &mut RegistryState) -> Option<&mut RegistryState> {
        Some(state)
    }

    fn defer(&mut self, command: Command) -> Option<Command> {
        Some(command)
    }

    fn classify(command: &Command) -> RequestClass {
        RequestClass {
            writes: matches!(command, Command::Write(..) | Command::Finish(_)),
            waits_for_commit: !matches!(command, Command::Summary),
            waits_for_clients: false,
        }
    }

    fn apply_deferred(&mut self, _: &mut RegistryState, _: Token, _: Time) -> Output<Reply> {
        Output::default()
    }

    fn handle(
        &mut self,
        state: &mut RegistryState,
        token: Token,
        command: Command,
        time: Time,
    ) -> Output<Reply> {
        match command {
            Command::Snapshot => {
                respond(token, Release::OnCommit, Reply::Snapshot(state.registry.clone(), state.generation))
            }
            Command::Summary => {
                let (subjects, schemas) = (state.registry.subject_count(), state.registry.schema_count());
                let summary = Summary { subjects, schemas, skipped: state.skipped };
                respond(token, Release::Now, Reply::Summary(summary))
            }
            Command::Write(request, rights) => {
                state.decide(token, |registry| rights.handle(registry, request, time.wall.0))
            }
            Command::Finish(checked) => state.decide(token, |registry| registry.finish(checked, time.wall.0)),
        }
    }

    fn next_deadline(&self, state: &RegistryState) -> Option<Instant> {
        Some(state.next_read)
    }

    /// The runtime has just read the log.
    fn tick(&mut self, state: &mut RegistryState, time: Time) -> Output<Reply> {
        state.next_read = time.now + READ_INTERVAL;
        Output::default()
    }

    fn committed(&mut self, _: &mut RegistryState, _: usize) {}

    /// The task of the request confirms the leadership with the other replicas.
    fn needs_current_leader(_: &Reply) -> bool {
        false
    }

    fn compare_with_replay(&self, state: &RegistryState, log: &LogCopy, _: Time) -> Result<(), String> {
        // `loader` would draw a random number.
        let loaded = log.replay(RegistryState { registry: Registry::default(), ..*state })?;
        state_diff::compare(&state.registry.durable_state(), &loaded.registry.durable_state())
    }
}

fn respond(token: Token, release: Release, reply: Reply) -> Output<Reply> {
    Output { records: Vec::new(), responses: vec![(token, release, reply)] }
}
