//! Writes to the auditor's own topic, which validates the schema ids of its keys.

use super::http::Http;
use crate::workload::Client;
use crate::workload::auditors::{REQUEST_MS, call, leader_session};
use base64::prelude::{BASE64_STANDARD, Engine};
use client::single;
use model::{PartitionIndex, Timestamp};
use protocol::ErrorCode;
use records::batch::BatchBuilder;
use runtime::Runtime;
use serde_json::json;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::history::{Call, Reply, Value};

const V2_BINARY: &str = "application/vnd.kafka.binary.v2+json";

/// Produces through the REST API of any broker. The history has it as a request with `acks=all`.
pub(super) async fn produce_over_http(client: &mut Client, http: &mut Http, values: Vec<Value>) {
    let record = |value: &Value| json!({ "value": BASE64_STANDARD.encode(format!("{value} ")) });
    let body = json!({ "records": values.iter().map(record).collect::<Vec<_>>() }).to_string();
    let topic = client.name.clone();
    let request = format!("POST /topics/{topic}");
    // The broker may put the records into several batches, and fail only some.
    let invoke = |value| {
        client.invoke(Call::Produce { topic: topic.clone(), partition: 0, acks: -1, values: vec![value] })
    };
    let operations: Vec<u64> = values.into_iter().map(invoke).collect();
    let response = http.send(client, &request, V2_BINARY, &body).await.filter(|(status, _)| *status == 200);
    for (index, operation) in operations.into_iter().enumerate() {
        match response.as_ref().and_then(|(_, body)| body["offsets"][index]["offset"].as_i64()) {
            Some(base) => client.ok(operation, Reply::Produced { base }),
            None => client.info(operation, "no offset"),
        }
    }
}

/// Produces a record whose key names the schema `id`. `is_valid` is whether the topic's subject has it.
pub(super) async fn produce_validated(
    client: &mut Client,
    value: Value,
    id: i64,
    is_valid: bool,
) -> Option<()> {
    let name = client.name.clone();
    let (mut session, topic) = leader_session(client, &name, 0).await?;
    let key = [&[0][..], &(id as i32).to_be_bytes()].concat();
    let mut builder = BatchBuilder::produced();
    builder.push(Timestamp(client.runtime.wall_ms()), Some(&key), Some(format!("{value} ").as_bytes()));
    let request = single::produce(&topic, PartitionIndex(0), -1, REQUEST_MS as i32, builder.build());
    let began = client.true_now();
    let operation = client.invoke(Call::Produce { topic: name, partition: 0, acks: -1, values: vec![value] });
    let response = call(client, &mut session, 0, &request).await;
    let is_definite = |error| error == ErrorCode::InvalidRecord as i16;
    let error = ErrorCode::from_code(client.finish_produce(operation, response.as_ref(), is_definite)?.0);
    if error == if is_valid { ErrorCode::InvalidRecord } else { ErrorCode::None } {
        let which = if is_valid { "a" } else { "no" };
        let what = format!("a key with schema {id}, which is {which} version of the subject, got {error:?}");
        client.observed(began, Observation::Unexpected(what));
    }
    Some(())
}
