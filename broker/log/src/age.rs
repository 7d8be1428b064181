//! Finds the real age of a segment whose batch headers may be wrong.
//!
//! Release c6f19e4 stored the max timestamp of a compressed batch as the producer sent it, so a header may
//! hide a newer record. Retention therefore reads a segment's compressed batches before it deletes the
//! segment for its age. It skips that read if both of these hold, which is the normal case:
//!
//! * This release wrote the whole segment. See [`validated_from`].
//! * The segment's file is itself older than `retention.ms`. A follower copies batches without validating
//!   them, so a new segment may hold old batches.

use crate::batch_scanner::{BatchScanner, ScanStep};
use crate::checkpoint::{decode_lines, encode_lines, read_text};
use crate::read::ReadError;
use crate::scan::{self, STORED_LIMITS};
use crate::view::LogView;
use model::limits::limits;
use model::{Offset, Timestamp};
use records::batch::{Compression, TimestampType};
use runtime::{Disk, DiskError, DiskErrorKind, File, OpenMode};
use std::ops::ControlFlow;

/// The file in a partition's directory that holds the result of [`validated_from`], in Kafka's checkpoint
/// format.
const CHECKPOINT: &str = "validated-offset-checkpoint";

/// The offset from which this release wrote a log of `size` bytes, which ended at `opened_end` when it was
/// opened.
///
/// The checkpoint carries that offset across restarts. It is not fsynced and errors are ignored: without it,
/// retention only reads more.
pub(crate) async fn validated_from<D: Disk>(view: &LogView<D>, opened_end: Offset, size: u64) -> Offset {
    if size < limits().age_checkpoint_bytes {
        return opened_end;
    }
    let path = view.dir.join(CHECKPOINT);
    // The last newline shows that the file is complete.
    let text = read_text(&view.disk, &path).await.ok().flatten().filter(|text| text.ends_with('\n'));
    let stored = text.and_then(|text| decode_lines(&text, |words| words.first()?.parse().ok()).ok()?.pop());
    if let Some(stored) = stored {
        return Offset(stored).min(opened_end);
    }
    if let Ok(file) = view.disk.open(&path, OpenMode::Truncate).await {
        let _ = file.write_at(0, vec![encode_lines([opened_end.0].into_iter())]).await;
    }
    opened_end
}

/// The latest timestamp of the compressed records in the first `size` bytes of a segment. Records that cannot
/// be read count as `written`, the time of the file's last write.
pub(crate) async fn latest_record<F: File>(
    file: F,
    size: u64,
    written: Timestamp,
) -> Result<Timestamp, ReadError> {
    let mut latest = Timestamp::NONE;
    match read_all(BatchScanner::new(file, 0, size), &mut latest).await {
        Ok(true) => Ok(latest),
        Err(error) if error.kind != DiskErrorKind::Unreadable => Err(error.into()),
        _ => Ok(latest.max(written)),
    }
}

/// Raises `latest` to each timestamp that it reads. Returns whether it could read all records.
async fn read_all<F: File>(mut walk: BatchScanner<F>, latest: &mut Timestamp) -> Result<bool, DiskError> {
    let mut is_complete = true;
    loop {
        let at = match walk.next().await? {
            ScanStep::Batch(at) => at,
            ScanStep::End => return Ok(is_complete),
            ScanStep::InvalidBatch(_) => return Ok(false),
        };
        // Every release has written the right max timestamp for these.
        if at.header.compression() == Compression::None
            || at.header.timestamp_type() == TimestampType::LogAppendTime
        {
            continue;
        }
        let Ok(batch) = walk.read_verified(&at).await? else {
            is_complete = false;
            continue;
        };
        let scanned = scan::records(&at.header, &batch, STORED_LIMITS, |record| {
            *latest = record.timestamp.max(*latest);
            ControlFlow::Continue(())
        });
        is_complete &= scanned.await.is_ok();
    }
}

#[cfg(test)]
#[path = "age_test.rs"]
mod tests;
