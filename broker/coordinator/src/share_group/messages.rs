//! The requests for share groups, and their responses.

use crate::{Client, Rejection};
use model::{PartitionKey, TopicId};
use std::collections::{BTreeMap, BTreeSet};

/// Partition indexes by topic.
pub type Assignment = BTreeMap<TopicId, BTreeSet<i32>>;

/// A request for one share group.
#[derive(Clone, Debug, PartialEq)]
pub enum ShareRequest {
    /// ShareGroupHeartbeat. The response is `Membership`.
    Heartbeat(ShareHeartbeat),
    /// ShareGroupDescribe. The response is `Described`.
    Describe,
    /// Begins AlterShareGroupOffsets for existing partitions, and creates the group if it is missing. The
    /// response is `Work`.
    Reset(Vec<PartitionKey>),
    /// Begins the deletion of the state of some topics, or of all. The response is `Work`, without the topics
    /// that have no state.
    DeleteState(Option<BTreeSet<TopicId>>),
    /// Reports work that the caller has attempted. The response is `Done`.
    Done {
        /// The work.
        work: StateWork,
        /// The partitions for which it has failed, or may have.
        failed: BTreeSet<PartitionKey>,
    },
}

/// A ShareGroupHeartbeat request.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ShareHeartbeat {
    /// The member ID, which the client has chosen.
    pub member: String,
    /// The member epoch. 0 joins and -1 leaves.
    pub epoch: i32,
    /// The rack, unless it is unchanged.
    pub rack: Option<String>,
    /// The subscription, unless it is unchanged.
    pub topics: Option<Vec<String>>,
    /// The client.
    pub client: Client,
}

/// The response to a [`ShareRequest`].
#[derive(Clone, Debug, PartialEq)]
pub enum ShareResponse {
    /// The result of a heartbeat.
    Membership(ShareMembership),
    /// The group.
    Described(ShareDescription),
    /// What the caller must do next.
    Work(StateWork),
    /// Whether the report was applied. If not, a later attempt or another coordinator has taken over.
    Done(bool),
    /// The error of any request.
    Rejected(Rejection),
}

/// A successful ShareGroupHeartbeat response.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ShareMembership {
    /// The member epoch.
    pub epoch: i32,
    /// The time until the next heartbeat.
    pub interval_ms: i32,
    /// The assignment, unless the member knows it.
    pub assignment: Option<Assignment>,
    /// Partitions that can be assigned once their state is initialized.
    pub work: Option<StateWork>,
}

/// Share-partitions whose state the caller must initialize or delete at the share coordinator.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StateWork {
    /// The group epoch: the state epoch of an initialization.
    pub epoch: i32,
    /// Whether the state is deleted.
    pub deletes: bool,
    /// The partitions.
    pub partitions: Vec<PartitionKey>,
}

/// A share group as operators see it.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareDescription {
    /// `Empty` or `Stable`.
    pub state: &'static str,
    /// The group epoch.
    pub epoch: i32,
    /// The group epoch of the target assignment.
    pub assignment_epoch: i32,
    /// The members, by ID.
    pub members: Vec<ShareMemberDescription>,
    /// The partitions that have state.
    pub initialized: Assignment,
}

/// One member of a [`ShareDescription`].
#[derive(Clone, Debug, PartialEq)]
pub struct ShareMemberDescription {
    /// The member ID.
    pub member: String,
    /// The rack.
    pub rack: Option<String>,
    /// The member epoch.
    pub epoch: i32,
    /// The client.
    pub client: Client,
    /// The subscription.
    pub topics: Vec<String>,
    /// The partitions that the member has been sent.
    pub assignment: Assignment,
}
