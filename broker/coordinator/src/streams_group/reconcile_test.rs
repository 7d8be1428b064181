//! Tests of a member's step towards its target.

use super::super::fixture::{Application, group, join, tasks};
use super::*;

#[test]
fn demotion_waits_only_for_a_member_that_may_run_the_active_task() {
    let mut it = Application::new(0);
    it.start(join("a"));
    assert_eq!(it.run(3), "a: A0 A1 A2 A3");
    let group = group(&it.fixture.groups).unwrap();
    let member = Member { target: tasks(&[0, 1, 2], &[3]), ..group.members["a"].clone() };
    let is_unrevoked =
        |reported: Option<&Tasks>| group.towards_target(&member, reported).state == MemberState::Unrevoked;
    assert!(is_unrevoked(None) && is_unrevoked(Some(&tasks(&[0, 1, 2, 3], &[]))));
    assert!(!is_unrevoked(Some(&member.target)));
}
