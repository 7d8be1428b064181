//! An auditor that obtains producer IDs and abandons them after at most one batch, in a topic of its own.
//!
//! The batch's timestamp is current, or an hour to either side of `producer.id.expiration.ms`. So
//! some producers expire within a run, and those of other clients do not. The auditor resends batches of
//! producers that have not expired, which the leader must recognize as duplicates.

use super::{Client, Session, batch_of, call, leader_session, produce};
use bytes::Bytes;
use client::single::Topic;
use model::{Instant, ProducerId};
use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::init_producer_id::InitProducerIdRequest;
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::history::Value;
use sim_checkers::oracle::producers::EXPIRATION_MS;

const HOUR_MS: i64 = 3_600_000;

pub(super) async fn run(mut client: Client, number: u32) {
    let name = client.name.clone();
    let expiration_ms =
        client.recorder().conditions(|run| run.config("producer.id.expiration.ms", EXPIRATION_MS as u64))
            as i64;
    let ages_ms = [0, expiration_ms - HOUR_MS, expiration_ms + HOUR_MS];
    let mut value = Value { client: number, counter: 0 };
    // The acknowledged batches of producers that must not expire.
    let mut written: Vec<(Value, Bytes)> = Vec::new();
    while !client.over() {
        client.next_operation().await;
        let Some(id) = init_producer_id(&mut client).await else { continue };
        let Some((mut session, topic)) = leader_session(&mut client, &name, 0).await else { continue };
        let began = client.true_now();
        let is_acknowledged = match (client.stream.below(4), client.stream.pick(&written).cloned()) {
            (0, Some((value, batch))) => {
                produce(&client, &mut session, (&topic, 0), value, batch).await.is_some()
            }
            _ => {
                value.counter += 1;
                let age_ms = ages_ms[client.stream.index(ages_ms.len())];
                let builder = BatchBuilder::produced().producer(ProducerId(id), 0, 0);
                let batch = batch_of(builder, &topic, value, 0, client.runtime.wall_ms() - age_ms);
                let expired = age_ms > expiration_ms;
                let is_acknowledged =
                    produce(&client, &mut session, (&topic, 0), value, batch.clone()).await.is_some();
                if is_acknowledged {
                    client.observed(began, Observation::ProducerWrote { id, expired });
                    written.extend((!expired).then_some((value, batch)));
                }
                is_acknowledged
            }
        };
        // A follower also responds to DescribeProducers, and may lack the latest batches.
        if is_acknowledged {
            describe(&client, &mut session, &topic, began).await;
        }
    }
}

/// Obtains a producer ID from a random broker.
pub(super) async fn init_producer_id(client: &mut Client) -> Option<i64> {
    let (mut session, began) = (Session::open(client).await?, client.true_now());
    let request = InitProducerIdRequest { transactional_id: None, ..InitProducerIdRequest::default() };
    let response =
        call(client, &mut session, 0, &request).await.filter(|response| response.error_code == 0)?;
    client.observed(began, Observation::ProducerId(response.producer_id));
    Some(response.producer_id)
}

/// Reports the producers known to a broker that was the leader after `began`.
async fn describe(client: &Client, session: &mut Session, topic: &Topic, began: Instant) -> Option<()> {
    let topics = vec![TopicRequest { name: topic.name.clone(), partition_indexes: vec![0] }];
    let response = call(client, session, 0, &DescribeProducersRequest { topics }).await?;
    let partition =
        response.topics.first()?.partitions.first().filter(|partition| partition.error_code == 0)?;
    let ids = partition.active_producers.iter().map(|producer| producer.producer_id).collect();
    client.observed(began, Observation::Producers(ids));
    Some(())
}
