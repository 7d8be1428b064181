//! The read-back of the transactional topics. It waits until every transaction has ended, and then reads each
//! log from its leader, the committed records from every replica, and the offset of each group.

use super::consumer::{self};
use super::input::fetch_final_offset;
use super::router::{REQUEST_MS, Router};
use super::state_log;
use crate::workload::{Client, EARLIEST, LATEST, Session, code, coordinators};
use client::single::{FetchLimits, Topic};
use protocol::ErrorCode;
use protocol::messages::list_transactions::ListTransactionsRequest;
use sim_checkers::checkers::transactions::{Batch, Log, Observed};
use sim_checkers::history::COMPACTED;
use sim_scenario::scenario::transactions::{Input, RETAINED};
use std::net::SocketAddr;

const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 20 };
/// The states of a transaction that has not ended.
const UNFINISHED: [&str; 4] = ["Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];
const RETRY_MS: u64 = 400;

/// Repeats a step until it succeeds. At the client's deadline, it returns the last error from the function.
macro_rules! until_done {
    ($client:ident, $step:expr) => {
        loop {
            match $step.await {
                Ok(done) => break done,
                Err(why) => {
                    $client.rest_ms(RETRY_MS).await;
                    if $client.over() {
                        return Err(why);
                    }
                }
            }
        }
    };
}

/// Reads everything, or reports what is unfinished at the client's deadline. Returns whether it succeeded.
pub(crate) async fn read_back(mut client: Client, inputs: Vec<Input>) -> bool {
    let began = client.true_now();
    let result = read_all(&mut client, &inputs).await;
    let is_done = result.is_ok();
    client.report_since(began, result.map_or_else(Observed::Unfinished, |()| Observed::ReadBackEnded));
    is_done
}

async fn read_all(client: &mut Client, inputs: &[Input]) -> Result<(), String> {
    let router = Router::open(client, 0).await.ok_or("no broker lists the transactional topics")?;
    let context = client.context.clone();
    for &addr in context.brokers.iter() {
        until_done!(client, has_no_transactions(client, addr));
    }
    until_done!(client, state_log::read(client));
    for spec in context.topics.iter() {
        for tp in (0..spec.partitions).map(|partition| (router.topic(&spec.name), partition)) {
            let (start, end, batches) = until_done!(client, read_log(client, tp));
            client.report(Observed::Log(Log { tp: (spec.name.clone(), tp.1), batches }));
            for &broker in context.brokers.iter() {
                until_done!(client, read_replica(client, broker, tp, start, end));
            }
        }
    }
    for input in inputs {
        until_done!(client, read_offset(client, input));
    }
    Ok(())
}

async fn has_no_transactions(client: &mut Client, addr: SocketAddr) -> Result<(), String> {
    let silent = || format!("the broker at {addr} does not list its transactions");
    let mut session = Session::open_at(client, addr).await.ok_or_else(silent)?;
    let request =
        ListTransactionsRequest { state_filters: UNFINISHED.map(Into::into).into(), ..Default::default() };
    let listed = session.call(client, &request, REQUEST_MS).await.ok();
    match listed.filter(|listed| listed.error_code == 0).ok_or_else(silent)?.transaction_states.first() {
        Some(open) => Err(format!("{} is still in state {}", open.transactional_id, open.transaction_state)),
        None => Ok(()),
    }
}

/// Reads a log from its leader. Returns its start offset, its end offset and its batches.
async fn read_log(client: &mut Client, tp: (&Topic, i32)) -> Result<(i64, i64, Vec<Batch>), String> {
    let (name, partition) = (&tp.0.name, tp.1);
    let failed = || format!("the leader of {name}-{partition} cannot be read");
    let session = Session::open(client).await.ok_or_else(failed)?;
    let mut session = session.with_leader(client, name, partition).await.ok_or_else(failed)?;
    let end = consumer::list_offset(client, &mut session, tp, LATEST, false).await.ok_or_else(failed)?;
    let start = consumer::list_offset(client, &mut session, tp, EARLIEST, false).await.ok_or_else(failed)?;
    let mut previous = None;
    loop {
        let (end, batches) = read_range(client, &mut session, tp, start, end, false)
            .await
            .map_err(|why| format!("the leader of {name}-{partition} {why}"))?;
        // Between two fetches, compaction may remove the marker of records that the first one returned. It
        // only ever removes, so two passes with the same size show one state of the log.
        let size = batches.iter().map(|batch| (1 + batch.records.len(), batch.kind)).collect::<Vec<_>>();
        if !name.starts_with(COMPACTED) || previous.as_ref() == Some(&size) {
            return Ok((start, end, batches));
        }
        previous = Some(size);
    }
}

/// Reads the committed records from a broker, if it has a replica.
async fn read_replica(
    client: &mut Client,
    addr: SocketAddr,
    tp: (&Topic, i32),
    start: i64,
    end: i64,
) -> Result<(), String> {
    let (name, partition) = (&tp.0.name, tp.1);
    let at =
        client.context.brokers.iter().position(|other| *other == addr).expect("the address is a broker's");
    let broker = client.context.ids[at];
    let failed = |why: &str| format!("the replica of {name}-{partition} on broker {broker} {why}");
    let mut session = Session::open_at(client, addr).await.ok_or_else(|| failed("is unreachable"))?;
    let metadata = session.refresh(client).await.map_err(|_| failed("is unreachable"))?;
    let topic = metadata.topics.iter().filter(|topic| topic.name.as_ref() == Some(name));
    let mut partitions = topic.flat_map(|topic| &topic.partitions);
    if !partitions.any(|it| it.partition_index == partition && it.replica_nodes.contains(&broker)) {
        return Ok(());
    }
    let mut read = read_range(client, &mut session, tp, start, end, true).await;
    // Retention may have deleted more on this replica than on the leader.
    if read.is_err() && name == RETAINED {
        read = read_range(client, &mut session, tp, end, end, true).await;
    }
    read.map(|_| ()).map_err(|why| failed(&why))
}

/// Reads from `from` to the high watermark, which must be stable and at least `end`. Returns it with the
/// batches.
async fn read_range(
    client: &Client,
    session: &mut Session,
    tp: (&Topic, i32),
    mut from: i64,
    end: i64,
    read_committed: bool,
) -> Result<(i64, Vec<Batch>), String> {
    let mut batches = Vec::new();
    loop {
        let fetched = consumer::fetch(client, session, tp, from, read_committed, LIMITS).await;
        let fetched = fetched.map_err(|error: ErrorCode| format!("returns {}", code(error as i16)))?;
        let (stable, high_watermark, next) = (fetched.stable, fetched.high_watermark, fetched.read.next);
        if stable < high_watermark.max(end) {
            return Err(format!("has last stable offset {stable} at high watermark {high_watermark}"));
        }
        batches.extend(fetched.batches);
        if next >= high_watermark {
            return Ok((next, batches));
        }
        if next == from {
            return Err(format!("returns nothing at offset {from}, below its last stable offset {stable}"));
        }
        from = next;
    }
}

async fn read_offset(client: &mut Client, input: &Input) -> Result<(), String> {
    let failed = || format!("group {} has members or no coordinator", input.group);
    let mut session = coordinators::session(client, &input.group).await.ok_or_else(failed)?;
    match fetch_final_offset(client, &mut session, input).await.ok_or_else(failed)? {
        Some(_) => Ok(()),
        None => Err(format!("group {} still has a pending offset", input.group)),
    }
}
