//! A coordinator with its log and clocks, for tests of one transactional id.

use super::*;
use crate::Token;
use model::time::Duration;
use model::{Instant, ProducerId, RetentionClock, Timestamp};
use records::transaction::{TransactionPartitions, TransactionRecord, TransactionValue};

pub const ID: &str = "orders";
pub const TIMEOUT: Duration = Duration::from_secs(60);
pub const EXPIRATION: Duration = Duration::from_secs(7 * 24 * 3600);

pub fn settings() -> Settings {
    Settings {
        timeout_ms_max: 900_000,
        id_expiration: EXPIRATION,
        expiration_check_interval: Duration::from_secs(3600),
        metadata_bytes_max: 1 << 30,
        retention_clock: RetentionClock::default(),
    }
}

pub fn producer(id: i64, epoch: i16) -> Producer {
    Producer { id: ProducerId(id), epoch }
}

pub fn partitions(indexes: &[i32]) -> TransactionPartitions {
    [("t".to_owned(), indexes.iter().copied().collect())].into()
}

pub fn init(current: Option<Producer>) -> Operation {
    Operation::Init { timeout_ms: TIMEOUT.as_millis() as i32, current }
}

pub fn add(producer: Producer, indexes: &[i32], protocol: Protocol) -> Operation {
    Operation::Add { producer, partitions: partitions(indexes), protocol }
}

pub fn verify(producer: Producer, indexes: &[i32]) -> Operation {
    Operation::Verify { producer, partitions: partitions(indexes) }
}

pub fn commit(producer: Producer, protocol: Protocol) -> Operation {
    Operation::End { producer, commit: true, protocol }
}

pub fn abort(producer: Producer, protocol: Protocol) -> Operation {
    Operation::End { producer, commit: false, protocol }
}

pub struct Fixture {
    pub core: Transactions,
    pub environment: Environment,
    /// The records as a later coordinator would decode them, and how many of them are committed.
    pub log: Vec<TransactionRecord>,
    pub committed: usize,
    /// The responses that the test has not taken, each with the length of the log when it was generated.
    pub responses: Vec<(Response, usize)>,
    /// The markers that are being written.
    pub markers: Vec<Markers>,
    pub next_token: u64,
    next_id: i64,
}

impl Fixture {
    /// An empty partition in a cluster at `transaction_version`. New producer ids count up from 100.
    pub fn new(transaction_version: i16) -> Fixture {
        let wall = Timestamp(1_700_000_000_000);
        Fixture {
            core: Transactions::new(settings()),
            environment: Environment { now: Instant(0), wall, transaction_version, other_metadata_bytes: 0 },
            log: Vec::new(),
            committed: 0,
            responses: Vec::new(),
            markers: Vec::new(),
            next_token: 0,
            next_id: 100,
        }
    }

    /// A partition in which producer id 100 has been initialized up to `epoch`.
    pub fn at_epoch(transaction_version: i16, epoch: i16) -> (Fixture, Producer) {
        let mut fixture = Fixture::new(transaction_version);
        fixture.producer(init(None));
        fixture.log[0].value.as_mut().unwrap().producer_epoch = epoch;
        fixture.fail_over(1, 1);
        (fixture, producer(100, epoch))
    }

    /// Sends a request, and repeats it with a new producer id if it needs one.
    pub fn send(&mut self, operation: Operation) -> Token {
        let token = Token(self.next_token);
        self.next_token += 1;
        let mut request = Request { transactional_id: ID.to_owned(), operation, new_producer_id: None };
        let mut effects = self.core.handle(token, request.clone(), &self.environment);
        if effects.responses.first().is_some_and(|it| it.result == Err(TransactionError::NeedsProducerId)) {
            assert_eq!(effects.records, []);
            request.new_producer_id = Some(ProducerId(self.next_id));
            self.next_id += 1;
            effects = self.core.handle(token, request, &self.environment);
        }
        self.absorb(effects);
        token
    }

    /// Takes the response to a request, unless the request is held.
    pub fn response(&mut self, token: Token) -> Option<Response> {
        let index = self.responses.iter().position(|(response, _)| response.token == token)?;
        Some(self.responses.remove(index).0)
    }

    /// Sends a request that is not held, and commits its records. Checks that a rejection writes none.
    pub fn call(&mut self, operation: Operation) -> Result<Success, TransactionError> {
        let before = self.log.len();
        let token = self.send(operation);
        self.commit(usize::MAX);
        let result = self.response(token).expect("the request is held").result;
        assert!(result.is_ok() || self.log.len() == before, "{result:?} changed the state");
        result
    }

    /// Calls an operation that must return a producer.
    pub fn producer(&mut self, operation: Operation) -> Producer {
        match self.call(operation) {
            Ok(Success::Producer(producer)) => producer,
            other => panic!("{other:?}"),
        }
    }

    /// Commits up to `records` records.
    pub fn commit(&mut self, records: usize) {
        let records = records.min(self.log.len() - self.committed);
        self.committed += records;
        self.markers.extend(self.core.committed(records));
    }

    /// Reports that the markers are written, if there are any.
    pub fn write_markers(&mut self) -> Option<Markers> {
        let markers = self.markers.pop()?;
        let effects = self.core.markers_written(ID, &self.environment);
        self.absorb(effects);
        Some(markers)
    }

    /// Completes the decided transaction, and returns its markers.
    pub fn complete(&mut self) -> Markers {
        self.commit(usize::MAX);
        let markers = self.write_markers().expect("a transaction is decided");
        self.commit(usize::MAX);
        markers
    }

    pub fn pass(&mut self, time: Duration) {
        self.environment.now = self.environment.now + time;
        self.environment.wall.0 += time.as_millis() as i64;
        if self.core.next_deadline() <= self.environment.now {
            let effects = self.core.tick(&self.environment);
            self.absorb(effects);
        }
    }

    /// Starts a coordinator that has `kept` records, and knows that `committed` of them are committed.
    pub fn fail_over(&mut self, kept: usize, committed: usize) {
        self.log.truncate(kept);
        self.committed = committed;
        self.responses.clear();
        self.core = self.replayed();
        self.markers = self.core.loaded(&self.environment);
    }

    pub fn replayed(&self) -> Transactions {
        let mut core = Transactions::new(settings());
        for (index, record) in self.log.iter().enumerate() {
            core.replay(record.clone(), index < self.committed);
        }
        core
    }

    pub fn value(&self) -> &TransactionValue {
        self.core.describe(ID).expect("the id exists")
    }

    fn absorb(&mut self, effects: Effects) {
        for record in effects.records {
            let (key, value) = record.encode(self.environment.transaction_version).unwrap();
            self.log.push(TransactionRecord::decode(key, value).unwrap());
        }
        self.responses.extend(effects.responses.into_iter().map(|response| (response, self.log.len())));
    }
}
