//! The leaders' responses of which some parts are not yet applied. A fetcher gets the next steps of the other
//! parts meanwhile.

use crate::messages::replica::{ContinuationSender, Continuations, FetchContinuation};
use crate::store::PartId;
use std::collections::BTreeMap;

struct OpenResponse {
    reply: ContinuationSender,
    unsent: Continuations,
    parts_left: usize,
}

/// Size limit: each fetcher limits the bytes of its responses.
#[derive(Default)]
pub(super) struct FetchResponses {
    open: BTreeMap<u64, OpenResponse>,
    /// The responses with unsent steps.
    changed: Vec<u64>,
    next: u64,
}

impl FetchResponses {
    /// Adds a response, and returns the ids of its parts.
    pub(super) fn add(
        &mut self,
        reply: ContinuationSender,
        parts: usize,
    ) -> impl Iterator<Item = PartId> + use<> {
        assert!(parts > 0, "a response without parts");
        let response = self.next;
        self.next += 1;
        self.open
            .insert(response, OpenResponse { reply, unsent: Vec::with_capacity(parts), parts_left: parts });
        (0..parts).map(move |index| PartId { response, index })
    }

    /// Records the fetcher's next step for a part.
    pub(super) fn record(&mut self, PartId { response, index }: PartId, next: FetchContinuation) {
        let open = self.open.get_mut(&response).expect("each part gets one step");
        if open.unsent.is_empty() {
            self.changed.push(response);
        }
        open.unsent.push((index, next));
        open.parts_left -= 1;
    }

    /// Sends the recorded steps, with one reply for each response.
    pub fn send(&mut self) {
        for response in self.changed.drain(..) {
            let open = self.open.get_mut(&response).expect("it has unsent steps");
            open.reply.send(std::mem::take(&mut open.unsent));
            if open.parts_left == 0 {
                self.open.remove(&response);
            }
        }
    }
}
