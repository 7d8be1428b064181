//! The transaction coordinator, under any interleaving of requests, retries, commits and failovers.
//!
//! A request may use any producer id and epoch that a response has ever named, under either protocol, so
//! every late copy of a request is included. [`history`] checks each record and each successful response.
//! [`expected`] gives the outcome of each request. Besides:
//!
//! * replaying the log gives the coordinator's state;
//! * markers are written exactly for the decisions that are committed and not yet completed;
//! * transactions time out, and ids expire, at their deadlines;
//! * once the requests stop, every transaction completes and every request has exactly one response.
//!
//! The model does not predict the error of a request that has waited.

mod expected;
mod history;

use crate::check::{Checked, Required};
use crate::driver::{Kinds, Machine};
use crate::log::{Header, Log, LogChange, LogEvent, wall};
use coordinator::transaction::*;
use coordinator::{Token, When};
use history::{History, is_unfinished, outcome, producer_of};
use model::time::Duration;
use model::{Instant, ProducerId, RetentionClock};
use proptest::prelude::*;
use proptest::sample::select;
use records::transaction::{TransactionPartitions, TransactionRecord, TransactionState};
use std::collections::BTreeMap;

const IDS: [&str; 2] = ["orders", "payments"];
const PARTITIONS: &[(&str, i32)] = &[("t", 0), ("t", 1), ("t", 2), ("t", 3), ("u", 0), ("u", 1)];
const TIMEOUT_MS_MAX: i32 = 60_000;
/// Maximum requests that wait for one transaction.
const HELD_MAX: usize = 128;

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    transaction_version: i16,
    first_epoch: i16,
    expiration_s: u64,
    check_interval_s: u64,
}

/// An index into [`IDS`], and an index into that id's producers, from the newest.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender {
    id: usize,
    age: usize,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Init { sender: Sender, continues: bool, timeout_ms: i32 },
    Add(Sender, TransactionPartitions, Protocol),
    Verify(Sender, TransactionPartitions),
    End { sender: Sender, commit: bool, protocol: Protocol },
    WriteMarkers(usize),
    Wait { ms: u64 },
    Log(LogEvent),
}

pub(crate) struct TransactionCoordinator {
    core: Transactions,
    settings: Settings,
    environment: Environment,
    log: Log<TransactionRecord>,
    histories: [History; 2],
    /// The markers that are being written.
    markers: Vec<Markers>,
    unanswered: BTreeMap<Token, (usize, Operation)>,
    /// The responses that were not sent yet, each with the log end offset at which it was generated.
    responses: Vec<(Response, usize)>,
    requests: u64,
    successes: u64,
}

impl TransactionCoordinator {
    fn send(&mut self, sender: Sender, operation: impl FnOnce(Producer) -> Operation) -> Checked {
        self.requests += 1;
        let (token, operation) =
            (Token(self.requests), operation(self.histories[sender.id].producer(sender.age)));
        self.unanswered.insert(token, (sender.id, operation.clone()));
        let old = self.core.describe(IDS[sender.id]).cloned();
        let mut request = Request {
            transactional_id: IDS[sender.id].into(),
            operation: operation.clone(),
            new_producer_id: None,
        };
        let mut effects = self.core.handle(token, request.clone(), &self.environment);
        if effects.responses.iter().any(|it| it.result == Err(TransactionError::NeedsProducerId)) {
            ensure_eq!(effects.records, []);
            request.new_producer_id = Some(ProducerId(100 + self.requests as i64));
            effects = self.core.handle(token, request, &self.environment);
        }
        let is_recent = old.as_ref().is_some_and(|it| {
            !it.state.is_completing() || self.environment.wall.0 - it.updated.0 < HOLD_TIME.as_millis() as i64
        });
        expected::check(old.as_ref(), &operation, &effects, is_recent && self.unanswered.len() <= HELD_MAX)?;
        if self.histories[sender.id].values.last().is_some_and(|it| it.0 >= self.log.high_watermark) {
            ensure!(
                effects.responses.iter().all(|it| it.when == When::Committed),
                "a response depends on a record that may be lost: {effects:?}"
            );
        }
        self.perform(effects)
    }

    fn perform(&mut self, effects: Effects) -> Checked {
        for record in effects.records {
            let timed_out = effects.timed_out.contains(&record.transactional_id);
            let history = &mut self.histories[usize::from(record.transactional_id == IDS[1])];
            history.check_record(record.value.as_ref(), timed_out, self.environment.wall, &self.settings)?;
            if let Some(new) = record.value.as_ref().filter(|_| timed_out) {
                // Only at `transaction.version` 2 may the producer continue.
                let bumps = self.environment.transaction_version == 2;
                ensure_eq!(
                    (new.client_version == 2, new.last_producer_epoch),
                    (bumps, bumps.then_some(new.producer_epoch - 1))
                );
            }
            let (key, value) = record.encode(self.environment.transaction_version).required()?;
            history.values.push((self.log.end(), record.value));
            self.log.append(Header::of(&key, &value), TransactionRecord::decode(key, value).required()?);
        }
        self.responses.extend(effects.responses.into_iter().map(|response| (response, self.log.end())));
        Ok(())
    }

    fn load(&self) -> Transactions {
        let mut core = Transactions::new(self.settings.clone());
        self.log.stored().for_each(|it| core.replay(it.record.clone(), it.offset < self.log.high_watermark));
        core
    }

    fn wait(&mut self, time: Duration) -> Checked {
        self.environment.now = self.environment.now + time;
        self.environment.wall = wall(self.environment.now);
        if self.core.next_deadline() <= self.environment.now {
            let effects = self.core.tick(&self.environment);
            self.perform(effects)?;
        }
        ensure!(
            time < HOLD_TIME || self.unanswered.len() == self.responses.len(),
            "a request waits too long"
        );
        let retention = self.settings.id_expiration + self.settings.expiration_check_interval;
        for value in self.histories.iter().filter_map(History::latest) {
            let deadline = match value.state {
                TransactionState::Ongoing => value.started.0 + i64::from(value.timeout_ms),
                state if state.is_completing() => continue,
                _ => value.updated.0 + retention.as_millis() as i64,
            };
            ensure!(self.environment.wall.0 < deadline, "the timeout or the expiry is late: {value:?}");
        }
        Ok(())
    }

    fn check_markers(&self) -> Checked {
        for (id, history) in IDS.iter().zip(&self.histories) {
            let mut all = self.markers.iter().filter(|markers| markers.transactional_id == *id);
            let Some(markers) = all.next() else {
                let is_completing = history.latest().is_some_and(|value| value.state.is_completing());
                ensure!(!is_completing || self.log.high_watermark < self.log.end(), "{id} gets no markers");
                continue;
            };
            ensure_eq!(all.next(), None, "the markers are written twice");
            let committed = history.before(self.log.high_watermark).len();
            for (_, value) in &history.values[committed.saturating_sub(1)..] {
                let value = value.as_ref().required()?;
                ensure!(value.state.is_completing(), "{markers:?} without a committed decision: {value:?}");
                ensure_eq!((outcome(value), producer_of(value)), (Some(markers.commit), markers.producer));
                ensure_eq!(value.partitions, markers.partitions);
                ensure_eq!(value.client_version, markers.transaction_version);
            }
        }
        Ok(())
    }
}

impl Machine for TransactionCoordinator {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        fields!(Setup {
            transaction_version: 0..=2i16,
            first_epoch: prop_oneof![Just(0), 32755..=32766i16],
            expiration_s: 1..300u64,
            check_interval_s: 1..100u64
        })
        .boxed()
    }

    fn operations() -> Kinds<Step> {
        let ages = &[0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 2, 3, 4][..];
        let sender = || fields!(Sender { id: select(&[0, 0, 0, 1]), age: select(ages) });
        let protocol = || select(&[Protocol::Classic, Protocol::EpochBump, Protocol::EpochBump][..]);
        let partitions = || {
            [select(PARTITIONS), select(PARTITIONS)].prop_map(|drawn| {
                let mut partitions = TransactionPartitions::new();
                for (topic, index) in drawn {
                    partitions.entry(topic.into()).or_default().insert(index);
                }
                partitions
            })
        };
        let kinds = kinds![
            6 => (sender(), any::<bool>(), -1..63)
                .prop_map(|(sender, continues, s)| Step::Init { sender, continues, timeout_ms: s * 1000 }),
            15 => (sender(), partitions(), protocol()).prop_map(|(sender, added, it)| {
                Step::Add(sender, added, it)
            }),
            3 => (sender(), partitions()).prop_map(|(sender, partitions)| Step::Verify(sender, partitions)),
            15 => fields!(Step::End { sender: sender(), commit: any::<bool>(), protocol: protocol() }),
            12 => (0..2usize).prop_map(Step::WriteMarkers),
            2 => (1..12u64).prop_map(|count| Step::Wait { ms: count * 125 }),
            2 => (1..90u64).prop_map(|seconds| Step::Wait { ms: seconds * 1000 }),
        ];
        LogEvent::added_to(kinds, 18, Step::Log)
    }

    fn create(setup: Setup) -> Checked<Self> {
        let settings = Settings {
            timeout_ms_max: TIMEOUT_MS_MAX,
            id_expiration: Duration::from_secs(setup.expiration_s),
            expiration_check_interval: Duration::from_secs(setup.check_interval_s),
            metadata_bytes_max: 1 << 30,
            retention_clock: RetentionClock::default(),
        };
        let (now, transaction_version) = (Instant(0), setup.transaction_version);
        let mut it = TransactionCoordinator {
            core: Transactions::new(settings.clone()),
            settings,
            environment: Environment { now, wall: wall(now), transaction_version, other_metadata_bytes: 0 },
            log: Log::new(),
            histories: Default::default(),
            markers: Vec::new(),
            unanswered: BTreeMap::new(),
            responses: Vec::new(),
            requests: 0,
            successes: 0,
        };
        // The first id starts at an epoch that may be almost exhausted.
        it.send(Sender { id: 0, age: 0 }, |_| Operation::Init { timeout_ms: TIMEOUT_MS_MAX, current: None })?;
        let value = it.log.history.first_mut().and_then(|entry| entry.record.value.as_mut()).required()?;
        value.producer_epoch = setup.first_epoch;
        it.histories[0] = History::starting_with(value);
        it.log.apply(LogEvent::COMMIT_ALL);
        it.apply(Step::Log(LogEvent::Reload { lag: 0 }))?;
        Ok(it)
    }

    fn apply(&mut self, step: Step) -> Checked {
        match step {
            Step::Init { sender, continues, timeout_ms } => self.send(sender, |producer| {
                Operation::Init { timeout_ms, current: continues.then_some(producer) }
            })?,
            Step::Add(sender, partitions, protocol) => {
                self.send(sender, |producer| Operation::Add { producer, partitions, protocol })?
            }
            Step::Verify(sender, partitions) => {
                self.send(sender, |producer| Operation::Verify { producer, partitions })?
            }
            Step::End { sender, commit, protocol } => {
                self.send(sender, |producer| Operation::End { producer, commit, protocol })?
            }
            Step::WriteMarkers(_) if self.markers.is_empty() => {}
            Step::WriteMarkers(at) => {
                let markers = self.markers.remove(at % self.markers.len());
                let effects = self.core.markers_written(&markers.transactional_id, &self.environment);
                self.perform(effects)?;
            }
            Step::Wait { ms } => self.wait(Duration::from_millis(ms))?,
            Step::Log(event) => match self.log.apply(event) {
                LogChange::Committed(records) => self.markers.extend(self.core.committed(records)),
                LogChange::NewLeader => {
                    self.histories
                        .iter_mut()
                        .for_each(|it| it.values.truncate(it.before(self.log.end()).len()));
                    (self.unanswered, self.responses) = Default::default();
                    self.core = self.load();
                    self.markers = self.core.loaded(&self.environment);
                }
                LogChange::Compacted => {}
            },
        }
        let committed = self.log.high_watermark;
        for (response, end) in
            self.responses.extract_if(.., |(it, end)| it.when == When::Now || *end <= committed)
        {
            let Some((id, operation)) = self.unanswered.remove(&response.token) else {
                fail!("a request gets a second response: {response:?}")
            };
            if let Ok(success) = response.result {
                self.successes += 1;
                self.histories[id].check_success(&operation, success, end, self.log.committed)?;
            }
        }
        self.check_markers()
    }

    fn audit(&mut self) -> Checked {
        let loaded = self.load();
        for id in IDS {
            let state = |core: &Transactions| {
                let mut value = core.describe(id)?.clone();
                // Records of version 0 lack the tagged fields.
                if self.environment.transaction_version == 0 {
                    (value.previous_producer_id, value.next_producer_id) = (None, None);
                    (value.last_producer_epoch, value.client_version) = (None, 0);
                }
                Some(value)
            };
            ensure_eq!(state(&loaded), state(&self.core), "the log does not restore {id}");
        }
        ensure_eq!(loaded.metadata_bytes(), self.core.metadata_bytes());
        Ok(())
    }

    fn finish(&mut self) -> Checked {
        let (commit, write) = (Step::Log(LogEvent::COMMIT_ALL), Step::WriteMarkers(0));
        let round = [Step::Wait { ms: TIMEOUT_MS_MAX as u64 }, commit, write.clone(), write];
        round.iter().cycle().take(3 * round.len()).try_for_each(|step| self.apply(step.clone()))?;
        for value in IDS.iter().filter_map(|id| self.core.describe(id)) {
            ensure!(!is_unfinished(value), "the transaction does not complete: {value:?}");
        }
        ensure!(self.unanswered.is_empty(), "requests have no response: {:?}", self.unanswered);
        ensure_eq!(self.core.committed(0), []);
        let interval = self.settings.expiration_check_interval;
        self.wait(interval)?;
        ensure_eq!(self.core.next_deadline(), self.environment.now + interval, "a timer remains");
        Ok(())
    }

    fn effects(&self) -> String {
        format!("{} {}", self.log.effects(), self.successes)
    }
}
