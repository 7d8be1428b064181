//! The members of a streams group, with indexes over their tasks.

use super::messages::{Role, TaskId, TaskOffsets, Tasks};
use super::warmup::Moves;
use crate::Client;
use crate::cluster::fnv;
use crate::counts::Counts;
use crate::membership::{self, Deadlines, ENTRY_BYTES, Instances};
use crate::memory::MEMBER_BYTES;
use records::streams_group::StreamsGroupMemberMetadataValue;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A member's identity, as the log stores it.
pub(super) type Metadata = StreamsGroupMemberMetadataValue;

/// How far a member has come towards its target. Only active tasks have an assignment epoch other than 0.
pub(super) type Current = membership::Current<(Role, TaskId)>;

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) metadata: Metadata,
    /// The member's part of the target assignment.
    pub(super) target: Tasks,
    pub(super) current: Current,
    pub(super) deadlines: Deadlines,
    /// The reported offsets and end offsets of its tasks. They are not in the log.
    pub(super) offsets: [TaskOffsets; 2],
    /// Whether its client reports end offsets, as Kafka Streams does from 4.4. Others get no warm-up tasks.
    pub(super) reports_offsets: bool,
    pub(super) moves: Moves,
}

impl Default for Member {
    fn default() -> Member {
        let metadata = Metadata { instance_id: None, rack_id: None, ..Metadata::default() };
        let (target, current, deadlines, offsets, reports_offsets, moves) = Default::default();
        Member { metadata, target, current, deadlines, offsets, reports_offsets, moves }
    }
}

impl Member {
    pub(super) fn client(&self) -> Client {
        Client { id: self.metadata.client_id.clone(), host: self.metadata.client_host.clone() }
    }

    /// The member's value of each of these client tags.
    pub(super) fn tag_values(&self, keys: &[String]) -> Vec<Option<&str>> {
        if keys.is_empty() {
            return Vec::new();
        }
        let tags = BTreeMap::from_iter(self.metadata.client_tags.iter().map(|tag| (&tag.key, &*tag.value)));
        keys.iter().map(|key| tags.get(key).copied()).collect()
    }

    /// The reported tasks in the roles that the coordinator has for them. A standby or warm-up task changes
    /// its role without a revocation, so the member may still report the previous role.
    pub(super) fn in_current_roles(&self, reported: &Tasks) -> Tasks {
        let convert = |(role, task): &(Role, TaskId)| {
            let is_owned = |it: &Role| self.current.assignment_epoch(&(*it, task.clone())).is_some();
            let owned = [*role, Role::Standby, Role::Warmup, Role::Active].into_iter().find(is_owned);
            (owned.filter(|_| *role != Role::Active).unwrap_or(*role), task.clone())
        };
        reported.iter().map(convert).collect()
    }

    /// A hash of the member's endpoint and tasks, or 0 if it has no endpoint.
    fn endpoint_hash(&self) -> u64 {
        let Some(endpoint) = &self.metadata.user_endpoint else { return 0 };
        let tasks = self.current.assigned.keys().flat_map(|(role, task)| {
            task.subtopology.bytes().chain([*role as u8]).chain(task.partition.to_le_bytes())
        });
        fnv(tasks.chain(endpoint.port.to_le_bytes()).chain(endpoint.host.bytes()))
    }
}

/// Estimated bytes of a member in memory, without its tasks. It is also an upper bound on the size of its
/// record.
pub(super) fn member_bytes(id: &str, it: &Metadata) -> usize {
    let optional = it.instance_id.iter().chain(&it.rack_id).chain(it.user_endpoint.iter().map(|it| &it.host));
    let tags = it.client_tags.iter().flat_map(|tag| [&tag.key, &tag.value]);
    let texts = optional.chain(tags).chain([&it.client_id, &it.client_host, &it.process_id]);
    MEMBER_BYTES + 3 * id.len() + texts.map(|text| text.len() + ENTRY_BYTES).sum::<usize>()
}

/// Estimated bytes of reported offsets.
pub(super) fn offsets_bytes(offsets: &TaskOffsets) -> usize {
    offsets.keys().map(|task| task.subtopology.len() + ENTRY_BYTES).sum()
}

/// The members by ID. Changes go through methods, which keep the indexes current.
#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    by_id: BTreeMap<String, Member>,
    pub(super) instances: Instances,
    /// The owners of each active task. While a compacted log is loaded, there may be two.
    active: Counts<TaskId>,
    /// The owners of each task in each process, in any role.
    in_process: Counts<(TaskId, Arc<str>)>,
    /// The sum of the members' endpoint hashes.
    pub(super) endpoints_hash: u64,
    /// The sum of [`member_bytes`] and [`offsets_bytes`].
    pub(super) bytes: usize,
}

impl Members {
    /// Changes a member, and adds it first if it is new.
    pub(super) fn update(&mut self, id: &str, change: impl FnOnce(&mut Member)) {
        let mut member = self.remove(id).unwrap_or_default();
        change(&mut member);
        self.index(id, &member, true);
        self.by_id.insert(id.to_owned(), member);
    }

    pub(super) fn remove(&mut self, id: &str) -> Option<Member> {
        self.by_id.remove(id).inspect(|member| self.index(id, member, false))
    }

    pub(super) fn deadlines(&mut self, id: &str) -> &mut Deadlines {
        &mut self.by_id.get_mut(id).expect("the member exists").deadlines
    }

    pub(super) fn moves(&mut self, id: &str) -> &mut Moves {
        &mut self.by_id.get_mut(id).expect("the member exists").moves
    }

    /// Whether `member` must wait for another member before it may have a task in a role.
    pub(super) fn is_unreleased(&self, member: &Member, (role, task): &(Role, TaskId)) -> bool {
        let own = |role| usize::from(member.current.assignment_epoch(&(role, task.clone())).is_some());
        let in_process = self.in_process.get(&(task.clone(), member.metadata.process_id.as_str().into()));
        (*role == Role::Active && self.active.get(task) > own(Role::Active))
            || in_process > own(Role::Active) + own(Role::Standby) + own(Role::Warmup)
    }

    /// Adds a member to the indexes, or removes it from them.
    fn index(&mut self, id: &str, member: &Member, add: bool) {
        self.instances.change(member.metadata.instance_id.as_ref(), id, add);
        let process: Arc<str> = member.metadata.process_id.as_str().into();
        for (role, task) in member.current.owned() {
            self.in_process.change(&(task.clone(), process.clone()), add);
            if *role == Role::Active {
                self.active.change(task, add);
            }
        }
        let bytes =
            member_bytes(id, &member.metadata) + member.offsets.iter().map(offsets_bytes).sum::<usize>();
        (self.bytes, self.endpoints_hash) = match add {
            true => (self.bytes + bytes, self.endpoints_hash.wrapping_add(member.endpoint_hash())),
            false => (self.bytes - bytes, self.endpoints_hash.wrapping_sub(member.endpoint_hash())),
        };
    }
}

impl std::ops::Deref for Members {
    type Target = BTreeMap<String, Member>;

    fn deref(&self) -> &BTreeMap<String, Member> {
        &self.by_id
    }
}
