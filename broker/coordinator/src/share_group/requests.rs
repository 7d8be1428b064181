//! Finds or creates the share group of a request, and handles the requests that change its state partitions.

use super::heartbeat::{self, JOIN_EPOCH, metadata_limit};
use super::{ShareGroup, ShareRequest, ShareResponse, StateWork};
use crate::classic::group::Group;
use crate::groups::GroupMap;
use crate::kind::GroupKind;
use crate::memory::GROUP_BYTES;
use crate::step_context::StepContext;
use crate::{Client, GroupError, GroupResponse, Rejection, Token};
use model::{PartitionKey, TopicId};
use std::collections::BTreeSet;

/// Maximum bytes of a group ID: a record's key has no room for more.
const GROUP_ID_BYTES_MAX: usize = i16::MAX as usize;

/// Handles a request for the share group `id`.
pub(crate) fn handle(
    by_id: &mut GroupMap,
    token: Token,
    id: &str,
    request: ShareRequest,
    context: &mut StepContext,
) {
    let is_read = request == ShareRequest::Describe;
    let response =
        GroupResponse::Share(apply(by_id, id, request, context).unwrap_or_else(ShareResponse::Rejected));
    if is_read { context.respond(token, response) } else { context.respond_after_commit(token, response) }
}

fn apply(
    by_id: &mut GroupMap,
    id: &str,
    request: ShareRequest,
    context: &mut StepContext,
) -> Result<ShareResponse, Rejection> {
    let creator = match &request {
        ShareRequest::Heartbeat(request) => {
            heartbeat::validate(id, request)?;
            (request.epoch == JOIN_EPOCH).then(|| request.client.clone())
        }
        ShareRequest::Reset(_) => Some(Client::default()),
        _ => None,
    };
    if id.is_empty() || id.len() > GROUP_ID_BYTES_MAX {
        return Err(GroupError::InvalidGroupId.because("The group id is invalid."));
    }
    if let Some(group) = by_id.get_mut(id) {
        return apply_to(group, request, context);
    }
    let creator =
        creator.ok_or_else(|| GroupError::GroupIdNotFound.because(format!("Group {id} not found.")))?;
    if !context.memory.admits(&creator, GROUP_BYTES + 2 * id.len(), 1) {
        return Err(metadata_limit());
    }
    let mut group =
        Group { creator, kind: GroupKind::Share(Box::new(ShareGroup::new(id))), ..Group::new(id) };
    // A rejected request leaves no group behind.
    let response = apply_to(&mut group, request, context)?;
    by_id.insert(id.to_owned(), group);
    Ok(response)
}

fn apply_to(
    group: &mut Group,
    request: ShareRequest,
    context: &mut StepContext,
) -> Result<ShareResponse, Rejection> {
    let GroupKind::Share(share) = &mut group.kind else {
        return Err(GroupError::GroupIdNotFound.because(format!("Group {} is not a share group.", group.id)));
    };
    let records_before = context.effects.records.len();
    let response = match request {
        ShareRequest::Heartbeat(request) => ShareResponse::Membership(share.heartbeat(request, context)?),
        ShareRequest::Describe => ShareResponse::Described(share.describe()),
        ShareRequest::Reset(partitions) => ShareResponse::Work(share.reset(partitions, context)?),
        ShareRequest::DeleteState(topics) => ShareResponse::Work(share.delete_state(topics, context)?),
        ShareRequest::Done { work, failed } => ShareResponse::Done(share.finish(&work, &failed, context)),
    };
    if context.effects.records.len() > records_before {
        context.memory.recount(group);
    }
    Ok(response)
}

impl ShareGroup {
    fn reset(
        &mut self,
        mut partitions: Vec<PartitionKey>,
        context: &mut StepContext,
    ) -> Result<StateWork, Rejection> {
        self.check_empty()?;
        self.check_not_deleting(partitions.iter().map(|key| key.topic), context)?;
        partitions.sort_unstable();
        let topics: Vec<_> = (partitions.chunk_by(|a, b| a.topic == b.topic))
            .filter_map(|keys| Some((context.cluster.topic_by_id(keys[0].topic)?, keys)))
            .collect();
        let growth: usize = topics.iter().map(|(topic, _)| self.states.growth(topic)).sum();
        if self.states.bytes() + growth + self.id.len() > context.settings.record_bytes_max {
            return Err(GroupError::RecordTooLarge.because("The group has too many topics or partitions."));
        }
        let memory = topics.iter().map(|(topic, _)| self.states.memory_growth(topic, &self.id)).sum();
        if !context.memory.admits(&Client::default(), memory, 1) {
            return Err(metadata_limit());
        }
        // The new state epoch fences the writes of a leader that has read the old state.
        self.bump_epoch(context);
        let mut work = StateWork { epoch: self.epoch, ..StateWork::default() };
        for (topic, keys) in topics {
            self.states.initialize(
                &topic,
                keys.iter().map(|key| key.index.0).collect(),
                &mut work,
                context.now,
            );
        }
        self.write_states(context);
        Ok(work)
    }

    fn delete_state(
        &mut self,
        topics: Option<BTreeSet<TopicId>>,
        context: &mut StepContext,
    ) -> Result<StateWork, Rejection> {
        self.check_empty()?;
        let mut work = StateWork { epoch: self.epoch, deletes: true, partitions: Vec::new() };
        let topics = topics.unwrap_or_else(|| self.states.topics.keys().copied().collect());
        self.check_not_deleting(topics.iter().copied(), context)?;
        self.states.remove_deleted_topics(context.cluster);
        for topic in topics.into_iter().filter_map(|id| context.cluster.topic_by_id(id)) {
            self.states.delete(&topic, &mut work, context.now);
        }
        self.write_states(context);
        Ok(work)
    }

    fn finish(
        &mut self,
        work: &StateWork,
        failed: &BTreeSet<PartitionKey>,
        context: &mut StepContext,
    ) -> bool {
        let (is_latest, has_changed) = self.states.finish(work, failed);
        if has_changed {
            // The epoch comes first, so that a log with the new partitions also asks for their assignment.
            if !self.members.is_empty() {
                self.bump_epoch(context);
            }
            self.write_states(context);
        }
        is_latest
    }

    fn check_not_deleting(
        &self,
        mut topics: impl Iterator<Item = TopicId>,
        context: &StepContext,
    ) -> Result<(), Rejection> {
        match topics.any(|topic| self.states.is_being_deleted(topic, context.now)) {
            true => Err(GroupError::DeletionInProgress.because("The group's offsets are being deleted.")),
            false => Ok(()),
        }
    }

    fn check_empty(&self) -> Result<(), Rejection> {
        match self.members.is_empty() {
            true => Ok(()),
            false => Err(GroupError::NonEmptyGroup.because("The group is not empty.")),
        }
    }
}
