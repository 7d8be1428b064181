//! A shard's messages, and the reads that it serves out of turn while it waits for a write.

use super::Shard;
use super::messages::{Message, Produce};
use crate::support::deadline_timer::DeadlineTimer;
use model::Instant;
use runtime::Runtime;
use std::collections::VecDeque;
use std::pin::pin;
use tokio::sync::mpsc;

/// Capacity of a shard's inbox. Further senders wait.
pub const INBOX_MAX: usize = 1024;
/// Messages that a shard takes from its inbox at once.
const DRAIN_MAX: usize = 256;

/// The receiving side of a shard's channel.
pub(crate) struct Inbox<'a, R> {
    receiver: mpsc::Receiver<Message>,
    /// The messages that have been received and not handled. Size limit: [`INBOX_MAX`] plus [`DRAIN_MAX`].
    pub(super) received: VecDeque<Message>,
    scratch: Vec<Message>,
    /// For the deadlines of delayed requests during a write.
    timer: DeadlineTimer<'a, R>,
}

impl<'a, R: Runtime> Inbox<'a, R> {
    pub(super) fn new(rt: &'a R, receiver: mpsc::Receiver<Message>) -> Inbox<'a, R> {
        Inbox { receiver, received: VecDeque::new(), scratch: Vec::new(), timer: DeadlineTimer::new(rt) }
    }

    /// Waits until there are received messages. Returns false if all senders are dropped. Cancel-safe.
    pub(super) async fn receive(&mut self) -> bool {
        if self.received.is_empty() {
            self.receiver.recv_many(&mut self.scratch, DRAIN_MAX).await;
            self.received.extend(self.scratch.drain(..));
        }
        !self.received.is_empty()
    }

    /// Returns `first` and the produce requests that follow it directly. A request that has a request quota
    /// is a run of its own, so that its client is not charged for other clients' batches.
    pub(super) fn take_run(&mut self, first: Produce) -> Vec<Produce> {
        let mut run = vec![first];
        while !run[0].has_request_quota
            && matches!(self.received.front(), Some(Message::Produce(next)) if !next.has_request_quota)
            && let Some(Message::Produce(next)) = self.received.pop_front()
        {
            run.push(next);
        }
        run
    }
}

/// How a message relates to a write in progress.
enum Order {
    /// It changes no log, and may overtake appends.
    Read,
    Append,
    /// It may change a role or a config, so no later message may overtake it.
    Barrier,
}

fn order(message: &Message) -> Order {
    match message {
        Message::Fetch(_)
        | Message::DelayFetch(_)
        | Message::ListOffsets(_)
        | Message::DescribeProducers(_)
        | Message::GetLogStats(_)
        | Message::DescribeReplica(..)
        | Message::Scrub(_)
        | Message::ListDirtyLogs(_) => Order::Read,
        Message::Produce(_) | Message::ReplicatedData(_) | Message::StartVerification(_) => Order::Append,
        _ => Order::Barrier,
    }
}

impl<R: Runtime> Shard<R> {
    /// Waits for `write`. Meanwhile the shard serves reads, so that a blocked disk delays only appends.
    pub(super) async fn serve_reads_during<T>(
        &mut self,
        inbox: &mut Inbox<'_, R>,
        write: impl Future<Output = T>,
    ) -> T {
        let mut write = pin!(write);
        // The received messages before this index are appends.
        let mut appends = 0;
        loop {
            let (deadline, next) = (self.purgatory.next_deadline(), inbox.received.get(appends).map(order));
            let may_receive = next.is_none() && appends < INBOX_MAX;
            tokio::select! { biased;
                output = &mut write => return output,
                () = std::future::ready(()), if matches!(next, Some(Order::Append)) => appends += 1,
                () = std::future::ready(()), if matches!(next, Some(Order::Read)) => {
                    self.serve(inbox.received.remove(appends).expect("it is the next message"));
                }
                Some(message) = inbox.receiver.recv(), if may_receive => inbox.received.push_back(message),
                () = inbox.timer.until(deadline.unwrap_or(Instant(0))), if deadline.is_some() => {
                    self.expire(self.rt.now());
                }
            }
        }
    }
}
