//! One write of a share-partition's dead letters: reads their records, produces them, and handles errors.

use super::Failure::{self, Permanent, Retriable};
use super::batch::LetterBatch;
use super::groups::GroupDeadLetters;
use super::topic::Destination;
use crate::share::ShareService;
use ::coordinator::share_partition::DeadLetter;
use ::coordinator::share_state::SharePartitionKey;
use model::time::Duration;
use model::{LeaderEpoch, Offset};
use protocol::ErrorCode;
use runtime::yield_now;
use std::sync::Arc;
use sync::Permit;
use tokio::sync::oneshot;
use tracing::warn;

/// Maximum dead letters in one write.
pub(in crate::share) const LETTERS_MAX: usize = 2_000;
/// Maximum bytes of one read of records to copy, unless its first batch is larger.
const READ_BYTES: usize = 64 * 1024;
/// Pause after a retriable failure.
const BACKOFF: Duration = Duration::from_millis(500);

/// The number of leading dead letters that a write has written or dropped. Dropping this ends the write.
pub(in crate::share) type Progress = oneshot::Receiver<usize>;

struct Write {
    service: Arc<ShareService>,
    key: SharePartitionKey,
    epoch: LeaderEpoch,
    group: Arc<GroupDeadLetters>,
    _running: Permit,
    /// See [`Progress`].
    finished: usize,
}

/// The result of one produce request.
struct Sent {
    count: usize,
    copies: usize,
    code: ErrorCode,
}

impl Sent {
    /// Whether the topic may accept the dead letters one by one, or without copies.
    fn may_succeed_with_less(&self) -> bool {
        use ErrorCode::{InvalidRecord, MessageTooLarge, RecordListTooLarge};
        (self.count > 1 || self.copies > 0)
            && matches!(self.code, InvalidRecord | MessageTooLarge | RecordListTooLarge)
    }
}

impl ShareService {
    /// Starts to write the first of `letters`, which is not empty, for the leader of `epoch`.
    pub(in crate::share) fn write_dead_letters(
        self: &Arc<Self>,
        key: &SharePartitionKey,
        epoch: LeaderEpoch,
        letters: Vec<DeadLetter>,
    ) -> Progress {
        let (group, (mut reply, progress)) = (self.dead_letter_group(&key.group), oneshot::channel());
        let _running = group.running.take();
        let write = Write { service: self.clone(), key: key.clone(), epoch, group, _running, finished: 0 };
        self.spawn("dead-letters", async move {
            tokio::select! { biased;
                () = reply.closed() => {}
                finished = write.run(&letters) => {
                    let _ = reply.send(finished);
                }
            }
        });
        progress
    }
}

impl Write {
    async fn run(mut self, letters: &[DeadLetter]) -> usize {
        match self.attempt(letters).await {
            Ok(()) => {}
            Err(Permanent(why)) => self.drop_letters(letters.len(), &why),
            Err(Retriable(why)) => {
                let now = self.service.tasks.now();
                self.group.failures.add(1);
                if self.group.retry_warning.allows(now) {
                    warn!(key = ?self.key.to_string(), %why, "failed to write dead letters; trying again");
                }
                self.service.tasks.sleep_until(now + BACKOFF).await;
            }
        }
        self.finished
    }

    /// Fails permanently only before it has sent anything.
    async fn attempt(&mut self, letters: &[DeadLetter]) -> Result<(), Failure> {
        let (service, group) = (self.service.clone(), self.group.clone());
        let _turn = group.writes.acquire().await;
        let to = service.destination(&self.key).await?;
        let sent = self.send(&to, letters, to.copies_records).await?;
        if !sent.may_succeed_with_less() {
            return self.finish(&to, &sent);
        }
        // For example, a compacted topic rejects the whole batch if one record has no key.
        for letter in letters[..sent.count].chunks(1) {
            let mut sent = self.send(&to, letter, to.copies_records).await?;
            if sent.may_succeed_with_less() {
                sent = self.send(&to, letter, false).await?;
            }
            self.finish(&to, &sent)?;
        }
        Ok(())
    }

    /// Produces as many of `letters` as fit into a batch.
    async fn send(&self, to: &Destination, letters: &[DeadLetter], copies: bool) -> Result<Sent, Failure> {
        let _memory = self.service.dead_letters.writes.acquire().await;
        let unreadable =
            |code: ErrorCode| Retriable(format!("the read of the records has failed with {code}"));
        let topic = self.service.image.load().topic(self.key.partition.topic).map(|topic| topic.name.clone());
        let topic = topic.ok_or_else(|| unreadable(ErrorCode::UnknownTopicId))?;
        let mut batch = LetterBatch::new(&self.key, &topic, self.service.tasks.wall(), to.batch_bytes_max);
        while !batch.is_full && batch.count() < letters.len() {
            match copies {
                true => self.copy_next(&mut batch, letters).await.map_err(unreadable)?,
                false => batch.push(&letters[batch.count()], None),
            }
        }
        self.group.requests.add(1);
        let (count, copies) = (batch.count(), batch.copies);
        Ok(Sent { count, copies, code: self.service.produce(to, batch.build()).await })
    }

    /// Reads from the record of the first dead letter that `batch` lacks, and adds those that it has read.
    async fn copy_next(&self, batch: &mut LetterBatch<'_>, letters: &[DeadLetter]) -> Result<(), ErrorCode> {
        let (partition, mut from) = ((self.key.partition, self.epoch), letters[batch.count()].offset);
        let read = match self.service.read(partition, Offset(from), READ_BYTES, false).await {
            // Retention has deleted the record, or it is corrupt.
            Err(ErrorCode::OffsetOutOfRange | ErrorCode::CorruptMessage) => {
                batch.push(&letters[batch.count()], None);
                return Ok(());
            }
            read => read?,
        };
        // The high watermark of a new leader may still be below the record.
        if read.batches.last().is_none_or(|source| source.last < from) {
            return Err(ErrorCode::OffsetNotAvailable);
        }
        for (source, bytes) in read.batches.iter().zip(&read.bytes) {
            let rest = &letters[batch.count()..];
            if !batch.is_full && rest.first().is_some_and(|next| (from..=source.last).contains(&next.offset))
            {
                batch.push_from(rest, bytes, source.last);
                yield_now().await;
            }
            from = from.max(source.last + 1);
        }
        Ok(())
    }

    fn finish(&mut self, to: &Destination, &Sent { count, copies, code }: &Sent) -> Result<(), Failure> {
        let why =
            || format!("the produce request to {}-{} has failed with {code}", to.topic, to.partition.index);
        match code {
            ErrorCode::None => {
                self.group.written.add(count as u64);
                self.group.not_copied.add(if to.copies_records { (count - copies) as u64 } else { 0 });
                self.finished += count;
            }
            // A missing ACL shows only when another broker becomes the leader, so it must lose nothing.
            ErrorCode::TopicAuthorizationFailed => return Err(Retriable(why())),
            _ if code.is_retriable() => return Err(Retriable(why())),
            _ => self.drop_letters(count, &why()),
        }
        Ok(())
    }

    fn drop_letters(&mut self, count: usize, why: &str) {
        self.group.failures.add(1);
        self.group.dropped.add(count as u64);
        self.finished += count;
        if self.group.drop_warning.allows(self.service.tasks.now()) {
            warn!(key = ?self.key.to_string(), count, %why, "archiving records without their dead letters");
        }
    }
}
