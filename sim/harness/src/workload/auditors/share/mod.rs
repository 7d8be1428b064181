//! The members of a share group (KIP-932).
//!
//! A member produces to the group's topics and consumes its assigned partitions. It also changes its
//! subscription, pauses beyond its locks and its session timeout, leaves or dies, and adds partitions and
//! topics.

pub(super) mod admin;
mod consumer;
mod dead_letters;
mod drain;
mod requests;
mod session;
mod topics;

pub(crate) use admin::configure;
pub(crate) use dead_letters::DEAD_LETTER_TOPIC;
pub(crate) use drain::{drain, leave_in_flight, start};
pub(super) use topics::{produce, run_transactions};

use super::Client;
use super::membership::{Member, Subscription, change_topics};
use consumer::Consumer;
use model::time::{Duration, Instant};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::share::Observed;
use sim_checkers::time::START;
use sim_scenario::scenario::Group;

const GROUP: Group = Group::Share;
/// Minimum interval between the heartbeats of a member.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(300);

pub(super) async fn run(mut client: Client, number: u32) {
    for incarnation in 0.. {
        let id = format!("{}-{number}-{incarnation}", client.name);
        let mut consumer = Consumer::new(id.clone());
        let mut member = Member::new(GROUP, id, None, Subscription::sample(GROUP, &mut client.stream));
        act(&mut client, &mut member, &mut consumer).await;
        if client.stream.chance(600_000) {
            consumer.close(&mut client).await;
            member.leave(&mut client, false).await;
        }
        consumer.disconnect(&client);
        if client.over() {
            return;
        }
    }
}

/// Takes random steps until the member ends.
async fn act(client: &mut Client, member: &mut Member, consumer: &mut Consumer) {
    let mut next_heartbeat = START;
    while !client.over() {
        client.next_operation().await;
        if client.true_now() >= next_heartbeat {
            member.heartbeat(client).await;
            member.release();
            next_heartbeat = client.true_now() + HEARTBEAT_INTERVAL;
        }
        weighted!(client.stream, {
            2 => return,
            1 => client.rest_ms(2_000).await,
            3 => member.subscribe(Subscription::sample(GROUP, &mut client.stream)),
            1 => _ = change_topics(client, GROUP).await,
            2 => consumer.disconnect(client),
            4 => member.ignore_response(client).await,
            2 => member.try_future_epoch(client).await,
            185 => consumer.step(client, member.assignment()).await,
        })
    }
}

/// Passes an observation to the checkers, and adds it to the trace.
fn report(client: &Client, began: Instant, observed: Observed) {
    let remark = match &observed {
        Observed::Delivered((member, broker), (topic, index), all) => {
            let all: Vec<_> = all.iter().map(|it| (it.offset, it.count)).collect();
            Some(format!(
                "{member} got the offsets and counts {all:?} of {topic}-{index} from broker {broker}"
            ))
        }
        Observed::Acknowledged((member, _), (topic, index), all, result) => {
            Some(format!("{member} acknowledged {all:?} of {topic}-{index}: {result:?}"))
        }
        Observed::Closed((member, broker)) | Observed::Disconnected((member, broker)) => {
            Some(format!("{member} ended its share session at broker {broker}"))
        }
        Observed::Reset((topic, index), offset) => {
            Some(format!("{topic}-{index} was reset to offset {offset}"))
        }
        _ => None,
    };
    remark.into_iter().for_each(|text| client.recorder().remark(text));
    client.observed(began, Observation::Share(observed));
}
