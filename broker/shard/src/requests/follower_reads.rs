//! Decides how a leader sends a follower the batches that it reads from a segment.
//!
//! **Checksums.** A follower verifies every batch, and after a failure fetches from the same offset again.
//! The leader therefore verifies only a read that repeats the follower's previous one, and finds corruption
//! one round trip later.
//!
//! **Truncation.** A file range is not a copy. If the leader is replaced, truncates its log and appends its
//! successor's batches, they can take the place of the range's bytes, even of those that are in the socket's
//! buffer. A follower accepts only epochs from its last one up to that of its fetch. So it gets a range only
//! if the two are equal: it then rejects every batch that this leader has not written itself. The connection
//! also withholds the end of a response whose log was truncated before all of the range was in the socket.

use model::{BrokerId, Offset};
use std::sync::Arc;
use sync::Locked;

/// The offset of each follower's latest read from the segments of one partition. Size limit: the brokers that
/// have followed it.
#[derive(Clone, Debug)]
pub struct FollowerReads(Arc<Locked<Vec<(BrokerId, Offset)>>>);

impl Default for FollowerReads {
    fn default() -> FollowerReads {
        FollowerReads(Arc::new(Locked::new(Vec::new())))
    }
}

/// A read that a shard has planned. Many are never performed, because the response is full.
pub struct PlannedRead {
    latest: FollowerReads,
    follower: BrokerId,
    from: Offset,
}

impl FollowerReads {
    /// Plans a read for `follower` from the offset `from`.
    pub fn plan(&self, follower: BrokerId, from: Offset) -> PlannedRead {
        PlannedRead { latest: self.clone(), follower, from }
    }
}

impl PlannedRead {
    /// Records that the read is performed. Returns whether it repeats the follower's previous one.
    pub fn begin(self) -> bool {
        self.latest.0.with(|latest| match latest.iter_mut().find(|(id, _)| *id == self.follower) {
            Some((_, from)) => std::mem::replace(from, self.from) == self.from,
            None => {
                latest.push((self.follower, self.from));
                false
            }
        })
    }
}

#[cfg(test)]
#[path = "follower_reads_test.rs"]
mod tests;
