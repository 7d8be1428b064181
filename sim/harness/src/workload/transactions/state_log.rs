//! Reads `__transaction_state` in the read-back.

use super::consumer::{self};
use super::router::REQUEST_MS;
use crate::workload::{Client, EARLIEST, LATEST, Session};
use client::single::{self, FetchLimits, Topic};
use model::{Offset, PartitionIndex};
use records::batch::{self, BatchHeader};
use records::transaction::TransactionRecord;
use sim_checkers::checkers::transactions::{Observed, ProducerEpoch, STATE_TOPIC, StateRecord};

const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 20 };

/// Reports the records of each partition, if the topic exists.
pub(super) async fn read(client: &mut Client) -> Result<(), String> {
    let failed = || format!("{STATE_TOPIC} cannot be read");
    let mut session = Session::open(client).await.ok_or_else(failed)?;
    let metadata = session.refresh(client).await.map_err(|_| failed())?;
    let Some(topic) = session.topic(STATE_TOPIC).cloned() else { return Ok(()) };
    let listed = metadata.topics.iter().filter(|topic| topic.name.as_deref() == Some(STATE_TOPIC));
    for index in listed.flat_map(|topic| &topic.partitions).map(|partition| partition.partition_index) {
        let records = read_partition(client, &topic, index).await.ok_or_else(failed)?;
        client.report(Observed::StateLog(index, records));
    }
    Ok(())
}

async fn read_partition(client: &mut Client, topic: &Topic, index: i32) -> Option<Vec<StateRecord>> {
    let mut session = Session::open(client).await?.with_leader(client, STATE_TOPIC, index).await?;
    let mut next = consumer::list_offset(client, &mut session, (topic, index), EARLIEST, false).await?;
    let end = consumer::list_offset(client, &mut session, (topic, index), LATEST, false).await?;
    let mut records = Vec::new();
    while next < end {
        let request = single::fetch(topic, PartitionIndex(index), Offset(next), LIMITS);
        let response = session.call(client, &request, REQUEST_MS).await.ok()?;
        let data = single::fetched(&response).filter(|data| data.error_code == 0)?;
        let from = next;
        for batch in batch::split(data.records.clone().into_bytes()) {
            let batch = batch.ok()?;
            next = BatchHeader::parse(&batch).ok()?.next_offset().0;
            for record in batch::records(&batch) {
                let record = record.ok()?;
                let TransactionRecord { transactional_id: id, value } =
                    TransactionRecord::decode(record.key?, record.value).ok()?;
                let producer =
                    value.as_ref().map(|it| ProducerEpoch { id: it.producer_id.0, epoch: it.producer_epoch });
                let is_decision = value.is_some_and(|value| value.state.is_completing());
                records.push(StateRecord { offset: record.offset.0, id, producer, is_decision });
            }
        }
        if next == from {
            return None;
        }
    }
    Some(records)
}
