//! The rounds of the journal: the requests that share a frame, and the frames that are being written.

use crate::journal::JournalOutcome;
use log::{FrameWrite, JournalTicket};
use model::limits::limits;
use model::{Instant, PartitionKey};
use runtime::{Disk, DiskError};
use scheduler::Wait;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use tokio::sync::mpsc;

/// A shard's request.
pub(crate) struct Write {
    pub(crate) keys: Vec<PartitionKey>,
    pub(crate) tickets: Vec<JournalTicket>,
    pub(crate) reply: mpsc::UnboundedSender<JournalOutcome>,
}

/// The requests of one frame.
#[derive(Default)]
pub(crate) struct Round {
    requests: Vec<(Vec<PartitionKey>, mpsc::UnboundedSender<JournalOutcome>)>,
    /// Those of all requests, in their order.
    tickets: Vec<JournalTicket>,
    bytes: usize,
    wait: Option<Wait>,
}

impl Round {
    pub(crate) fn tickets(&self) -> &[JournalTicket] {
        &self.tickets
    }

    /// The size of its batches.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// How it has waited for more appends, if it has.
    pub(crate) fn wait(&self) -> Option<Wait> {
        self.wait
    }

    pub(crate) fn has_room(&self) -> bool {
        self.bytes < limits().journal_round_bytes
    }

    pub(crate) fn add(&mut self, Write { keys, tickets, reply }: Write, now: Instant) {
        self.bytes += tickets.iter().map(JournalTicket::bytes).sum::<usize>();
        self.tickets.extend(tickets);
        self.requests.push((keys, reply));
        self.wait = self.wait.map(|wait| Wait { last_arrival: now, ..wait });
    }

    pub(crate) fn begin_waiting(&mut self, now: Instant) {
        self.wait.get_or_insert(Wait { began: now, last_arrival: now });
    }

    /// Tells each request whether its tickets are durable.
    pub(crate) fn reply(self, written: Result<bool, DiskError>) {
        let mut tickets = self.tickets.into_iter();
        for (keys, reply) in self.requests {
            let done = |is_written| {
                keys.into_iter().zip(tickets.by_ref()).map(|(key, it)| (key, it.done(is_written))).collect()
            };
            let _ = reply.send(written.clone().map(done));
        }
        assert!(written.is_err() || tickets.len() == 0, "a ticket gets no result");
    }
}

/// A round whose write has ended.
pub(crate) struct WrittenRound {
    pub(crate) round: Round,
    pub(crate) began: Instant,
    pub(crate) result: Result<(), DiskError>,
}

struct RoundInFlight {
    round: Round,
    began: Instant,
    /// When the write is reported as overdue.
    late_at: Instant,
    write: Pin<Box<dyn Future<Output = Result<(), DiskError>> + Send>>,
    result: Option<Result<(), DiskError>>,
}

/// Oldest first. Size limit: the frames that the writer allows in flight.
#[derive(Default)]
pub(crate) struct RoundsInFlight(VecDeque<RoundInFlight>);

impl RoundsInFlight {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The write begins in [`RoundsInFlight::oldest`].
    pub(crate) fn push<D: Disk>(
        &mut self,
        round: Round,
        write: FrameWrite<D>,
        began: Instant,
        late_at: Instant,
    ) {
        self.0.push_back(RoundInFlight { round, began, late_at, write: Box::pin(write.run()), result: None });
    }

    /// When the oldest write is overdue.
    pub(crate) fn late_at(&self) -> Option<Instant> {
        self.0.front().map(|oldest| oldest.late_at)
    }

    pub(crate) fn set_late_at(&mut self, at: Instant) {
        self.0.iter_mut().for_each(|it| it.late_at = it.late_at.max(at));
    }

    /// Runs all writes until the oldest has ended. Cancel-safe.
    pub(crate) async fn oldest(&mut self) -> WrittenRound {
        poll_fn(|cx| {
            for running in self.0.iter_mut().filter(|it| it.result.is_none()) {
                if let Poll::Ready(result) = running.write.as_mut().poll(cx) {
                    running.result = Some(result);
                }
            }
            match self.0.pop_front_if(|oldest| oldest.result.is_some()) {
                Some(RoundInFlight { round, began, result: Some(result), .. }) => {
                    Poll::Ready(WrittenRound { round, began, result })
                }
                _ => Poll::Pending,
            }
        })
        .await
    }
}
