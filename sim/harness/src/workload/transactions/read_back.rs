//! The read-back of the transactional topics. It waits until the coordinators have ended every transaction,
//! and then reads the offset of each group.

use super::input::fetch_final_offset;
use super::router::REQUEST_MS;
use crate::workload::{Client, Session, coordinators};
use protocol::messages::list_transactions::ListTransactionsRequest;
use sim_checkers::checkers::records;
use sim_checkers::checkers::records::all_served::SERVED;
use sim_checkers::checkers::transactions::Observed;
use sim_scenario::scenario::transactions::Input;
use std::net::SocketAddr;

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
    match &result {
        Ok(()) => client.report(Observed::ReadBackEnded),
        Err(what) => {
            let what = format!("after {} s without faults, {what}", (client.true_now() - began).as_secs());
            client.recorder().records(records::Observed::Compared(SERVED, Some(what)));
        }
    }
    result.is_ok()
}

async fn read_all(client: &mut Client, inputs: &[Input]) -> Result<(), String> {
    let context = client.context.clone();
    for &addr in context.brokers.iter() {
        until_done!(client, has_no_transactions(client, addr));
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

async fn read_offset(client: &mut Client, input: &Input) -> Result<(), String> {
    let failed = || format!("group {} has members or no coordinator", input.group);
    let mut session = coordinators::session(client, &input.group).await.ok_or_else(failed)?;
    match fetch_final_offset(client, &mut session, input).await.ok_or_else(failed)? {
        Some(_) => Ok(()),
        None => Err(format!("group {} still has a pending offset", input.group)),
    }
}
