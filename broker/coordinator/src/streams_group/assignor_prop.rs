//! Properties of the sticky assignor.

use super::*;
use proptest::prelude::*;

fn ids(subtopology: &str, count: i32) -> Vec<TaskId> {
    (0..count).map(|partition| TaskId { subtopology: subtopology.into(), partition }).collect()
}

/// The characters after the first of a process's name are its tag values. `-` is a missing one.
fn spec<'a>(process: &'a str, previous: &'a Tasks, offsets: &'a TaskOffsets) -> MemberSpec<'a> {
    static NONE: Tasks = Tasks::new();
    let tags = (1..process.len()).map(|at| Some(&process[at..=at]).filter(|it| *it != "-")).collect();
    MemberSpec { process, previous, offsets, kept: &NONE, tags }
}

/// The number of values of a tag among the processes.
fn values<'a>(processes: impl IntoIterator<Item = &'a String>, tag: usize) -> usize {
    BTreeSet::from_iter(processes.into_iter().map(|it| &it[tag..=tag]).filter(|it| *it != "-")).len()
}

fn with_copy<'a>(members: &'a [(String, Tasks)], task: &TaskId) -> Vec<&'a String> {
    members.iter().filter(|it| it.1.iter().any(|it| it.1 == *task)).map(|it| &it.0).collect()
}

/// Assigns the stateful subtopology 0 and the stateless subtopology 1 to members with a process and a target.
fn reassign(members: &mut [(String, Tasks)], counts: (i32, i32), standbys: usize) {
    let offsets = &TaskOffsets::new();
    let specs: Vec<_> = members.iter().map(|(process, previous)| spec(process, previous, offsets)).collect();
    let targets = assign(&specs, &ids("0", counts.0), &ids("1", counts.1), standbys);
    members.iter_mut().zip(targets).for_each(|(member, target)| member.1 = target);
}

fn active(tasks: &Tasks) -> BTreeSet<TaskId> {
    tasks.iter().filter(|it| it.0 == Role::Active).map(|it| it.1.clone()).collect()
}

proptest! {
    #[test]
    fn copies_are_in_as_many_zones_as_possible(processes in prop::collection::vec("[a-c][xyz-]", 1..9), count in 1..14, standbys in 0..3usize) {
        let mut members = Vec::new();
        for process in processes {
            members.push((process, Tasks::new()));
            reassign(&mut members, (count, 2), standbys);
            let all = BTreeSet::from_iter(members.iter().map(|it| &it.0));
            for task in ids("0", count) {
                let owner = members.iter().filter(|it| active(&it.1).contains(&task)).map(|it| &it.0);
                let copies = BTreeSet::from_iter(with_copy(&members, &task));
                prop_assert_eq!(copies.len(), all.len().min(1 + standbys));
                prop_assert_eq!(values(copies, 1), values(all.clone(), 1).min(values(owner, 1) + standbys));
            }
        }
    }

    #[test]
    fn standby_differs_in_as_many_tags_as_possible(processes in prop::collection::vec("[ab][xy-][123-]", 1..9), count in 1..14) {
        let spread = |processes: Vec<&String>| values(processes.clone(), 1) + values(processes, 2);
        let mut members = Vec::new();
        for process in processes {
            members.push((process, Tasks::new()));
            reassign(&mut members, (count, 0), 1);
            for (owner, tasks) in &members {
                let most = members.iter().map(|it| spread(vec![owner, &it.0])).max().unwrap();
                prop_assert!(active(tasks).iter().all(|task| spread(with_copy(&members, task)) == most));
            }
        }
    }

    #[test]
    fn assignment_is_complete_balanced_and_sticky(
        changes in prop::collection::vec(("[a-d]", prop::option::weighted(0.3, 0..9usize)), 1..12),
        counts in (0..14, 0..14),
        standbys in 0..3usize,
    ) {
        let mut members: Vec<(String, Tasks)> = Vec::new();
        for (process, leaves) in changes {
            match leaves.filter(|_| members.len() > 1) {
                Some(at) => drop(members.remove(at % members.len())),
                None => members.push((process, Tasks::new())),
            }
            reassign(&mut members, counts, standbys);
            let processes = members.iter().map(|it| &it.0).collect::<BTreeSet<_>>().len();
            for task in ids("0", counts.0).into_iter().chain(ids("1", counts.1)) {
                let with = |role| members.iter().filter(|it| it.1.contains(&(role, task.clone()))).collect();
                let (owners, copies): (Vec<_>, Vec<_>) = (with(Role::Active), with(Role::Standby));
                let expected = if &*task.subtopology == "0" { standbys.min(processes - 1) } else { 0 };
                let distinct = owners.iter().chain(&copies).map(|it| &it.0).collect::<BTreeSet<_>>().len();
                prop_assert_eq!((owners.len(), copies.len(), distinct), (1, expected, 1 + expected));
            }
            let before: Vec<_> = members.iter().map(|it| active(&it.1)).collect();
            for last in ["0", "1"] {
                let loads = before.iter().map(|tasks| tasks.iter().filter(|it| &*it.subtopology <= last).count());
                prop_assert!(loads.clone().max().unwrap() <= loads.min().unwrap() + 1);
            }
            reassign(&mut members, counts, standbys);
            prop_assert_eq!(members.iter().map(|it| active(&it.1)).collect::<Vec<_>>(), before);
        }
    }
}

#[test]
fn standby_becomes_active_when_the_owner_leaves() {
    for leaves in 0..4 {
        let mut members = ["a", "b", "c", "d"].map(|process| (process.to_owned(), Tasks::new())).to_vec();
        reassign(&mut members, (4, 0), 1);
        let task = active(&members.remove(leaves).1).pop_first().unwrap();
        let standby = members.iter().position(|it| it.1.contains(&(Role::Standby, task.clone()))).unwrap();
        reassign(&mut members, (4, 0), 1);
        assert!(members[standby].1.contains(&(Role::Active, task)));
    }
}

#[test]
fn restarted_application_gets_its_tasks_where_their_state_is_most_recent() {
    let (tasks, previous) = (ids("0", 1), &Tasks::new());
    let offsets = [5, 9, 7].map(|offset| TaskOffsets::from([(tasks[0].clone(), offset)]));
    let specs = ["a", "b", "c"].into_iter().zip(&offsets);
    let specs: Vec<_> = specs.map(|(process, offsets)| spec(process, previous, offsets)).collect();
    let roles: Vec<_> = assign(&specs, &tasks, &[], 1).iter().map(|it| it.first().map(|it| it.0)).collect();
    assert_eq!(roles, [None, Some(Role::Active), Some(Role::Standby)]);
}
