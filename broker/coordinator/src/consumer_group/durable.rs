//! The part of a consumer group that a new coordinator must load unchanged.

use super::group::ConsumerGroup;
use super::member::{Current, Metadata};
use super::messages::Partitions;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, PartialEq)]
pub(crate) struct DurableGroup<'a> {
    epoch: i32,
    metadata_hash: i64,
    assignment_epoch: i32,
    assignment_timestamp: i64,
    /// With their targets.
    members: BTreeMap<&'a String, (&'a Metadata, &'a Partitions, &'a Current)>,
    regexes: BTreeMap<&'a String, &'a BTreeSet<String>>,
}

impl ConsumerGroup {
    pub(crate) fn durable(&self) -> DurableGroup<'_> {
        DurableGroup {
            epoch: self.epoch,
            metadata_hash: self.metadata_hash,
            assignment_epoch: self.assignment_epoch,
            assignment_timestamp: self.assignment_timestamp,
            members: self
                .members
                .iter()
                .map(|(id, it)| (id, (&it.metadata, &it.target, &it.current)))
                .collect(),
            regexes: self.regexes.iter().collect(),
        }
    }
}
