//! An auditor that creates a replicated topic, writes to it, deletes it and starts again with the same name.
//! A new topic must be empty on every replica, also on one that was down in between.
//!
//! The history identifies a partition by its name, so it does not get these records, and the read-back skips
//! the topic. The checkers of broker events use the topic ID.

use super::rounds::{OwnLog, Round, verdict};
use super::{Client, REQUEST_MS, Session, batch_of, call};
use crate::workload::topic_admin::{self, Created};
use client::single;
use model::{PartitionIndex, TopicId};
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::audits::responses::Assumptions;
use sim_checkers::history::Value;
use sim_scenario::scenario::TopicSpec;
use sim_scenario::scenario::tiering::{ENABLE, LOCAL_BYTES};

pub(super) async fn run(mut client: Client, number: u32) {
    let replicas = client.brokers().min(3) as i16;
    let mut spec = TopicSpec { replicas, ..TopicSpec::plain(&client.name, 1, true) };
    if client.recorder().conditions(|run| run.tiered_topics.contains(&spec.name)) {
        // Each batch gets a segment, whose upload competes with the topic's deletion.
        let tiered = [(ENABLE, "true"), (LOCAL_BYTES, "1"), ("internal.segment.bytes", "100")];
        spec.configs.extend(tiered.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
    let (mut written, mut abandoned_at) = (Vec::new(), None);
    while let Some(mut session) = Session::open(&mut client).await {
        let round =
            Round::assuming(&client, Assumptions { wall_clocks: true, abandoned_at, ..Default::default() });
        if topic_admin::create(&client, &mut session, &spec).await == Created::Yes {
            client.next_operation().await;
            if write(&mut client, round, number, &mut written).await.is_none() {
                abandoned_at = Some(client.true_now());
            }
        }
        client.next_operation().await;
        topic_admin::delete(&client, &mut session, &spec.name).await;
    }
}

/// `written` has the IDs of the topics of earlier rounds.
async fn write(client: &mut Client, round: Round, number: u32, written: &mut Vec<TopicId>) -> Option<()> {
    let mut log = OwnLog::open(client).await?;
    // A broker whose metadata lags still has an earlier topic.
    let round = if written.contains(&log.topic.id) { round.timed() } else { round };
    written.push(log.topic.id);
    for offset in 0..4 {
        let value = Value { client: number, counter: offset };
        let batch = batch_of(BatchBuilder::produced(), &log.topic, value, 0, client.runtime.wall_ms());
        let request = single::produce(&log.topic, PartitionIndex(0), -1, REQUEST_MS as i32, batch);
        let response = call(client, &mut log.session, 0, &request).await?;
        let produced = single::produced(&response)?;
        round.expect_success(client, "a produce to a new topic", verdict(produced.error_code)?)?;
        round.expect(client, "an offset in a new topic", produced.base_offset, offset as i64)?;
    }
    Some(())
}
