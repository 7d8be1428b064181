//! The administrators' own writes: to added partitions, and to make segments roll in a quiet period.

use super::super::{Client, Session, batch_of, call, leader_session, produce, share};
use super::{QUIET_PRODUCER, Targets};
use crate::workload::transactions::router::Router;
use crate::workload::transactions::write_plain_record;
use crate::workload::{QuietPeriod, coordinators};
use protocol::messages::init_producer_id::InitProducerIdRequest;
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::history::{COMPACTED, Value};
use sim_scenario::scenario::Group;
use sim_scenario::scenario::transactions::KEPT;
use std::sync::Arc;

/// Enough records to overwrite every key of a compacted partition.
const RECORDS_FOR_ALL_KEYS: u32 = 16;
/// Names that differ in their last digit have consecutive hashes, so they reach this many partitions.
const COORDINATOR_KEYS: u32 = 3;
const TRANSACTION_TIMEOUT_MS: i32 = 1_000;

/// Writes records in the form that the checkers of each topic expect.
pub(super) struct Appender {
    last: Value,
}

impl Appender {
    pub(super) fn new(number: u32) -> Appender {
        Appender { last: Value { client: number, counter: 0 } }
    }

    fn next_value(&mut self) -> Value {
        self.last.counter += 1;
        self.last.counter += u64::from(self.last.tombstone().is_some());
        self.last
    }

    /// Sends `batches` produce requests. Returns `None` if the partition has no leader yet, or one fails.
    pub(super) async fn append(
        &mut self,
        client: &mut Client,
        name: &str,
        index: i32,
        batches: u32,
    ) -> Option<()> {
        let partition = (name.to_owned(), index);
        if name.contains(KEPT) {
            let mut router = Router::open(client, 0).await?;
            for _ in 0..batches {
                write_plain_record(client, &mut router, partition.clone(), self.next_value()).await;
            }
            return Some(());
        }
        let (mut session, topic) = leader_session(client, name, index).await?;
        for _ in 0..batches {
            if Group::Share.owns(name) {
                share::produce(client, &mut session, &partition).await?;
            } else {
                let value = self.next_value();
                let batch = batch_of(BatchBuilder::produced(), &topic, value, 0, client.runtime.wall_ms());
                produce(client, &mut session, (&topic, index), value, batch).await?;
            }
        }
        Some(())
    }
}

/// Only an append rolls the segment of a compacted log. So this appends twice to each, early in the quiet
/// period. The cleaner then reaches the last records of the paused clients, and those that overwrite them.
pub(super) async fn roll_segments(mut client: Client, targets: &Targets, quiet: QuietPeriod) {
    client.context.topics = Arc::new(targets.topics.clone());
    client.context.until = quiet.until;
    let mut appender = Appender::new(QUIET_PRODUCER);
    for (tenths, batches) in [(1, RECORDS_FOR_ALL_KEYS), (4, 1)] {
        client.sleep_until_true(quiet.from + (quiet.until - quiet.from) / 10 * tenths).await;
        for n in 0..COORDINATOR_KEYS {
            append_to_coordinators(&mut client, &format!("roll-{n}")).await;
        }
        for topic in targets.topics.iter().filter(|topic| topic.name.starts_with(COMPACTED)) {
            for index in 0..topic.partitions {
                appender.append(&mut client, &topic.name, index, batches).await;
            }
        }
    }
}

/// Makes the coordinators of a group and of a transactional ID write a record, if their topics exist.
async fn append_to_coordinators(client: &mut Client, key: &str) -> Option<()> {
    let metadata = Session::open(client).await?;
    if metadata.topic("__consumer_offsets").is_some() {
        let (mut session, (topic, index)) =
            (coordinators::session(client, key).await?, client.any_partition()?);
        coordinators::commit_offset(client, &mut session, key, ("", -1), &topic, index, 0).await;
    }
    metadata.topic("__transaction_state")?;
    let request = InitProducerIdRequest {
        transactional_id: Some(key.into()),
        transaction_timeout_ms: TRANSACTION_TIMEOUT_MS,
        ..Default::default()
    };
    let mut session = coordinators::transaction_session(client, key).await?;
    call(client, &mut session, 0, &request).await.map(drop)
}
