//! Checks the size limits of a fetch from several partitions, and the epochs of a fetch session (KIP-227).

use super::fixture::{Fixture, NO_PARTITION};
use super::messages::{api, with};
use super::{expect, verdict};
use crate::workload::auditors::{Client, call};
use client::several::{self, TopicPartition};
use client::single::FetchLimits;
use model::{Offset, PartitionIndex};
use protocol::messages::fetch::FetchRequest;
use serde_json::{Value, json};
use sim_checkers::checkers::admin::conformance::{FETCH, SESSION_EPOCHS};

const LARGE: i32 = 1 << 16;

/// Partition 1 must be empty, and the others must have one batch of between 60 and 100 bytes.
pub(super) async fn check(client: &mut Client, fixture: &mut Fixture) -> Option<()> {
    let topic = &fixture.log.topic;
    let wanted = [1, 2, 0]
        .map(|index| (TopicPartition { topic: topic.clone(), partition: PartitionIndex(index) }, Offset(0)));
    for (max_bytes, partition_max) in [(1, LARGE), (100, LARGE), (LARGE, 1), (LARGE, 100)] {
        let limits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: partition_max };
        let request = FetchRequest { max_bytes, ..several::fetch(&wanted, limits) };
        let response = call(client, &mut fixture.log.session, 0, &request).await?;
        let partitions = response.responses.iter().flat_map(|it| &it.partitions);
        let found = partitions
            .map(|it| verdict(it.error_code).map(|_| !it.records.is_empty()))
            .collect::<Option<Vec<_>>>()?;
        let what =
            format!("the partitions with records in a fetch of {max_bytes} bytes, {partition_max} of each");
        expect(client, FETCH, &what, found, vec![false, true, max_bytes == LARGE && partition_max > 1])?;
    }
    check_session(client, fixture).await
}

async fn check_session(client: &mut Client, fixture: &mut Fixture) -> Option<()> {
    let mut by_name_and_id = [api::<FetchRequest>().since(7).until(12), api::<FetchRequest>().since(13)];
    client.stream.shuffle(&mut by_name_and_id);
    let [fetch, other] = by_name_and_id;
    let request = fixture.request(&with(&fixture.partitions(&[1], json!({})), &json!({"session_epoch": 0})));
    let response = fetch
        .send(client, &mut fixture.log.session.connection, &request)
        .await
        .filter(|it| !it.is_retriable())?;
    // The broker creates no session if its cache is full.
    let id = response.select("session_id").parse::<i32>().ok().filter(|id| *id != 0)?;
    let (unknown, nothing) = (fixture.partitions(&[NO_PARTITION], json!({})), json!({}));
    let case = |api, epoch: i32, changes: &Value, errors| {
        (
            api,
            with(&json!({"session_id": id, "session_epoch": epoch, "topics": []}), changes),
            "error",
            errors,
        )
    };
    let mut cases = vec![
        case(fetch, 1, &nothing, "None"),
        case(fetch, 1, &nothing, "InvalidFetchSessionEpoch"),
        case(fetch, 3, &nothing, "InvalidFetchSessionEpoch"),
        case(fetch, 2, &json!({"session_id": id ^ 1}), "FetchSessionIdNotFound"),
        case(fetch, 2, &unknown, "None UnknownTopicOrPartition"),
        case(fetch, 3, &nothing, "None UnknownTopicOrPartition"),
        case(fetch, 4, &json!({"forgotten_topics_data": unknown["topics"]}), "None"),
    ];
    if client.stream.chance(500_000) {
        cases.push(case(other, 5, &nothing, "FetchSessionTopicIdError"));
    } else {
        cases.extend([case(fetch, -1, &nothing, "None"), case(fetch, 5, &nothing, "FetchSessionIdNotFound")]);
    }
    fixture.check(client, SESSION_EPOCHS, cases).await
}
