//! Repeats the marker of a producer's previous transaction, as a coordinator's request on an old connection
//! would.
//!
//! Only the new protocol lets a leader recognize such a marker (KAFKA-19446).

use super::router::{Router, Target};
use crate::workload::Client;
use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use sim_checkers::checkers::TopicPartition;
use sim_checkers::checkers::transactions::ProducerEpoch;
use sim_scenario::scenario::transactions::LATEST_VERSION;

/// The first WriteTxnMarkers version with the transaction version.
const TRANSACTION_VERSION_FROM: i16 = 2;

/// Makes one attempt. The marker has the epoch of the transaction that is now open in the partition, and the
/// coordinator epoch that the leader has from the first copy.
pub(super) async fn repeat(
    client: &mut Client,
    router: &mut Router,
    tp: TopicPartition,
    producer: ProducerEpoch,
    commit: bool,
) -> Option<()> {
    let (name, partition_indexes, leader) = (tp.0.clone(), vec![tp.1], Target::Leader(tp));
    let topics = vec![TopicRequest { name: name.clone(), partition_indexes: partition_indexes.clone() }];
    let described = router.call(client, &leader, 0, &DescribeProducersRequest { topics }).await?;
    let producers = &described.topics.first()?.partitions.first()?.active_producers;
    let marker = WritableTxnMarker {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        transaction_result: commit,
        topics: vec![WritableTxnMarkerTopic { name, partition_indexes }],
        coordinator_epoch: producers.iter().find(|known| known.producer_id == producer.id)?.coordinator_epoch,
        transaction_version: LATEST_VERSION as i8,
    };
    let request = WriteTxnMarkersRequest { markers: vec![marker] };
    router.call(client, &leader, TRANSACTION_VERSION_FROM, &request).await.map(drop)
}
