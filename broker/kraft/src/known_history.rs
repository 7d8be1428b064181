//! The history of this node's metadata log, and how a controller's compares with it.
//!
//! A controller names its history in its ApiVersions response, with which every connection begins. The
//! generation of a metadata log is an offset. A real leader has every committed record, so its log is never
//! behind what any node has seen committed, and its activations agree with those records.

use super::activations::{Activations, LastCommitted};
use super::capabilities::Capability;
use model::{ClusterId, Descent, History, Offset};
use protocol::messages::api_versions::ApiVersionsResponse;

/// What a node knows about the history of its metadata log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownHistory {
    pub cluster: ClusterId,
    /// The identity once it is known to be committed, with the end of the committed records.
    pub committed: Option<History>,
    /// The identity in the log, committed or not, with the log end.
    pub logged: Option<History>,
    /// The activations in the log, committed or not.
    pub activations: Activations,
    pub last_committed: LastCommitted,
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
    /// The state of a node that has not read its log.
    pub fn none(cluster: ClusterId) -> KnownHistory {
        let (activations, last_committed) = (Activations::default(), LastCommitted::default());
        KnownHistory { cluster, committed: None, logged: None, activations, last_committed }
    }

    /// Adds the history to a controller's response.
    pub fn advertise(&self, response: &mut ApiVersionsResponse) {
        response.history = self.logged.map(|history| history.to_string()).unwrap_or_default();
        response.is_history_committed = self.committed.is_some();
        response.cluster_id = self.cluster.to_string();
        response.activations = self.activations.0.to_string();
        response.committed_end = self.committed.map_or(0, |history| end_of(history).0);
    }

    /// What is wrong with the controller that sent `response`. A node without a history has nothing to
    /// compare, Kafka and 0.3.0 name none, and the quorum's requests reject another cluster ID themselves.
    pub(crate) fn mismatch(&self, response: &ApiVersionsResponse) -> Option<Mismatch> {
        let is_comparable = Capability::History.is_in(response) && response.cluster_id == *self.cluster.0;
        let own = self.committed.filter(|_| is_comparable)?;
        match advertised(response).map(|theirs| theirs.compare(own)) {
            Some(Descent::Same | Descent::Ahead) => {
                let theirs = Activations(response.activations.as_str().into());
                theirs.contradict(self.last_committed, end_of(own)).then_some(Mismatch::Behind)
            }
            Some(Descent::Other) if response.is_history_committed => Some(Mismatch::Foreign),
            Some(Descent::Other | Descent::Behind) | None => Some(Mismatch::Behind),
        }
    }

    /// Whether the controller that sent `response` has a longer log of another history, or has committed
    /// records of this one beyond this node's log.
    pub(crate) fn is_overtaken_by(&self, response: &ApiVersionsResponse) -> bool {
        let Some((theirs, own)) = advertised(response).zip(self.logged) else { return false };
        if theirs.id == own.id {
            response.committed_end > end_of(own).0
        } else {
            self.mismatch(response) == Some(Mismatch::Foreign) && theirs.generation > own.generation
        }
    }
}

/// The history in the log of the controller that sent `response`.
fn advertised(response: &ApiVersionsResponse) -> Option<History> {
    response.history.parse().ok()
}

/// The generation of a metadata log's history, as an offset.
pub(crate) fn end_of(history: History) -> Offset {
    Offset(i64::try_from(history.generation).unwrap_or(i64::MAX))
}

#[cfg(test)]
#[path = "known_history_test.rs"]
mod tests;
