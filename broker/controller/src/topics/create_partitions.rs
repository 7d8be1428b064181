//! CreatePartitions (key 37): adds partitions to existing topics.
//!
//! Each topic is validated independently, and the records of all accepted topics form one batch. New
//! partitions get the replication factor of the topic's first partition.

use super::assignment::{check_assignment, is_active, partition_record};
use super::create_topics::PARTITIONS_MAX;
use super::mutation_quota::Permits;
use super::placement;
use super::protection::{self, Change};
use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use crate::image::topic::Topic;
use crate::settings::Settings;
use model::BrokerId;
use records::metadata::MetadataRecord;
use std::collections::BTreeMap;

/// Maximum length of a file name on common file systems, in bytes.
const FILE_NAME_MAX: usize = 255;

/// A CreatePartitions request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreatePartitions {
    /// The topics, in request order.
    pub topics: Vec<MorePartitions>,
    /// Whether to validate the request without applying it.
    pub validate_only: bool,
}

/// The request for one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MorePartitions {
    /// The topic name.
    pub name: String,
    /// The new total number of partitions.
    pub count: i32,
    /// The replicas of each new partition, preferred leader first, or `None` for automatic placement.
    pub assignments: Option<Vec<Vec<i32>>>,
    /// A random value that selects the broker for the first new partition.
    pub start: u64,
}

/// A topic name and its result.
pub type PartitionsOutcome = (String, Result<(), ApiError>);

/// Handles a request. The results list duplicate names first, once each, then the other topics in request
/// order.
pub(crate) fn create_partitions(
    image: &ClusterImage,
    request: &CreatePartitions,
    settings: &Settings,
    permits: &mut Permits,
) -> Result<Decision<Vec<PartitionsOutcome>>, ApiError> {
    let mut occurrences: BTreeMap<&str, usize> = BTreeMap::new();
    for topic in &request.topics {
        *occurrences.entry(&topic.name).or_default() += 1;
    }
    let duplicate =
        |name: &str| (name.to_owned(), Err(ApiError::new(Reason::InvalidRequest, "Duplicate topic name.")));
    let mut outcomes: Vec<PartitionsOutcome> =
        occurrences.iter().filter(|(_, times)| **times > 1).map(|(name, _)| duplicate(name)).collect();
    let topics: Vec<_> =
        request.topics.iter().filter(|topic| occurrences[topic.name.as_str()] == 1).collect();
    let additional = |topic: &&MorePartitions| {
        let Some(existing) = image.topic_named(&topic.name) else { return 0 };
        u64::try_from(topic.count).unwrap_or(0).saturating_sub(existing.partitions.len() as u64)
    };
    if topics.iter().map(additional).sum::<u64>() > PARTITIONS_MAX {
        let message = "Excessively large number of partitions per request.";
        return Err(ApiError::new(Reason::PolicyViolation, message));
    }
    let mut records = Vec::new();
    for topic in topics {
        let outcome = protection::check(image, &topic.name, Change::AddPartitions, settings)
            .and_then(|()| more_partitions(image, topic, permits))
            .map(|topic_records| records.extend(topic_records));
        outcomes.push((topic.name.clone(), outcome));
    }
    if request.validate_only {
        records.clear();
    }
    Ok(Decision::atomic(records, outcomes))
}

fn more_partitions(
    image: &ClusterImage,
    request: &MorePartitions,
    permits: &mut Permits,
) -> Result<Vec<MetadataRecord>, ApiError> {
    let Some(topic) = image.topic_named(&request.name) else {
        let message = "This server does not host this topic-partition.";
        return Err(ApiError::new(Reason::UnknownTopicOrPartition, message));
    };
    let first = topic.partitions.len() as i32;
    if request.count <= first {
        let message = if request.count == first {
            format!("Topic already has {first} partition(s).")
        } else {
            let Topic { name, .. } = &**topic;
            format!(
                "The topic {name} currently has {first} partition(s); {} would not be an increase.",
                request.count
            )
        };
        return Err(ApiError::new(Reason::InvalidPartitions, message));
    }
    if !directory_names_fit(&topic.name, request.count) {
        let message = format!(
            "Cannot have {} partitions: the topic name is too long for their directory names.",
            request.count
        );
        return Err(ApiError::new(Reason::InvalidPartitions, message));
    }
    let additional = (request.count - first) as usize;
    let factor = topic.replication_factor();
    let replicas = match &request.assignments {
        Some(assignments) => assigned(image, assignments, first, additional, factor)?,
        None => placement::place(image, additional, factor as i16, request.start)?,
    };
    permits.take(additional)?;
    let record = |(index, replicas): (i32, Vec<BrokerId>)| {
        MetadataRecord::from(partition_record(image, topic.id, index, &replicas))
    };
    Ok((first..).zip(replicas).map(record).collect())
}

/// Validates a manual assignment. `first` is the index of the first new partition.
fn assigned(
    image: &ClusterImage,
    assignments: &[Vec<i32>],
    first: i32,
    additional: usize,
    factor: usize,
) -> Result<Vec<Vec<BrokerId>>, ApiError> {
    let reject = |message: String| Err(ApiError::new(Reason::InvalidReplicaAssignment, message));
    if assignments.len() != additional {
        return reject(format!(
            "Attempted to add {additional} additional partition(s), but only {} assignment(s) were specified.",
            assignments.len()
        ));
    }
    let mut partitions = Vec::with_capacity(additional);
    for (index, brokers) in (first..).zip(assignments) {
        let replicas: Vec<BrokerId> = brokers.iter().copied().map(BrokerId).collect();
        check_assignment(image, &replicas, Some(factor))?;
        if !replicas.iter().any(|id| is_active(image, *id)) {
            return reject(format!(
                "All brokers specified in the manual partition assignment for partition {index} are fenced or in \
                 controlled shutdown."
            ));
        }
        partitions.push(replicas);
    }
    Ok(partitions)
}

/// Whether the directory names of `count` partitions of `topic` fit into a file name.
fn directory_names_fit(topic: &str, count: i32) -> bool {
    topic.len() + 1 + (count - 1).to_string().len() <= FILE_NAME_MAX
}

#[cfg(test)]
#[path = "create_partitions_test.rs"]
mod tests;
