//! Tests of the cause and the member that a rebalance reports.

use crate::RebalanceCause::{self, *};
use crate::fixture::{Fixture, join, member, static_join, subscription};
use crate::{GroupRequest, Join, Leave, Settings};
use model::time::Duration;

/// A stable group of two dynamic members, the leader first. No report is left.
fn stable() -> (Fixture, Vec<String>) {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![join("g", ""), join("g", "")]);
    assert_eq!(reported(&mut fixture), [(Joined, ids[0].clone())], "one report for one rebalance");
    (fixture, ids)
}

fn reported(fixture: &mut Fixture) -> Vec<(RebalanceCause, String)> {
    fixture.rebalances.drain(..).map(|it| (it.cause, it.member.expect("a member caused it").0)).collect()
}

#[test]
fn leaving_member_is_reported_with_its_client_and_generation() {
    let (mut fixture, ids) = stable();
    fixture.call(GroupRequest::Leave(Leave { group: "g".into(), members: vec![(ids[1].clone(), None)] }));
    let member = Some((ids[1].clone(), join("g", "").client));
    assert_eq!(
        fixture.rebalances,
        [crate::Rebalance { group: "g".into(), generation: 1, cause: Left, member }]
    );
}

#[test]
fn rejoin_is_reported_only_if_it_starts_a_rebalance() {
    let (mut fixture, ids) = stable();
    fixture.send(GroupRequest::Join(join("g", &ids[1])));
    assert_eq!(reported(&mut fixture), []);
    fixture.send(GroupRequest::Join(join("g", &ids[0])));
    fixture.send(GroupRequest::Join(join("g", &ids[1])));
    assert_eq!(reported(&mut fixture), [(LeaderRejoined, ids[0].clone())]);

    let (mut fixture, ids) = stable();
    let protocols = vec![("range".into(), subscription(&["other"]))];
    fixture.send(GroupRequest::Join(Join { protocols, ..join("g", &ids[1]) }));
    assert_eq!(reported(&mut fixture), [(MetadataChanged, ids[1].clone())]);
}

#[test]
fn member_without_heartbeats_and_member_that_does_not_rejoin_are_reported() {
    let (mut fixture, ids) = stable();
    for _ in 0..15 {
        fixture.advance(Duration::from_secs(5));
        let _ = fixture.heartbeat(member("g", &ids[0], 1));
    }
    assert_eq!(
        reported(&mut fixture),
        [(SessionTimeout, ids[1].clone()), (RebalanceTimeout, ids[0].clone())]
    );
}

#[test]
fn returning_static_member_is_not_reported_but_its_removal_is() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.stable("g", vec![static_join("g", "i"), static_join("g", "j")]);
    fixture.rebalances.clear();
    let token = fixture.send_and_commit(GroupRequest::Join(static_join("g", "j")));
    let id = fixture.joined(token).member;
    assert_eq!(reported(&mut fixture), []);
    let members = vec![(String::new(), Some("j".to_owned()))];
    fixture.call(GroupRequest::Leave(Leave { group: "g".into(), members }));
    assert_eq!(reported(&mut fixture), [(Removed, id)]);
}
