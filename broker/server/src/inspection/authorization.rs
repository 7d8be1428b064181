//! The ACLs of the inspection calls. `timeline::select` also filters the events one by one.

use crate::security::Access;
use http::inspection::InspectionError;
use inspection::TimelineQuery;
use model::security::AclOperation::Describe;
use model::security::ResourceType;

/// What a call asks about.
#[derive(Clone, Copy)]
pub(super) enum Subject<'a> {
    History,
    Connections,
    /// The replicas of a partition of this topic.
    Replicas(&'a str),
    /// The records in flight of this share group.
    ShareGroup(&'a str),
    Timeline(&'a TimelineQuery),
}

/// Checks a call before any node is queried, and before the existence of its topic is revealed.
pub(super) fn authorize(access: &Access, subject: Subject<'_>) -> Result<(), InspectionError> {
    let require =
        |is_allowed: bool, resource| is_allowed.then_some(()).ok_or(InspectionError::Denied(resource));
    let topic = |name: &str| require(access.authorize(Describe, ResourceType::Topic, name), "topic");
    let group = |id: &str| require(access.authorize(Describe, ResourceType::Group, id), "group");
    match subject {
        Subject::History | Subject::Connections => require(access.authorize_cluster(Describe), "cluster"),
        Subject::Replicas(name) => topic(name),
        Subject::ShareGroup(id) => group(id),
        Subject::Timeline(query) => {
            query.topic.as_deref().map_or(Ok(()), topic)?;
            query.group.as_deref().map_or(Ok(()), group)
        }
    }
}

#[cfg(test)]
#[path = "authorization_test.rs"]
pub(super) mod tests;
