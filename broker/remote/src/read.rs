//! What fetches, ListOffsets and new followers read from the store.

use crate::objects::OpenSegment;
use crate::requests::reread;
use crate::scan::Scanner;
use crate::{RemoteError, RemoteStore, key_of};
use bytes::Bytes;
use model::{EpochStart, LeaderEpoch, Offset, Timestamp};
use records::batch::records;
use runtime::Runtime;
use std::ops::Range;
use tiering::{
    Abort, IndexKind, Object, Piece, RemoteSegment, TopicPartition, decode_aborts, decode_epochs,
    time_entry_below,
};

/// Whole batches of one segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteRecords {
    /// It is empty if compaction has removed the rest of the piece.
    pub batches: Bytes,
    /// The offset at which the next read continues.
    pub next: Offset,
}

/// The aborted transactions that overlap a range of offsets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Aborted {
    pub aborts: Vec<Abort>,
    /// If false, the local log may have the markers of more.
    pub is_complete: bool,
}

/// The result of a search for a timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundRecord {
    pub offset: Offset,
    pub timestamp: Timestamp,
    pub epoch: LeaderEpoch,
}

/// The state of a log at the end of a remote segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentEnd {
    pub epochs: Vec<EpochStart>,
    /// A producer snapshot.
    pub producers: Bytes,
}

impl<R: Runtime> RemoteStore<R> {
    /// Reads the batches of a piece, up to `bytes_max`. The first batch may exceed that limit.
    pub async fn read(
        &self,
        partition: &TopicPartition,
        piece: Piece<'_>,
        bytes_max: usize,
    ) -> Result<RemoteRecords, RemoteError> {
        reread(|| async {
            let open = OpenSegment::new(self, partition, piece.segment).await?;
            let (mut scanner, mut batches, mut next) =
                (Scanner::new(&open, piece.from).await?, Vec::new(), piece.from);
            while let Some((header, batch)) =
                scanner.next().await?.filter(|(it, _)| it.base_offset < piece.below)
            {
                let is_full = !batches.is_empty() && batches.len() + batch.len() > bytes_max;
                if is_full || header.next_offset() > piece.below {
                    return Ok(RemoteRecords { batches: batches.into(), next });
                }
                // A copy, so that a slow client keeps no chunk in memory.
                batches.extend_from_slice(&batch);
                next = header.next_offset();
            }
            Ok(RemoteRecords { batches: batches.into(), next: piece.below })
        })
        .await
    }

    /// Fails unless this store has the segment in a form that can be read. It does not read the batches.
    pub async fn confirm(
        &self,
        partition: &TopicPartition,
        segment: &RemoteSegment,
    ) -> Result<(), RemoteError> {
        reread(|| OpenSegment::new(self, partition, segment)).await?;
        let key = key_of(self.layout_of(segment), partition, segment, Object::Log);
        match self.requests.get(&key, 0..1).await?.len == u64::from(segment.bytes) {
            true => Ok(()),
            false => Err(self.requests.corrupt(&key, "it has a wrong size")),
        }
    }

    /// Begins to load the start of the segment that a sequential reader needs next.
    pub async fn prefetch(
        &self,
        partition: &TopicPartition,
        segment: &RemoteSegment,
    ) -> Result<(), RemoteError> {
        OpenSegment::new(self, partition, segment).await.map(|open| open.prefetch(0))
    }

    /// Collects the aborted transactions that overlap `offsets`. `pieces` are the log's pieces from the start
    /// of that range on. A segment without aborts costs no request.
    pub async fn aborted<'a>(
        &self,
        partition: &TopicPartition,
        pieces: impl IntoIterator<Item = Piece<'a>>,
        offsets: Range<Offset>,
    ) -> Result<Aborted, RemoteError> {
        let mut aborts = Vec::new();
        for Piece { segment, from, below } in pieces {
            if !segment.may_have_aborts {
                continue;
            }
            let read = || async {
                let open = OpenSegment::new(self, partition, segment).await?;
                open.index(IndexKind::Transaction, |index| decode_aborts(&index)).await
            };
            for abort in reread(read).await?.into_iter().filter(|abort| (from..below).contains(&abort.marker))
            {
                aborts.extend(
                    Some(abort).filter(|abort| abort.first < offsets.end && abort.marker >= offsets.start),
                );
                if abort.last_stable >= offsets.end {
                    return Ok(Aborted { aborts, is_complete: true });
                }
            }
        }
        Ok(Aborted { aborts, is_complete: false })
    }

    /// The first record of a piece whose timestamp is at least `timestamp`.
    pub async fn search(
        &self,
        partition: &TopicPartition,
        piece: Piece<'_>,
        timestamp: Timestamp,
    ) -> Result<Option<FoundRecord>, RemoteError> {
        let Piece { segment, from, below } = piece;
        reread(|| async {
            let open = OpenSegment::new(self, partition, segment).await?;
            let start = open.index(IndexKind::Timestamp, |index| {
                Some(time_entry_below(&index, segment.start, timestamp))
            });
            let mut scanner = Scanner::new(&open, start.await?.max(from)).await?;
            while let Some((header, batch)) = scanner.next().await?.filter(|(it, _)| it.base_offset < below) {
                if header.max_timestamp < timestamp {
                    continue;
                }
                let find = move || {
                    let mut all = records(&batch).map(|record| record.map(|it| (it.offset, it.timestamp)));
                    all.find(|it| {
                        it.as_ref()
                            .map_or(true, |(offset, at)| (from..below).contains(offset) && *at >= timestamp)
                    })
                };
                let found = self.requests.rt.compute(find).await.transpose();
                if let Some((offset, timestamp)) =
                    found.map_err(|_| open.corrupt(Object::Log, "a record is malformed"))?
                {
                    return Ok(Some(FoundRecord { offset, timestamp, epoch: header.leader_epoch }));
                }
            }
            Ok(None)
        })
        .await
    }

    /// What a follower needs to continue the log after this segment.
    pub async fn segment_end(
        &self,
        partition: &TopicPartition,
        segment: &RemoteSegment,
    ) -> Result<SegmentEnd, RemoteError> {
        reread(|| async {
            let open = OpenSegment::new(self, partition, segment).await?;
            let epochs = open.index(IndexKind::LeaderEpoch, |index| decode_epochs(&index)).await?;
            Ok(SegmentEnd { epochs, producers: open.index(IndexKind::ProducerSnapshot, Some).await? })
        })
        .await
    }
}
