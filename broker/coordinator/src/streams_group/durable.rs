//! The part of a streams group that a new coordinator must load unchanged.

use super::group::StreamsGroup;
use super::members::{Current, Metadata};
use super::messages::Tasks;
use records::streams_group::{StreamsGroupMetadataValue, StreamsGroupTopologyValue};
use std::collections::BTreeMap;

#[derive(Debug, PartialEq)]
pub(crate) struct DurableGroup<'a> {
    metadata: &'a StreamsGroupMetadataValue,
    assignment_epoch: i32,
    assignment_timestamp: i64,
    topology: Option<&'a StreamsGroupTopologyValue>,
    /// With their targets.
    members: BTreeMap<&'a String, (&'a Metadata, &'a Tasks, &'a Current)>,
}

impl StreamsGroup {
    pub(crate) fn durable(&self) -> DurableGroup<'_> {
        DurableGroup {
            metadata: &self.metadata,
            assignment_epoch: self.assignment_epoch,
            assignment_timestamp: self.assignment_timestamp,
            topology: self.topology.as_ref().map(|topology| &topology.record),
            members: self
                .members
                .iter()
                .map(|(id, it)| (id, (&it.metadata, &it.target, &it.current)))
                .collect(),
        }
    }
}
