//! The reasons why a cluster or one of its nodes does not start.

/// Why a cluster or a node did not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The number of nodes or a setting is invalid.
    #[error("{0}")]
    Settings(String),
    /// The operating system refused a port, a directory or a thread.
    #[error("cannot set up the test cluster: {0}")]
    Io(#[from] std::io::Error),
    /// A node failed or timed out.
    #[error("node {id}: {reason}")]
    #[non_exhaustive]
    Node {
        /// The node's ID.
        id: i32,
        /// The node's error.
        reason: String,
    },
}
