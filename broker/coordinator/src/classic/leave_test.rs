//! Tests LeaveGroup and DeleteGroups.

use crate::scene::{Scene, commit, join, member, static_join};
use crate::{Answer, Leave, Question, Refusal, Settings};
use records::group::GroupRecord;

fn leave(members: &[(&str, Option<&str>)]) -> Question {
    let members = members.iter().map(|(id, instance)| (id.to_string(), instance.map(str::to_owned)));
    Question::Leave(Leave { group: "g".into(), members: members.collect() })
}

#[test]
fn the_last_member_leaves_an_empty_generation() {
    let mut scene = Scene::new(Settings::default());
    let ids = scene.stable("g", vec![join("g", ""), join("g", "")]);
    assert_eq!(scene.answer(leave(&[(&ids[0], None)])), Answer::Left(Ok(vec![Ok(())])));
    assert_eq!(scene.beat(member("g", &ids[1], 1)), Err(Refusal::RebalanceInProgress));
    assert_eq!(scene.answer(leave(&[(&ids[1], None)])), Answer::Left(Ok(vec![Ok(())])));
    let Some(GroupRecord::Group(_, Some(value))) = scene.log.last() else { panic!("{:?}", scene.log) };
    assert_eq!((value.generation, &value.protocol, &value.leader, value.members.len()), (2, &None, &None, 0));
    assert_eq!(value.protocol_type, "consumer");
    assert_eq!(scene.state("g"), ("Empty", 0));
}

#[test]
fn each_one_that_is_named_has_an_answer() {
    let mut scene = Scene::new(Settings::default());
    let ids = scene.stable("g", vec![static_join("g", "i"), static_join("g", "j"), join("g", "")]);
    let pending = scene.id_of("g");
    let dynamic = ids.iter().find(|id| scene.instance_of("g", id).is_none()).unwrap().clone();
    let left = scene.answer(leave(&[
        ("", Some("i")),
        ("", Some("i")),
        (&dynamic, Some("j")),
        (&dynamic, None),
        (&pending, None),
        ("", None),
    ]));
    let unknown = Err(Refusal::UnknownMemberId);
    let fenced = Err(Refusal::FencedInstanceId);
    assert_eq!(left, Answer::Left(Ok(vec![Ok(()), unknown, fenced, Ok(()), Ok(()), unknown])));
    assert_eq!(scene.state("g"), ("PreparingRebalance", 1));
    let elsewhere = Leave { group: "h".into(), members: vec![("x".into(), None)] };
    assert_eq!(scene.answer(Question::Leave(elsewhere)), Answer::Left(Ok(vec![unknown])));
}

#[test]
fn whoever_was_only_given_an_id_disturbs_nobody_when_it_goes() {
    let mut scene = Scene::new(Settings::default());
    let ids = scene.stable("g", vec![join("g", "")]);
    let pending = scene.id_of("g");
    assert_eq!(scene.answer(leave(&[(&pending, None)])), Answer::Left(Ok(vec![Ok(())])));
    assert_eq!(scene.beat(member("g", &ids[0], 1)), Ok(()));
    let awaited = scene.id_of("g");
    let token = scene.ask(Question::Join(join("g", &ids[0])));
    assert_eq!(scene.answer_to(token), None);
    scene.answer(leave(&[(&awaited, None)]));
    assert_eq!(scene.joined(token).generation, 2, "nobody else is waited for");
}

#[test]
fn only_a_group_that_nobody_is_in_is_deleted() {
    let mut scene = Scene::new(Settings::default());
    let delete = |scene: &mut Scene, group: &str| match scene.answer(Question::Delete(group.into())) {
        Answer::Deleted(deleted) => deleted,
        other => panic!("{other:?}"),
    };
    let ids = scene.stable("g", vec![join("g", "")]);
    scene.answer(Question::Commit(commit(member("g", &ids[0], 1), 0, 5)));
    assert_eq!(delete(&mut scene, "g"), Err(Refusal::NonEmptyGroup));
    scene.answer(leave(&[(&ids[0], None)]));
    let written = scene.log.len();
    assert_eq!(delete(&mut scene, "g"), Ok(()));
    let [GroupRecord::Offset(_, None), GroupRecord::Group(_, None)] = &scene.log[written..] else {
        panic!("{:?}", &scene.log[written..]);
    };
    assert_eq!(delete(&mut scene, "g"), Err(Refusal::GroupIdNotFound));
    assert_eq!(delete(&mut scene, ""), Err(Refusal::GroupIdNotFound));
    // A group that only commits offsets needs no group tombstone.
    scene.answer(Question::Commit(commit(member("alone", "", -1), 0, 5)));
    let written = scene.log.len();
    assert_eq!(delete(&mut scene, "alone"), Ok(()));
    assert_eq!(scene.log.len(), written + 1);
}
