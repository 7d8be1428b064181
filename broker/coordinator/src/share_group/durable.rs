//! The part of a share group that a new coordinator must load unchanged.

use super::group::Member;
use super::state_partitions::TopicState;
use super::{Assignment, ShareGroup};
use crate::Client;
use model::TopicId;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, PartialEq)]
pub(crate) struct DurableGroup<'a> {
    epoch: i32,
    metadata_hash: i64,
    assignment_epoch: i32,
    members: BTreeMap<&'a String, DurableMember<'a>>,
    topics: BTreeMap<TopicId, DurableTopic<'a>>,
}

#[derive(Debug, PartialEq)]
struct DurableMember<'a> {
    rack: &'a Option<String>,
    client: &'a Client,
    topics: &'a BTreeSet<String>,
    epoch: &'a i32,
    previous_epoch: &'a i32,
    assigned: &'a Assignment,
    target: &'a Assignment,
}

#[derive(Debug, PartialEq)]
struct DurableTopic<'a> {
    name: &'a str,
    initializing: &'a BTreeSet<i32>,
    initialized: &'a BTreeSet<i32>,
    is_deleting: &'a bool,
}

impl ShareGroup {
    pub(crate) fn durable(&self) -> DurableGroup<'_> {
        let members = self.members.iter().map(|(id, member)| {
            let Member { rack, client, topics, epoch, previous_epoch, assigned, target, session: _ } = member;
            (id, DurableMember { rack, client, topics, epoch, previous_epoch, assigned, target })
        });
        let topics = self.states.topics.iter().map(|(id, topic)| {
            let TopicState { name, initializing, initialized, is_deleting, attempt: _ } = topic;
            (*id, DurableTopic { name, initializing, initialized, is_deleting })
        });
        DurableGroup {
            epoch: self.epoch,
            metadata_hash: self.metadata_hash,
            assignment_epoch: self.assignment_epoch,
            members: members.collect(),
            topics: topics.collect(),
        }
    }
}
