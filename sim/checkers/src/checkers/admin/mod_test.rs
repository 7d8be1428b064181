//! Tests of the administrators' checkers, in a run with two racks and a fault.

use super::group_descriptions::{DescribedMember, Description};
use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;
use sim_scenario::scenario::Group;

fn after(observed: Observed) -> HistoryBuilder {
    let builder = HistoryBuilder::topic(true).under(|run| run.settings.racks = 2);
    builder.power_lost().audited(1, Observation::Admin(observed))
}

#[test]
fn difference_in_a_response_is_reported() {
    after(Observed::Compared(admin_responses::NODES, None)).assert_violations(&[]);
    after(Observed::Compared(admin_responses::NODES, Some("x".into())))
        .assert_violations(&["admin_responses"]);
}

#[test]
fn difference_from_a_model_is_reported() {
    for rule in [conformance::FETCH, conformance::SEQUENCE_RESTARTS, conformance::REVOKED_ACLS] {
        after(Observed::Conformance(rule, None)).assert_violations(&[]);
        after(Observed::Conformance(rule, Some("x".into()))).assert_violations(&["conformance"]);
    }
}

#[test]
fn replicas_in_too_few_racks_are_reported() {
    let placed =
        |replicas| after(Observed::Placed { partition: ("t".into(), 0), replicas, brokers: vec![1, 2, 3] });
    placed(vec![1, 2, 3]).assert_violations(&[]);
    placed(vec![1]).assert_violations(&[]);
    placed(vec![1, 3]).assert_violations(&["racks"]);
}

#[test]
fn wrong_rack_or_read_replica_is_reported() {
    after(Observed::Rack(1, Some("rack1".into()))).assert_violations(&[]);
    after(Observed::Rack(1, None)).assert_violations(&["racks"]);
    let redirected = |leader, to| after(Observed::Redirected { leader, rack: "rack1".into(), to });
    redirected(2, 1).assert_violations(&[]);
    redirected(2, 4).assert_violations(&["racks"]);
    redirected(3, 1).assert_violations(&["racks"]);
}

#[test]
fn invalid_group_state_is_reported() {
    let described = |change: fn(&mut Description)| {
        let member = |index| DescribedMember {
            epoch: 2,
            assigned: [("t".into(), index)].into(),
            ..Default::default()
        };
        let (state, members) = ("Stable".into(), vec![member(0), member(1)]);
        let mut description =
            Description { group: Group::Consumer, state, epoch: 2, assignment_epoch: 2, members };
        change(&mut description);
        after(Observed::Group(description))
    };
    described(|_| {}).assert_violations(&[]);
    described(|it| it.epoch = 1).assert_violations(&["group_descriptions"]);
    described(|it| it.members[0].epoch = 3).assert_violations(&["group_descriptions"]);
    described(|it| it.members.clear()).assert_violations(&["group_descriptions"]);
    described(|it| it.members[0] = it.members[1].clone()).assert_violations(&["group_descriptions"]);
}
