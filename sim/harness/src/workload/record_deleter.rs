//! Clients that send DeleteRecords at every version, for offsets up to the leader's high watermark.

use super::{Client, EARLIEST, LATEST, Session, code};
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use sim_checkers::history::{Call, Reply};

/// Request timeout, in milliseconds.
const DELETE_MS: u64 = 3_000;

pub(super) async fn run(mut client: Client) {
    while let Some(mut session) = Session::open(&mut client).await {
        while !client.over() {
            client.next_operation().await;
            if delete(&mut client, &mut session).await.is_none() {
                client.rest_ms(50).await;
                break;
            }
        }
    }
}

/// Deletes some records and records the operation. Returns `None` if the session should be reopened.
pub(super) async fn delete(client: &mut Client, session: &mut Session) -> Option<()> {
    let (name, partition) = client.any_partition_led(session)?;
    let topic = session.topic(&name)?.clone();
    let first = session.offset(client, &topic, partition, EARLIEST).await?;
    let end = session.offset(client, &topic, partition, LATEST).await?;
    let available = u64::try_from(end - first).unwrap_or(0);
    // Usually delete only a little, so that records remain for consumers.
    let share = if client.stream.chance(200_000) { available } else { available / 4 };
    let to = first + client.stream.between(0, share) as i64;
    delete_before(client, session, (name, partition), to).await
}

/// Like [`delete`], for the records before the offset `to`.
pub(super) async fn delete_before(
    client: &Client,
    session: &mut Session,
    (name, partition): (String, i32),
    to: i64,
) -> Option<()> {
    let op = client.invoke(Call::DeleteRecords { topic: name.clone(), partition, to });
    let partitions = vec![DeleteRecordsPartition { partition_index: partition, offset: to }];
    let topics = vec![DeleteRecordsTopic { name, partitions }];
    let request = DeleteRecordsRequest { topics, timeout_ms: DELETE_MS as i32 };
    match session.call(client, &request, DELETE_MS + 500).await {
        Ok(response) => match response.topics.first().and_then(|topic| topic.partitions.first()) {
            Some(result) if result.error_code == 0 => {
                client.ok(op, Reply::Offset { offset: result.low_watermark });
                Some(())
            }
            result => {
                client.info(op, result.map_or("nothing told".into(), |result| code(result.error_code)));
                None
            }
        },
        Err(error) => {
            client.info(op, error.to_string());
            None
        }
    }
}
