//! An auditor that copies new records of its topic with the client library's [`TopicCopy`]. It abandons the
//! first run of each copy at a random time, as a killed process would, and then continues the copy.
//!
//! Each round has a new target, which the read-back skips, because the history does not get its records.

use super::rounds::{OwnLog, Round};
use super::{Client, LATEST, Session, leader_session};
use crate::workload::{cluster, topic_admin};
use client::admin::{Admin, CopyBound, CopyRequest, TopicCopy, TopicSelection};
use protocol::ErrorCode;
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::audits::responses::Assumptions;
use sim_checkers::history::Value;
use sim_scenario::scenario::{RECREATED, TopicSpec};

/// A continued copy waits longer than this for the requests of the abandoned run.
const LATE_MS: u64 = 5_000;
/// The time after which the auditor gives up a continued copy.
const COPY_MS: u64 = 20_000;

pub(super) async fn run(mut client: Client, number: u32) {
    let (replicas, mut last) = (client.brokers().min(3) as i16, Value { client: number, counter: 0 });
    let configs = [("min.insync.replicas", replicas.min(2).to_string()), ("retention.ms", "-1".to_owned())];
    for round in 0.. {
        client.next_operation().await;
        let Some(mut session) = Session::open(&mut client).await else { return };
        let name = format!("{RECREATED}-{}-{number}-{round}", client.name);
        let mut target = TopicSpec { replicas, ..TopicSpec::plain(&name, 1, true) };
        target.configs.extend(configs.clone().map(|(key, value)| (key.to_owned(), value)));
        if topic_admin::create(&client, &mut session, &target).await == topic_admin::Created::Yes {
            copy_and_compare(&mut client, &name, &mut last).await;
        }
        topic_admin::delete(&client, &mut session, &name).await;
    }
}

async fn copy_and_compare(client: &mut Client, target: &str, last: &mut Value) -> Option<()> {
    let count = client.stream.between(1, 8);
    let values = Vec::from_iter((1..=count).map(|n| Value { counter: last.counter + n, ..*last }));
    last.counter += count;
    let mut source = OwnLog::open(client).await?;
    let batch = source.batch(BatchBuilder::produced(), values.clone(), 0, client.runtime.wall_ms());
    let (_, base) = source.produce(client, batch).await.filter(|(code, _)| *code == ErrorCode::None)?;
    let request = CopyRequest {
        from: TopicSelection { topic: client.name.clone(), partitions: None },
        to: target.to_owned(),
        start: CopyBound::Offset(base),
        end: CopyBound::Offset(base + count as i64),
        appends: false,
    };

    // A run writes after it has held its lease for 100 ms.
    let first_ms = 100 + (1 << client.stream.below(13)) + client.stream.below(100);
    copy(client, &request, first_ms).await.ok();
    let assumptions = Assumptions { abandoned_at: Some(client.true_now()), ..Assumptions::default() };
    let shared = &*client;
    let (continued, round) = tokio::join!(biased; copy(shared, &request, COPY_MS), async {
        shared.runtime.sleep_until(shared.after_ms(LATE_MS)).await;
        Round::assuming(shared, assumptions)
    });
    continued.ok()?;

    let (session, topic) = leader_session(client, target, 0).await?;
    let mut copied = OwnLog { session, topic };
    // A new leader lists no offset until its high watermark has caught up.
    copied.session.offset(client, &copied.topic, 0, LATEST).await?;
    let found = copied.read(client, 0).await?.ok()?;
    round.expect(client, "the records of a continued copy", found, values)
}

/// Runs the copy for at most `ms`.
async fn copy(client: &Client, request: &CopyRequest, ms: u64) -> Result<(), String> {
    let connect = || async {
        let connected =
            Admin::connect_secured(client.runtime.clone(), cluster(client), client.security().await);
        connected.await.map_err(|error| error.to_string())
    };
    let run = async {
        let planned = TopicCopy::plan(connect().await?, connect().await?, request.clone()).await?;
        // The run would send a creation that the history lacks.
        if planned.new_topic.is_some() {
            return Err("a broker does not know the target yet".to_owned());
        }
        planned.run(None, &mut |_| true).await.map(drop)
    };
    tokio::select! { biased;
        result = run => result,
        () = client.runtime.sleep_until(client.after_ms(ms)) => Err("it was abandoned".to_owned()),
    }
}
