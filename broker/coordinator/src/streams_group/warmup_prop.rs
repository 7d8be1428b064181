//! Properties of warm-up tasks, while members come and go and the coordinator fails over.

use super::super::fixture::*;
use super::*;
use proptest::prelude::*;

/// Members in three processes. The last one is an older client.
const MEMBERS: [&str; 5] = ["a1", "a2", "b1", "b2", "c1"];

/// Each task has one owner, and no more tasks warm up than the limit allows.
fn check_interim_targets(group: &StreamsGroup) {
    let mut all = Vec::new();
    for member in group.members.values() {
        all.extend(
            member.interim_target().iter().map(|(role, task)| (*role, task.partition, member.process())),
        );
    }
    let with = |role| all.iter().filter(move |it| it.0 == role);
    assert!(with(Role::Warmup).count() <= group.config.warmups, "{all:?}");
    assert!(with(Role::Warmup).all(|it| it.2 != "c"), "{all:?}");
    for task in 0..4 {
        assert_eq!(with(Role::Active).filter(|it| it.1 == task).count(), 1, "{all:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn task_has_one_owner_in_an_epoch_and_every_warmup_ends(
        steps in prop::collection::vec((0..MEMBERS.len(), 0..12u8, prop::sample::select(&[20_000, 50_000, i64::MAX][..])), 1..60),
        standbys in 0..2usize,
        limit in 0..3usize,
    ) {
        let mut it = Application::new(standbys);
        it.fixture.cluster.set_config("g", "streams.num.warmup.replicas", &limit.to_string());
        let mut owners = BTreeMap::<_, String>::new();
        for (at, action, end) in steps {
            let (id, is_older) = (MEMBERS[at], at == MEMBERS.len() - 1);
            match (it.members.get(id), action) {
                (None, _) => it.start(if is_older { join(id) } else { reporting(join(id), &[]) }),
                (_, 0) => it.stop(beat(id, -1)),
                (_, 1) => it.fixture.fail_over(),
                (Some((_, tasks)), 2..8) if !is_older => {
                    let copies = tasks.iter().filter(|it| it.0 != Role::Active);
                    it.report(id, &Vec::from_iter(copies.map(|it| (it.1.partition, 20_000, end))));
                }
                _ => it.poll(id),
            }
            let group = group(&it.fixture.groups).unwrap();
            if group.assignment_epoch == group.metadata.epoch && !group.members.is_empty() {
                check_interim_targets(group);
            }
            let mut in_process = BTreeSet::new();
            for (id, (epoch, tasks)) in &it.members {
                prop_assert!(tasks.iter().all(|it| in_process.insert((&id[..1], &it.1))));
                for task in with_role(tasks, Role::Active) {
                    prop_assert_eq!(&*owners.entry((*epoch, task.clone())).or_insert_with(|| id.clone()), id);
                }
            }
        }
        let has_targets = |it: &Application| described(&it.fixture).members.iter().all(|it| it.assigned == it.target);
        let converges = (0..60).any(|_| {
            it.run(3);
            has_targets(&it)
        });
        prop_assert!(converges, "{}", it.run(0));
    }
}
