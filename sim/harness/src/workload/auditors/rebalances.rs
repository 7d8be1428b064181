//! An auditor that runs two members in a new group: one that leaves out a part of the protocol, and a healthy
//! one that waits until it is the only member. Neither leaves the group afterwards.

use super::member::{KIND, LONG_MS, Member};
use super::{Client, Session, call};
use protocol::ErrorCode;
use protocol::messages::list_groups::ListGroupsRequest;
use runtime::Runtime;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::audits::group_timeouts::{Ending, Omission, Rebalance};

const HEARTBEAT_MS: u64 = 250;
/// The time for which a rebalance waits for a client that has only a member ID.
const PENDING_MEMBER_MS: u64 = 5_000;
/// The first ListGroups version that has the groups' states.
const STATES_FROM: i16 = 4;

const OMISSIONS: [Omission; 8] = [
    Omission::Heartbeat,
    Omission::StaticHeartbeat,
    Omission::Rejoin,
    Omission::LeaderSync,
    Omission::FollowerSync,
    Omission::SecondJoin,
    Omission::AllAfterJoin,
    Omission::AllAfterSync,
];

pub(super) async fn run(mut client: Client, number: u32) {
    let mut groups = 0;
    while !client.over() {
        client.next_operation().await;
        groups += 1;
        let group = format!("{}-{number}-{groups}", client.name);
        // After an error, continue with the next group.
        let _ = audit_group(&mut client, group).await;
    }
}

async fn audit_group(client: &mut Client, group: String) -> Option<()> {
    let omission = OMISSIONS[client.stream.index(OMISSIONS.len())];
    let (short_ms, heartbeats) = (client.stream.between(1_000, 2_000), client.stream.below(10));
    // The healthy member's session is shorter than some rebalances, during which it cannot send heartbeats.
    let (session_ms, rebalance_ms, timeout_ms) = match omission {
        Omission::Heartbeat | Omission::StaticHeartbeat | Omission::AllAfterJoin | Omission::AllAfterSync => {
            (short_ms, LONG_MS, short_ms)
        }
        Omission::SecondJoin => (LONG_MS, LONG_MS, PENDING_MEMBER_MS),
        _ => (short_ms + 1_000, short_ms + 500, short_ms + 500),
    };
    let mut healthy = Member::connect(client, &group, short_ms, rebalance_ms).await?;
    let mut other = Member::connect(client, &group, session_ms, rebalance_ms).await?;
    other.join.group_instance_id = (omission == Omission::StaticHeartbeat).then(|| KIND.to_string());
    let client = &*client;

    if omission.is_of_follower() || omission == Omission::SecondJoin {
        healthy.join_and_sync().await.ok()?;
    }
    let mut began = client.true_now();
    match omission {
        Omission::Heartbeat | Omission::StaticHeartbeat | Omission::Rejoin => {
            other.join_and_sync().await.ok()?;
            for _ in 0..=heartbeats {
                client.runtime.sleep_until(client.after_ms(HEARTBEAT_MS)).await;
                began = client.true_now();
                other.heartbeat().await.ok()?;
            }
        }
        Omission::LeaderSync => other.join().await.ok()?,
        Omission::FollowerSync | Omission::SecondJoin | Omission::AllAfterJoin | Omission::AllAfterSync => {
            other.try_join().await.err().filter(|code| *code == ErrorCode::MemberIdRequired)?;
        }
    }
    let deadline = client.after_ms(timeout_ms + LONG_MS / 2);
    (healthy.deadline, other.deadline) = (deadline, deadline);
    let result = tokio::select! {
        biased;
        result = healthy.wait_until_alone(client, !omission.is_of_follower()) => result,
        result = other.misbehave(client, omission) => result,
    };
    let ending = match result {
        Ok(()) => Ending::Alone,
        Err(ErrorCode::RequestTimedOut) => Ending::Waiting,
        Err(ErrorCode::UnknownMemberId) => Ending::Removed,
        Err(_) => return None,
    };
    client.observed(began, Observation::Rebalance(Rebalance { group, omission, timeout_ms, ending }));
    Some(())
}

impl Member {
    /// Follows the protocol until the member has its assignment in a generation without other members.
    async fn wait_until_alone(&mut self, client: &Client, mut must_join: bool) -> Result<(), ErrorCode> {
        loop {
            let result = if must_join { self.join_and_sync().await } else { self.heartbeat().await };
            match result {
                Ok(()) if must_join && self.led.len() == 1 => return Ok(()),
                Ok(()) if client.runtime.now() >= self.deadline => return Err(ErrorCode::RequestTimedOut),
                Ok(()) => client.runtime.sleep_until(client.after_ms(HEARTBEAT_MS)).await,
                Err(ErrorCode::RebalanceInProgress) => {}
                Err(code) => return Err(code),
            }
            must_join = result.is_err();
        }
    }

    /// Sends the requests that the omission leaves, until the coordinator rejects one. Never completes.
    async fn misbehave<T>(&mut self, client: &Client, omission: Omission) -> T {
        let rejoins = matches!(omission, Omission::LeaderSync | Omission::FollowerSync);
        let mut result = if omission.is_of_follower() { self.join().await } else { Ok(()) };
        if omission == Omission::AllAfterSync && result.is_ok() {
            // The request arrives before the leader's in some generations, and after it in others.
            client.runtime.sleep_until(client.after_ms(client.runtime.draw() % 2 * HEARTBEAT_MS)).await;
            result = self.sync().await;
        }
        while (rejoins || omission == Omission::Rejoin)
            && matches!(result, Ok(()) | Err(ErrorCode::RebalanceInProgress))
        {
            client.runtime.sleep_until(client.after_ms(HEARTBEAT_MS)).await;
            result = self.heartbeat().await;
            if rejoins && result == Err(ErrorCode::RebalanceInProgress) {
                result = self.join().await;
            }
        }
        std::future::pending().await
    }
}

/// Describes a group that has members, if any broker lists one.
pub(crate) async fn group_with_members(client: &mut Client) -> Option<String> {
    for addr in client.context.brokers.clone().iter() {
        let Some(mut session) = Session::open_at(client, *addr).await else { continue };
        let Some(listed) = call(client, &mut session, STATES_FROM, &ListGroupsRequest::default()).await
        else {
            continue;
        };
        if let Some(group) = listed.groups.iter().find(|group| group.group_state != "Empty") {
            return Some(format!("the abandoned group {} is {}", group.group_id, group.group_state));
        }
    }
    None
}
