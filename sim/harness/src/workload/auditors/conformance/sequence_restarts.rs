//! Produces as stock clients do when their sequence and the leader's state differ.

use super::{expect, offset, one_record, produce_request, verdict};
use crate::workload::auditors::producer_expiry::init_producer_id;
use crate::workload::auditors::rounds::OwnLog;
use crate::workload::auditors::{Client, LATEST, call};
use client::single;
use model::ProducerId;
use protocol::ErrorCode;
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::admin::conformance::SEQUENCE_RESTARTS;

/// More batches than a leader recognizes as duplicates.
const BATCHES: i32 = 6;

pub(super) async fn check(client: &mut Client, log: &mut OwnLog) -> Option<()> {
    let id = ProducerId(init_producer_id(client).await?);
    // A producer continues its sequence in a topic that was created again.
    let first = *client.stream.pick(&[0, 100])?;
    // franz-go restarts at 0 after `PurgeTopicsFromProducing`.
    let sequences = (first..first + BATCHES).chain([0]);
    for (end, sequence) in (offset(client, log, LATEST).await?..).zip(sequences) {
        let mut found = produce(client, log, BatchBuilder::produced().producer(id, 0, sequence)).await?;
        if found.0 == ErrorCode::OutOfOrderSequenceNumber && sequence == 0 {
            found = produce(client, log, BatchBuilder::produced().producer(id, 1, 0)).await?;
        }
        let what = format!("sequence {sequence} of a producer that began at {first}");
        expect(client, SEQUENCE_RESTARTS, &what, found, (ErrorCode::None, end))?;
    }
    Some(())
}

async fn produce(client: &Client, log: &mut OwnLog, builder: BatchBuilder) -> Option<(ErrorCode, i64)> {
    let request = produce_request(&log.topic, one_record(builder, client.runtime.wall_ms(), 1));
    let response = call(client, &mut log.session, 0, &request).await?;
    let produced = single::produced(&response)?;
    Some((verdict(produced.error_code)?, produced.base_offset))
}
