//! Tests for loading `__transaction_state`.

use super::*;
use ::coordinator::transaction::{Environment, Settings};
use model::time::Duration;
use model::{Instant, PartitionIndex, ProducerId, RetentionClock, Timestamp, TopicId, Uuid};
use records::batch::BatchBuilder;
use records::transaction::{TransactionState, TransactionValue};

fn record(id: &str, state: Option<TransactionState>) -> (Bytes, Option<Bytes>) {
    let value = state.map(|state| TransactionValue {
        producer_id: ProducerId(1),
        producer_epoch: 0,
        previous_producer_id: None,
        next_producer_id: None,
        last_producer_epoch: None,
        timeout_ms: 1000,
        state,
        partitions: [].into(),
        started: Timestamp(0),
        updated: Timestamp(0),
        client_version: 0,
    });
    TransactionRecord { transactional_id: id.to_owned(), value }.encode(2).unwrap()
}

#[test]
fn last_record_of_each_id_counts_and_unknown_records_are_skipped() {
    use TransactionState::{Ongoing, PrepareAbort, PrepareCommit};
    let settings = Settings {
        timeout_ms_max: 1000,
        id_expiration: Duration::MAX,
        expiration_check_interval: Duration::MAX,
        metadata_bytes_max: 1,
        retention_clock: RetentionClock::default(),
    };
    let partition = PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(0) };
    let mut loader = TransactionLoader::new(partition, Transactions::new(settings));
    let mut replay = |records: &[(Bytes, Option<Bytes>)], committed| {
        let mut batch = BatchBuilder::produced();
        records.iter().for_each(|(key, value)| batch.push(Timestamp(0), Some(key), value.as_deref()));
        let batch = batch.build();
        loader.replay(&BatchHeader::parse(&batch).unwrap(), &batch, committed).unwrap()
    };
    let unknown = (Bytes::from_static(&[0, 9]), None);
    replay(&["a", "b", "c"].map(|id| record(id, Some(Ongoing))), true);
    replay(&[record("a", Some(PrepareCommit)), unknown.clone(), record("c", None)], true);
    assert_eq!(replay(&[unknown, record("b", Some(PrepareAbort))], false), 1);

    let mut transactions = loader.finish();
    let states = ["a", "b", "c"].map(|id| transactions.describe(id).map(|value| value.state));
    assert_eq!(states, [Some(PrepareCommit), Some(PrepareAbort), None]);
    let environment =
        Environment { now: Instant(0), wall: Timestamp(0), transaction_version: 2, other_metadata_bytes: 0 };
    let decided = [transactions.loaded(&environment), transactions.committed(1)];
    assert_eq!(decided.map(|all| all.iter().map(|it| it.commit).collect::<Vec<_>>()), [[true], [false]]);
}
