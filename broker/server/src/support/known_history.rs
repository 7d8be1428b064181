//! The history of this node's metadata log, and how a controller's compares with it.
//!
//! A controller names its history in its ApiVersions response, with which every connection begins. The
//! generation of a metadata log is an offset. A real leader has every committed record, so its log is never
//! behind what any node has seen committed.

use super::capabilities::Capability;
use model::{ClusterId, Descent, History};
use protocol::messages::api_versions::ApiVersionsResponse;

/// What a node knows about the history of its metadata log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownHistory {
    pub cluster: ClusterId,
    /// The identity once it is known to be committed, with the end of the committed records.
    pub committed: Option<History>,
    /// The identity in the log, committed or not, with the log end.
    pub logged: Option<History>,
}

/// Why a node does not follow a controller. The variants are ordered by severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mismatch {
    /// The controller lacks committed records. It may catch up, and it may vote.
    Behind,
    /// The controller has committed another history.
    Foreign,
}

impl KnownHistory {
    /// Adds the history to a controller's response.
    pub fn advertise(&self, response: &mut ApiVersionsResponse) {
        response.history = self.logged.map(|history| history.to_string()).unwrap_or_default();
        response.is_history_committed = self.committed.is_some();
        response.cluster_id = self.cluster.to_string();
    }

    /// What is wrong with the controller that sent `response`. A node without a history has nothing to
    /// compare, Kafka and 0.3.0 name none, and the quorum's requests reject another cluster ID themselves.
    pub fn mismatch(&self, response: &ApiVersionsResponse) -> Option<Mismatch> {
        let is_comparable = Capability::History.is_in(response) && response.cluster_id == *self.cluster.0;
        let own = self.committed.filter(|_| is_comparable)?;
        match advertised(response).map(|theirs| theirs.compare(own)) {
            Some(Descent::Same | Descent::Ahead) => None,
            Some(Descent::Other) if response.is_history_committed => Some(Mismatch::Foreign),
            Some(Descent::Other | Descent::Behind) | None => Some(Mismatch::Behind),
        }
    }
}

/// The history in the log of the controller that sent `response`.
pub fn advertised(response: &ApiVersionsResponse) -> Option<History> {
    response.history.parse().ok()
}

#[cfg(test)]
#[path = "known_history_test.rs"]
mod tests;
