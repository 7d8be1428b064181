//! Tests of the checks that fail a whole produce request, and of the error mapping.

use super::*;
use model::Timestamp;
use protocol::messages::produce::TopicProduceData;
use records::batch::BatchBuilder;

/// A request with one batch for each producer ID and epoch. `None` is a batch outside any transaction.
fn request(transactional_id: Option<&str>, producers: &[Option<(i64, i16)>]) -> ProduceRequest {
    let data = |producer: &Option<(i64, i16)>| {
        let mut batch = BatchBuilder::produced();
        if let Some((id, epoch)) = producer {
            batch = batch.transactional().producer(ProducerId(*id), *epoch, 0);
        }
        batch.push(Timestamp(0), None, Some(b"value"));
        PartitionProduceData { records: Some(batch.build()), ..Default::default() }
    };
    let topic =
        TopicProduceData { partition_data: producers.iter().map(data).collect(), ..Default::default() };
    let transactional_id = transactional_id.map(Into::into);
    ProduceRequest { transactional_id, topic_data: vec![topic], ..Default::default() }
}

#[test]
fn transactional_batches_need_a_transactional_id_and_one_producer() {
    let (one, id) = (Some((1, 0)), Some("id"));
    assert_eq!(producer(&request(id, &[None, one, one])), Ok(Some((ProducerId(1), 0))));
    assert_eq!(producer(&request(id, &[None])), Ok(None));
    assert_eq!(producer(&request(None, &[None, one])), Err(ErrorCode::TransactionalIdAuthorizationFailed));
    for other in [(2, 0), (1, 1)] {
        assert_eq!(producer(&request(id, &[one, Some(other)])), Err(ErrorCode::InvalidProducerIdMapping));
    }
}

#[test]
fn only_clients_that_add_partitions_get_concurrent_transactions() {
    use ErrorCode::{ConcurrentTransactions, InvalidProducerEpoch, NotCoordinator, NotEnoughReplicas};
    let codes = |protocol| {
        [NotCoordinator, ConcurrentTransactions, InvalidProducerEpoch]
            .map(|code| produce_error(code, protocol))
    };
    assert_eq!(
        codes(ClientProtocol::Abortable),
        [NotEnoughReplicas, NotEnoughReplicas, InvalidProducerEpoch]
    );
    assert_eq!(
        codes(ClientProtocol::AddsPartitions),
        [NotEnoughReplicas, ConcurrentTransactions, InvalidProducerEpoch]
    );
}
