//! Creates partitions in a cluster with racks, and fetches with `client.rack` (KIP-392).

use super::super::{Client, LATEST, PartitionInEpoch, Session, call, leader_session, list_offset};
use super::RACKS_PRODUCER;
use super::appends::Appender;
use crate::workload::{Poll, topic_admin};
use client::single::{self, FetchLimits};
use model::{Offset, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::metadata::MetadataResponsePartition;
use sim_checkers::checkers::admin::Observed;
use sim_checkers::history::{Call, Reply};
use sim_scenario::scenario::TopicSpec;

const TOPIC: &str = "rack-aware";
/// The first Fetch version with a rack.
const RACKS_FROM: i16 = 11;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 10 };
const RETRY_MS: u64 = 200;

/// Fetches at the end of a partition that the session's broker leads.
pub(super) async fn fetch_from_any_rack(client: &mut Client, session: &mut Session) -> Option<()> {
    let (name, partition) = client.any_partition_led(session)?;
    let topic = session.topic(&name)?.clone();
    let led = PartitionInEpoch { topic: &topic, partition, epoch: -1 };
    let end = list_offset(client, session, led, LATEST).await?.offset;
    let near = *client.stream.pick(&client.context.ids)?;
    let request = FetchRequest {
        rack_id: client.settings().rack(near).unwrap_or("unknown".into()),
        isolation_level: client.random_flag().into(),
        ..single::fetch(&topic, PartitionIndex(partition), Offset(end), LIMITS)
    };
    serving_broker(client, session, request).await.map(drop)
}

/// Sends a fetch. Returns the preferred read replica, or else the session's broker.
async fn serving_broker(client: &Client, session: &mut Session, request: FetchRequest) -> Option<i32> {
    let leader =
        client.context.ids[client.context.brokers.iter().position(|addr| *addr == session.addr())?];
    let response = call(client, session, RACKS_FROM, &request).await?;
    let to = single::fetched(&response).filter(|data| data.error_code == 0)?.preferred_read_replica;
    if to < 0 {
        return Some(leader);
    }
    // A broker that has become a follower may redirect to its leader, in any rack.
    let (topic, index) = (&request.topics[0], request.topics[0].partitions[0].partition);
    let metadata = session.refresh(client).await.ok()?;
    let known = metadata.topics.iter().find(|it| it.name.as_ref() == Some(&topic.topic))?;
    known.partitions.iter().find(|it| it.partition_index == index && it.leader_id == leader)?;
    client.report_admin(Observed::Redirected { leader, rack: request.rack_id, to });
    Some(to)
}

/// Creates and grows a topic in a healthy cluster, and reads a record in each rack that has a replica of it.
/// The error says which step did not complete.
pub(crate) async fn check_racks(mut client: Client) -> Result<(), String> {
    let partitions = create_placed_topic(&mut client)
        .await
        .ok_or(format!("{TOPIC} cannot be created, or does not grow"))?;
    for it in &partitions {
        let (partition, replicas) = ((TOPIC.into(), it.partition_index), it.replica_nodes.clone());
        client.report_admin(Observed::Placed { partition, replicas, brokers: client.context.ids.to_vec() });
    }
    let (partition, settings) = (&partitions[client.stream.index(partitions.len())], client.settings());
    let (index, mut appender) = (partition.partition_index, Appender::new(RACKS_PRODUCER));
    while appender.append(&mut client, TOPIC, index, 1).await.is_none() && !client.over() {
        client.rest_ms(RETRY_MS).await;
    }
    for rack in partition.replica_nodes.iter().filter_map(|id| settings.rack(*id)) {
        while read_in_rack(&mut client, index, &rack).await.is_none() {
            if client.over() {
                return Err(format!(
                    "a consumer in {rack} does not get {TOPIC}-{index} from the replica there"
                ));
            }
            client.rest_ms(RETRY_MS).await;
        }
    }
    Ok(())
}

/// Lets the controller place partitions with CreateTopics and with CreatePartitions.
async fn create_placed_topic(client: &mut Client) -> Option<Vec<MetadataResponsePartition>> {
    let (initial, added) = (client.stream.between(1, 4) as i32, client.stream.between(1, 3) as i32);
    let replicas = client.brokers().min(client.stream.between(2, 3) as usize) as i16;
    topic_admin::ensure_created(client, &TopicSpec { replicas, ..TopicSpec::plain(TOPIC, initial, true) })
        .await?;
    loop {
        let mut session = Session::open(client).await?;
        let mut topics = session.refresh(client).await.into_iter().flat_map(|metadata| metadata.topics);
        match topics.find(|topic| topic.name.as_deref() == Some(TOPIC)) {
            Some(topic) if topic.partitions.len() as i32 > initial => return Some(topic.partitions),
            _ => topic_admin::grow(client, &mut session, TOPIC, initial + added).await,
        };
        client.rest_ms(RETRY_MS).await;
    }
}

/// Follows the leader's redirection. Returns `None` unless a broker in the rack serves the first record,
/// and lets a consumer continue that is beyond its log.
async fn read_in_rack(client: &mut Client, index: i32, rack: &str) -> Option<()> {
    let (mut leader, topic) = leader_session(client, TOPIC, index).await?;
    let mut request = FetchRequest {
        rack_id: rack.into(),
        ..single::fetch(&topic, PartitionIndex(index), Offset(0), LIMITS)
    };
    let broker = serving_broker(client, &mut leader, request.clone()).await?;
    client.settings().rack(broker).filter(|own| own == rack)?;
    let addr = client.context.brokers[client.context.ids.iter().position(|id| *id == broker)?];
    let mut session = Session::open_at(client, addr).await?;
    session.raise_version::<FetchRequest>(RACKS_FROM);
    // KafkaJS and franz-go stay on a follower until it redirects them or makes them reset their offset.
    request.topics[0].partitions[0].fetch_offset = i32::MAX.into();
    let response = call(client, &mut session, RACKS_FROM, &request).await?;
    single::fetched(&response)
        .filter(|it| it.preferred_read_replica >= 0 || it.error_code == ErrorCode::OffsetOutOfRange as i16)?;
    let op = client.invoke(Call::Assign { topic: TOPIC.into(), partition: index, from: 0, in_epochs: false });
    client.ok(op, Reply::Done);
    matches!(session.poll(client, &topic, index, 0, LIMITS).await, Poll::Read { next: 1.., .. }).then_some(())
}
