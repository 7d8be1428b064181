//! A replica's configuration: its identity, the voter set and the timeouts.

use crate::voters::{ReplicaKey, Voters};
use model::time::Duration;

/// The configuration of a replica.
#[derive(Clone, Debug)]
pub struct Config {
    /// This replica. If it is not a voter, it is an observer, which replicates the log but does not vote.
    pub me: ReplicaKey,
    /// All voters. A voter set in the log replaces the configured one.
    pub voters: Voters,
    /// The election and fetch timeouts.
    pub timeouts: Timeouts,
}

impl Config {
    /// Whether this replica is a voter.
    pub fn is_voter(&self) -> bool {
        self.voters.contains(self.me)
    }

    /// The voters other than this replica, sorted by ID.
    pub fn peers(&self) -> impl Iterator<Item = ReplicaKey> + '_ {
        self.voters.iter().filter(|voter| voter.id != self.me.id)
    }
}

/// The quorum's timeouts. The corresponding Kafka settings are in parentheses, and the defaults are Kafka's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// A voter without a leader waits between one and two times this long before it starts an election
    /// (`controller.quorum.election.timeout.ms`).
    pub election: Duration,
    /// Time without a successful fetch after which a follower starts an election. A leader resigns after 1.5
    /// times this long without fetches from a majority (`controller.quorum.fetch.timeout.ms`).
    pub fetch: Duration,
    /// Maximum backoff between a lost election and the next (`controller.quorum.election.backoff.max.ms`).
    pub election_backoff_max: Duration,
    /// Backoff before a failed request is retried (`controller.quorum.retry.backoff.ms`).
    pub backoff: Duration,
    /// Maximum time for which the leader delays a fetch that has no new data.
    pub park: Duration,
}

impl Timeouts {
    /// Kafka's defaults.
    pub const DEFAULT: Timeouts = Timeouts {
        election: Duration::from_millis(1000),
        fetch: Duration::from_millis(2000),
        election_backoff_max: Duration::from_millis(1000),
        backoff: Duration::from_millis(20),
        park: Duration::from_millis(500),
    };

    /// Time after which no candidate still counts a vote that it has received. An election lasts less than
    /// twice `election` on the candidate's clock, which may run up to a third slower.
    pub fn election_duration_max(&self) -> Duration {
        self.election * 3
    }

    /// Time without fetches from a majority after which a leader resigns. It exceeds the followers' fetch
    /// timeout, so that they time out first and two leaders are rarely active at once.
    pub fn check_quorum(&self) -> Duration {
        self.fetch * 3 / 2
    }

    /// The maximum wait that a follower requests in a fetch. The response must arrive before the follower's
    /// fetch timeout expires.
    pub fn wait(&self) -> Duration {
        self.park.min(self.fetch / 2)
    }
}
