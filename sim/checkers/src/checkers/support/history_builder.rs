//! Builds small histories for the checkers' unit tests, so that a test can describe a broker bug in a line or
//! two.

use crate::checkers::audits::Observation;
use crate::checkers::records::builder::Fixture;
use crate::checkers::support::conditions::Conditions;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::{Audited, Checkers, Expected, Metadata, Seen, Usage};
use crate::history::{Call, Entry, Note, Reply, Step, Value};
use crate::time::{Duration, Instant, START};
use model::{
    BrokerId, DurableEnd, LeaderEpoch, LogEnd, Offset, PartitionEpoch, PartitionIndex, PartitionKey, TopicId,
    Uuid,
};
use runtime::{Acks, Event};

/// The ID of topic `t`, which `HistoryBuilder` creates.
pub const TOPIC: TopicId = TopicId(Uuid([7; 16]));
/// Partition 0 of topic `t`.
pub const T0: PartitionKey = PartitionKey { topic: TOPIC, index: PartitionIndex(0) };
/// The broker of most tests.
pub const B1: BrokerId = BrokerId(1);

/// Feeds synthetic history entries to the checkers. Client `p<n>` is producer `n`.
pub struct HistoryBuilder {
    checkers: Checkers,
    time: Instant,
    op: u64,
}

impl HistoryBuilder {
    /// A history that begins with the creation of the topic `t`.
    pub fn topic(durable: bool) -> HistoryBuilder {
        HistoryBuilder::topic_in_scenario(durable, true)
    }

    /// Like [`HistoryBuilder::topic`], but also sets whether the scenario is calm.
    pub fn topic_in_scenario(durable: bool, calm: bool) -> HistoryBuilder {
        HistoryBuilder::expecting(calm, true).created(durable, 1)
    }

    /// An empty history. `sound` is whether the scenario is free of disk faults.
    pub fn on_disks(sound: bool) -> HistoryBuilder {
        HistoryBuilder::expecting(true, sound)
    }

    fn expecting(calm: bool, sound: bool) -> HistoryBuilder {
        let budget = Usage { memory_bytes: 10, descriptors: 10, tasks: 10, disk_bytes: 10 };
        HistoryBuilder::with(Checkers::of_simulation(&Expected { budget, voters: 3, calm, sound }))
    }

    /// Gives the model of the records this partition.
    pub(crate) fn with_log(mut self, topic: &str, key: PartitionKey, log: Fixture) -> HistoryBuilder {
        self.checkers.records().insert(topic, key, log);
        self
    }

    /// Creates topic `t`.
    pub fn created(mut self, durable: bool, replicas: i16) -> HistoryBuilder {
        self.checkers.learn(TOPIC, "t");
        let call = Call::CreateTopic { topic: "t".into(), partitions: 2, durable, replicas };
        self.done("admin", call, Step::Ok { reply: Reply::Done })
    }

    /// Registers `id` as the ID of topic `t`.
    pub fn with_topic_id(mut self, id: TopicId) -> HistoryBuilder {
        self.checkers.learn(id, "t");
        self
    }

    /// An empty history with the given checkers and no topic.
    pub fn with(checkers: Checkers) -> HistoryBuilder {
        HistoryBuilder { checkers, time: START, op: 0 }
    }

    fn line(&mut self, client: &str, op: u64, step: Step) {
        self.time.0 += 1;
        self.checkers.entry(&Entry { time: self.time.0, client: client.into(), op, step });
    }

    /// Begins an operation; `finish` ends it.
    pub fn begin(&mut self, client: &str, call: Call) -> u64 {
        self.op += 1;
        let op = self.op;
        self.line(client, op, Step::Invoke { call });
        op
    }

    /// Ends an operation.
    pub fn finish(mut self, client: &str, op: u64, step: Step) -> HistoryBuilder {
        self.line(client, op, step);
        self
    }

    /// Adds an operation's invocation and completion.
    pub fn done(mut self, client: &str, call: Call, step: Step) -> HistoryBuilder {
        let op = self.begin(client, call);
        self.finish(client, op, step)
    }

    /// `producer` sends `counters` to `t-0` and is acknowledged at offset `base`.
    pub fn acked(self, producer: u32, counters: &[u64], base: i64) -> HistoryBuilder {
        let step = Step::Ok { reply: Reply::Produced { base } };
        self.done(&format!("p{producer}"), produce(producer, counters), step)
    }

    /// `producer` sends `counters` to `t-0` and gets a definite error.
    pub fn rejected(self, producer: u32, counters: &[u64]) -> HistoryBuilder {
        let step = Step::Fail { error: "CORRUPT_MESSAGE".into() };
        self.done(&format!("p{producer}"), produce(producer, counters), step)
    }

    /// `client` reads from `from` on `t-0` and gets `records` of producer 1.
    pub fn read(
        self,
        client: &str,
        from: i64,
        records: &[(i64, u64)],
        high_watermark: i64,
    ) -> HistoryBuilder {
        let records = records.iter().map(|(o, c)| (*o, Value { client: 1, counter: *c })).collect();
        let step = Step::Ok { reply: Reply::Fetched { high_watermark, log_start: 0, records } };
        self.done(client, fetch(from), step)
    }

    /// `client` performs an offset fetch built by [`committed`].
    pub fn done_by(self, client: &str, (call, step): (Call, Step)) -> HistoryBuilder {
        self.done(client, call, step)
    }

    /// `client` is assigned `t-0` in a generation of group `g`, fetches committed offset `from`, and reads
    /// `records` of producer 1.
    pub fn group_reads(
        self,
        client: &str,
        generation: i32,
        from: i64,
        records: &[(i64, u64)],
    ) -> HistoryBuilder {
        let assignment = self.done_by(client, committed(generation, from));
        let from = from.max(0);
        let end = records.last().map_or(from, |(offset, _)| offset + 1);
        assignment.assigned(client, from, false).read(client, from, records, end)
    }

    /// `client` seeks to `from` on `t-0`. `in_epochs` is whether it validates leader epochs.
    pub fn assigned(self, client: &str, from: i64, in_epochs: bool) -> HistoryBuilder {
        let assign = Call::Assign { topic: "t".into(), partition: 0, from, in_epochs };
        self.done(client, assign, Step::Ok { reply: Reply::Done })
    }

    /// Adds a full read-back that returns `records` of producer 1.
    pub fn read_all(self, round: u32, records: &[(i64, u64)]) -> HistoryBuilder {
        let end = records.last().map_or(0, |(o, _)| o + 1);
        self.note(Note::ReadAll { round })
            .read(&format!("reader-{round}"), records.first().map_or(0, |(o, _)| *o), records, end)
            .note(Note::ReadDone { round })
    }

    /// Adds a note.
    pub fn note(mut self, note: Note) -> HistoryBuilder {
        self.line("harness", 0, Step::Note { note });
        self
    }

    /// Broker 1 loses power.
    pub fn power_lost(self) -> HistoryBuilder {
        self.note(Note::PowerLost { broker: 1 })
    }

    /// Advances the time.
    pub fn later(mut self, seconds: u64) -> HistoryBuilder {
        self.time = self.time + Duration::from_secs(seconds);
        self
    }

    /// Passes an observation to the checkers.
    pub fn seen(mut self, seen: &Seen<'_>) -> HistoryBuilder {
        self.time.0 += 1;
        self.checkers.observe(self.time, seen);
        self
    }

    /// An auditor's request takes `took_ms`, and the auditor reports its observation.
    pub(crate) fn audited(mut self, took_ms: u64, what: Observation) -> HistoryBuilder {
        let began = self.time;
        self.time = self.time + Duration::from_millis(took_ms);
        self.seen(&Seen::Audited(&Audited { client: "auditor", began, what }))
    }

    /// Registers the name of a topic ID.
    pub(crate) fn named(mut self, id: TopicId, name: &str) -> HistoryBuilder {
        self.checkers.learn(id, name);
        self
    }

    /// Changes the conditions of the run.
    pub(crate) fn under(mut self, change: impl FnOnce(&mut Conditions)) -> HistoryBuilder {
        change(self.checkers.conditions());
        self
    }

    /// Broker 1 gets a fault, which does not heal.
    pub(crate) fn fault(self, kind: FaultKind) -> HistoryBuilder {
        let now = self.time;
        self.under(|run| run.faults.begin(&format!("{kind:?}"), kind, Some(BrokerId(1)), now))
    }

    /// A broker becomes the leader of partition 0 of a topic, whose ID depends on the length of its name.
    pub(crate) fn elected(self, topic: &str, broker: i32, epoch: i32) -> HistoryBuilder {
        let from_name = std::array::from_fn(|at| topic.as_bytes()[at % topic.len()]);
        let id = if topic == "t" { TOPIC } else { TopicId(Uuid(from_name)) };
        let event =
            Event::BecameLeader { partition: PartitionKey { topic: id, ..T0 }, epoch: LeaderEpoch(epoch) };
        self.named(id, topic).event_of(broker, event)
    }

    /// A broker is about to start with this metadata and no logs on its disk.
    pub fn replayed(self, broker: i32, metadata: &Metadata) -> HistoryBuilder {
        self.seen(&Seen::Replayed { broker: BrokerId(broker), logs: &Default::default(), metadata })
    }

    /// Broker 1 emits an event.
    pub fn event(self, event: Event) -> HistoryBuilder {
        self.event_of(1, event)
    }

    /// A broker emits an event.
    pub fn event_of(self, broker: i32, event: Event) -> HistoryBuilder {
        self.seen(&Seen::Event { broker: BrokerId(broker), event: &event })
    }

    /// Asserts that exactly the `expected` checkers reported violations.
    #[track_caller]
    pub fn assert_violations(self, expected: &[&str]) {
        let mut fired: Vec<&str> = self.checkers.violations().iter().map(|v| v.checker.as_str()).collect();
        fired.dedup();
        assert_eq!(fired, expected, "{:#?}", self.checkers.violations());
    }
}

/// A produce to `t-0`.
pub fn produce(producer: u32, counters: &[u64]) -> Call {
    let values = counters.iter().map(|c| Value { client: producer, counter: *c }).collect();
    Call::Produce { topic: "t".into(), partition: 0, acks: -1, values }
}

/// A fetch from `t-0`.
pub fn fetch(from: i64) -> Call {
    Call::Fetch { topic: "t".into(), partition: 0, from }
}

/// A member of group `g` is assigned partitions of `t`.
pub fn assignment(generation: i32, partitions: &[i32]) -> Call {
    let partitions = partitions.iter().map(|partition| ("t".to_string(), *partition)).collect();
    Call::JoinGroup { group: "g".into(), generation, partitions }
}

/// A member of the group `g` commits an offset of `t-0`.
pub fn commit(generation: i32, offset: i64) -> Call {
    Call::CommitOffsets { group: "g".into(), generation, offsets: vec![("t".into(), 0, offset)] }
}

/// An offset fetch that returns group `g`'s committed offset for `t-0`.
pub fn committed(generation: i32, offset: i64) -> (Call, Step) {
    let reply = Reply::Offsets { offsets: vec![("t".into(), 0, offset)] };
    (Call::FetchOffsets { group: "g".into(), generation }, Step::Ok { reply })
}

/// `Synced` of `t-0`.
pub fn synced(end: i64) -> Event {
    Event::Synced { partition: T0, end: DurableEnd(Offset(end)) }
}

/// `HighWatermark` of `t-0`.
pub fn high_watermark(to: i64) -> Event {
    Event::HighWatermark { partition: T0, to: Offset(to) }
}

/// `InSync` of `t-0`, with the partition epoch equal to the leader epoch.
pub fn in_sync(epoch: i32, members: &[i32]) -> Event {
    Event::InSync {
        partition: T0,
        epoch: LeaderEpoch(epoch),
        partition_epoch: PartitionEpoch(epoch),
        members: members.iter().map(|id| BrokerId(*id)).collect(),
    }
}

/// `Acknowledged` of `t-0` with acks=all.
pub fn acknowledged(base: i64, end: i64) -> Event {
    Event::Acknowledged { partition: T0, base: Offset(base), end: Offset(end), acks: Acks::All }
}

/// `Recovered` of `t-0`.
pub fn recovered(start: i64, end: i64) -> Event {
    recovered_in(0, start, end)
}

/// The same in the log directory at this position.
pub fn recovered_in(directory: usize, start: i64, end: i64) -> Event {
    Event::Recovered {
        partition: T0,
        directory: Some(directory),
        start: Offset(start),
        end: LogEnd(Offset(end)),
        truncated_bytes: 0,
        clean: false,
    }
}
