//! Lists groups, and describes the consumer, share and streams groups.

use super::super::{Client, Session, call};
use crate::workload::coordinators;
use protocol::messages::consumer_group_describe::{self as consumer, ConsumerGroupDescribeRequest};
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::share_group_describe::{self as share, ShareGroupDescribeRequest};
use protocol::messages::streams_group_describe::{self as streams, StreamsGroupDescribeRequest};
use sim_checkers::checkers::admin::Observed;
use sim_checkers::checkers::admin::admin_responses::ENTRIES;
use sim_checkers::checkers::admin::group_descriptions::{DescribedMember, Description};
use sim_checkers::checkers::membership::Partitions;
use sim_scenario::scenario::Group;

/// The first ListGroups version with both filters.
const FILTERS_FROM: i16 = 5;
/// The first StreamsGroupDescribe version with topology descriptions.
const TOPOLOGY_DESCRIPTIONS_FROM: i16 = 1;

/// Describes a group at its coordinator, and reports the description. Returns `None` on any error.
pub(in super::super) async fn describe_group(client: &mut Client, group: Group) -> Option<Description> {
    let session = &mut coordinators::session(client, group.id()).await?;
    let (group_ids, include_authorized_operations) = (vec![group.id().to_owned()], client.random_flag());
    // The three responses have the same field names, but no common type.
    macro_rules! describe {
        ($request:expr, $assignments:expr) => {{
            let mut groups = call(client, session, 0, &$request).await?.groups;
            let ids = Vec::from_iter(groups.iter().map(|it| it.group_id.as_str()));
            client.compare(ENTRIES, "the described groups", ids, vec![group.id()]);
            let found = groups.pop().filter(|it| it.error_code == 0)?;
            client.verify_operations(group.id(), include_authorized_operations, found.authorized_operations);
            let members = found.members.into_iter().map(|it| {
                let [assigned, target] = $assignments(&it);
                DescribedMember {
                    id: it.member_id,
                    epoch: it.member_epoch,
                    rack: it.rack_id,
                    assigned,
                    target,
                }
            });
            let (state, epoch, assignment_epoch) =
                (found.group_state, found.group_epoch, found.assignment_epoch);
            Description { group, state, epoch, assignment_epoch, members: members.collect() }
        }};
    }
    let description = match group {
        Group::Consumer | Group::Mixed => {
            describe!(ConsumerGroupDescribeRequest { group_ids, include_authorized_operations }, of_consumer)
        }
        Group::Share => {
            describe!(ShareGroupDescribeRequest { group_ids, include_authorized_operations }, of_share)
        }
        Group::Streams => {
            let include_topology_description = session.version::<StreamsGroupDescribeRequest>()
                >= TOPOLOGY_DESCRIPTIONS_FROM
                && client.random_flag();
            let request = StreamsGroupDescribeRequest {
                group_ids,
                include_authorized_operations,
                include_topology_description,
            };
            describe!(request, of_streams)
        }
    };
    client.report_admin(Observed::Group(description.clone()));
    Some(description)
}

/// A member's current and target assignment.
fn of_consumer(member: &consumer::Member) -> [Partitions; 2] {
    [&member.assignment, &member.target_assignment]
        .map(|it| flatten(it.topic_partitions.iter().map(|it| (&it.topic_name, &it.partitions))))
}

fn of_share(member: &share::Member) -> [Partitions; 2] {
    let topics = member.assignment.topic_partitions.iter();
    [flatten(topics.map(|it| (&it.topic_name, &it.partitions))), Partitions::new()]
}

fn of_streams(member: &streams::Member) -> [Partitions; 2] {
    [&member.assignment, &member.target_assignment]
        .map(|it| flatten(it.active_tasks.iter().map(|it| (&it.subtopology_id, &it.partitions))))
}

fn flatten<'a>(topics: impl Iterator<Item = (&'a String, &'a Vec<i32>)>) -> Partitions {
    topics.flat_map(|(name, indexes)| indexes.iter().map(|index| (name.clone(), *index))).collect()
}

pub(super) async fn list(client: &mut Client, session: &mut Session) -> Option<()> {
    let request = ListGroupsRequest {
        states_filter: client.random_subset(["Stable", "empty", "Reconciling"].map(String::from)),
        types_filter: client.random_subset(["classic", "Consumer", "share", "streams"].map(String::from)),
    };
    let passes = |filter: &[String], value: &str| {
        filter.is_empty() || filter.iter().any(|it| it.eq_ignore_ascii_case(value))
    };
    for it in call(client, session, FILTERS_FROM, &request).await?.groups {
        let holds =
            passes(&request.states_filter, &it.group_state) && passes(&request.types_filter, &it.group_type);
        client.verify(ENTRIES, holds, || format!("{request:?} returned {it:?}"));
    }
    Some(())
}
