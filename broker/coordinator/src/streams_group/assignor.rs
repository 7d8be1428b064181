//! The sticky assignor. It runs in `O(tasks × log members)` for each copy of the tasks.
//!
//! The members' numbers of active tasks differ by at most one, and so do their numbers of stateful ones.
//! Within that bound, a task stays with its member, or else goes to a process that has its state. A stateful
//! task's standbys are in other processes, each in a different one. With rack-aware tags, each standby goes
//! where the most tags have a value that the task's other copies lack, even if that unbalances the standbys.

use super::locations::Locations;
use super::messages::{Role, TaskId, TaskOffsets, Tasks};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The number of locations that the assignor compares for one standby, the least loaded first. It bounds the
/// time of an assignment if every process has its own tag values.
const LOCATIONS_MAX: usize = 128;

/// What the assignor knows about a member.
pub(super) struct MemberSpec<'a> {
    pub(super) process: &'a str,
    /// Its previous target.
    pub(super) previous: &'a Tasks,
    /// The tasks outside that target that it runs until another member has warmed up.
    pub(super) kept: &'a Tasks,
    /// Its value of each rack-aware tag. The first member of a process decides for the process.
    pub(super) tags: Vec<Option<&'a str>>,
    /// The state that it has on disk.
    pub(super) offsets: &'a TaskOffsets,
}

/// Returns the target of each member.
pub(super) fn assign(
    members: &[MemberSpec],
    stateful: &[TaskId],
    stateless: &[TaskId],
    standbys: usize,
) -> Vec<Tasks> {
    if members.is_empty() {
        return Vec::new();
    }
    let (history, mut loads) = (History::new(members), Loads::new(members));
    let owners = assign_active(stateful, &history, &mut loads);
    assign_active(stateless, &history, &mut loads);
    assign_standbys(stateful, &owners, standbys.min(loads.by_process.len() - 1), &history, &mut loads);
    loads.targets
}

/// Returns the owner of each task.
fn assign_active(tasks: &[TaskId], history: &History, loads: &mut Loads) -> Vec<usize> {
    let total = loads.total() + tasks.len();
    let share = total / loads.targets.len();
    // The number of members that may still get one task more than the share.
    let mut extra = total % loads.targets.len() - loads.targets.iter().filter(|it| it.len() > share).count();
    let mut try_add = |loads: &mut Loads, member: usize, task: &TaskId| {
        let load = loads.targets[member].len();
        let fits = load < share || (load == share && extra > 0);
        if fits {
            extra -= usize::from(load == share);
            loads.add(member, Role::Active, task);
        }
        fits
    };
    // In this order, a member with too many tasks gives up some of each subtopology.
    let mut order: Vec<usize> = (0..tasks.len()).collect();
    order.sort_by_key(|at| tasks[*at].partition);
    let mut owners = vec![None; tasks.len()];
    for &at in &order {
        owners[at] = history.active.get(&tasks[at]).copied().filter(|it| try_add(loads, *it, &tasks[at]));
    }
    order.retain(|at| owners[*at].is_none());
    for at in order {
        owners[at] = history.holders(&tasks[at]).find_map(|holder| {
            loads.in_process_of(holder).into_iter().find(|member| try_add(loads, *member, &tasks[at]))
        });
    }
    let mut place = |task| {
        let member = loads.least_outside(&[]);
        assert!(try_add(loads, member, task), "the least loaded member is within its share");
        member
    };
    owners.into_iter().zip(tasks).map(|(owner, task)| owner.unwrap_or_else(|| place(task))).collect()
}

fn assign_standbys(
    tasks: &[TaskId],
    owners: &[usize],
    standbys: usize,
    history: &History,
    loads: &mut Loads,
) {
    let share = (loads.total() + tasks.len() * standbys).div_ceil(loads.targets.len());
    // The processes that have each task.
    let mut copies: Vec<Vec<usize>> = owners.iter().map(|owner| vec![loads.process_of[*owner]]).collect();
    for (task, processes) in tasks.iter().zip(&mut copies) {
        while processes.len() <= standbys {
            let best = loads.best_for_standby(processes);
            let Some(member) = loads.holder_like(best, history.holders(task), processes, share) else {
                break;
            };
            loads.add(member, Role::Standby, task);
            processes.push(loads.process_of[member]);
        }
    }
    for (task, processes) in tasks.iter().zip(&mut copies) {
        while processes.len() <= standbys {
            // A small location exceeds the share. Its members keep their standbys at about equal loads.
            let best = loads.best_for_standby(processes);
            let load_max = loads.targets[best].len() + if loads.locations.count() > 1 { 2 } else { 0 };
            let member = loads.holder_like(best, history.holders(task), processes, load_max).unwrap_or(best);
            loads.add(member, Role::Standby, task);
            processes.push(loads.process_of[member]);
        }
    }
}

/// Where the tasks were. Members are identified by their position.
#[derive(Default)]
struct History<'a> {
    active: BTreeMap<&'a TaskId, usize>,
    /// The other members that have a task's state, each with its offset. The most recent state comes first.
    copies: BTreeMap<&'a TaskId, BTreeSet<(Reverse<i64>, usize)>>,
}

impl<'a> History<'a> {
    fn new(members: &[MemberSpec<'a>]) -> History<'a> {
        let mut history = History::default();
        for (at, member) in members.iter().enumerate() {
            for (role, task) in member.previous {
                if *role == Role::Active {
                    history.active.insert(task, at);
                } else {
                    history.copies.entry(task).or_default().insert((Reverse(i64::MAX), at));
                }
            }
            for (_, task) in member.kept {
                history.copies.entry(task).or_default().insert((Reverse(i64::MAX), at));
            }
            for (task, offset) in member.offsets {
                history.copies.entry(task).or_default().insert((Reverse(*offset), at));
            }
        }
        history
    }

    /// The members that have a task's state, best first.
    fn holders(&self, task: &TaskId) -> impl Iterator<Item = usize> {
        let copies = self.copies.get(task).into_iter().flatten().map(|(_, member)| *member);
        self.active.get(task).copied().into_iter().chain(copies)
    }
}

/// A member's number of tasks, its rank within its process, and its position. The rank makes equally loaded
/// members alternate between processes.
type Load = (usize, usize, usize);

/// The targets so far, with the members ordered by their load.
#[derive(Default)]
struct Loads {
    targets: Vec<Tasks>,
    process_of: Vec<usize>,
    rank_of: Vec<usize>,
    by_process: Vec<BTreeSet<Load>>,
    /// The least loaded member of each process.
    least: BTreeSet<Load>,
    locations: Locations,
    by_location: Vec<BTreeSet<Load>>,
    /// The least loaded member of each location.
    least_of_locations: BTreeSet<Load>,
}

impl Loads {
    fn new(members: &[MemberSpec]) -> Loads {
        let mut loads = Loads { targets: vec![Tasks::new(); members.len()], ..Loads::default() };
        let mut processes = BTreeMap::new();
        for (at, member) in members.iter().enumerate() {
            let process = *processes.entry(member.process).or_insert(loads.by_process.len());
            loads.by_process.resize_with(processes.len(), BTreeSet::new);
            let rank = loads.by_process[process].len();
            loads.by_process[process].insert((0, rank, at));
            loads.process_of.push(process);
            loads.rank_of.push(rank);
        }
        loads.least = (0..processes.len()).map(|process| loads.least_in(process)).collect();
        let tags = (0..processes.len()).map(|process| &*members[loads.least_in(process).2].tags);
        loads.locations = Locations::new(&Vec::from_iter(tags));
        loads.by_location = vec![BTreeSet::new(); loads.locations.count()];
        for (location, members) in loads.locations.of_process.iter().zip(&loads.by_process) {
            loads.by_location[*location].extend(members);
        }
        loads.least_of_locations = loads.by_location.iter().filter_map(BTreeSet::first).copied().collect();
        loads
    }

    fn total(&self) -> usize {
        self.targets.iter().map(Tasks::len).sum()
    }

    fn add(&mut self, member: usize, role: Role, task: &TaskId) {
        let (process, rank, load) =
            (self.process_of[member], self.rank_of[member], self.targets[member].len());
        assert!(self.targets[member].insert((role, task.clone())), "a member gets a task once");
        for (members, least) in [
            (&mut self.by_process[process], &mut self.least),
            (&mut self.by_location[self.locations.of_process[process]], &mut self.least_of_locations),
        ] {
            least.remove(members.first().expect("the member is among them"));
            members.remove(&(load, rank, member));
            members.insert((load + 1, rank, member));
            least.extend(members.first());
        }
    }

    fn least_in(&self, process: usize) -> Load {
        *self.by_process[process].first().expect("a process has a member")
    }

    /// The candidates for a task whose state `member` has: itself, and the least loaded of its process.
    fn in_process_of(&self, member: usize) -> [usize; 2] {
        [member, self.least_in(self.process_of[member]).2]
    }

    /// The least loaded of the members that add the most tag values to a task with copies in `processes`.
    fn best_for_standby(&self, processes: &[usize]) -> usize {
        let mut best = self.least_outside(processes);
        let (mut most, bound) = (self.new_values(best, processes), self.locations.new_values_max(processes));
        for &(.., member) in self.least_of_locations.iter().take(LOCATIONS_MAX) {
            if most == bound {
                break;
            }
            let count = self.new_values(member, processes);
            if count > most {
                (best, most) = (member, count);
            }
        }
        best
    }

    /// A member outside `processes` that has a task's state, adds as many tag values as `best`, and has fewer
    /// than `load_max` tasks.
    fn holder_like(
        &self,
        best: usize,
        holders: impl Iterator<Item = usize>,
        processes: &[usize],
        load_max: usize,
    ) -> Option<usize> {
        let needed = self.new_values(best, processes);
        holders
            .filter(|it| {
                !processes.contains(&self.process_of[*it]) && self.new_values(*it, processes) >= needed
            })
            .flat_map(|holder| self.in_process_of(holder))
            .find(|member| self.targets[*member].len() < load_max)
    }

    fn new_values(&self, member: usize, processes: &[usize]) -> usize {
        self.locations.new_values(self.process_of[member], processes)
    }

    /// The least loaded member that is in none of `processes`.
    fn least_outside(&self, processes: &[usize]) -> usize {
        let mut members = self.least.iter().map(|(.., member)| *member);
        members.find(|it| !processes.contains(&self.process_of[*it])).expect("more processes than standbys")
    }
}

#[cfg(test)]
#[path = "assignor_prop.rs"]
mod properties;
