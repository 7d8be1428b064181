//! A data directory with one log, for the tests of verification and salvage.

use super::{DataDir, LogCheck, Severity};
use crate::transactions_fixture::{Step, append};
use crate::{AppendBatch, Directory, Log, LogConfig, PartitionName};
use bytes::Bytes;
use memory_disk::{MemoryDisk, finish};
use model::{BrokerEpoch, LeaderEpoch, Offset, PartitionIndex, Timestamp, Uuid};
use records::batch::{BatchBuilder, BatchHeader, split};
use std::ops::Range;

pub(super) const BOOT: Option<&str> = Some("boot");
/// The records of a [`numbered`] log, and those of each of its segments.
pub(super) const RECORDS: i64 = 30;
pub(super) const PER_SEGMENT: i64 = 10;
/// The size of each of its batches.
pub(super) const BATCH_LEN: usize = 170;

/// How the broker stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    Clean,
    /// The recovery point is 0.
    Kill,
    PowerLoss,
}

pub(super) fn name() -> PartitionName {
    PartitionName::new("t", PartitionIndex(0))
}

pub(super) fn segment(base: i64) -> String {
    format!("t-0/{base:020}.log")
}

pub(super) fn batch(offset: i64, epoch: i32, value: &[u8]) -> Bytes {
    let mut builder = BatchBuilder::new(Offset(offset), LeaderEpoch(epoch));
    builder.push(Timestamp(offset + 1), None, Some(value));
    builder.build()
}

fn config() -> LogConfig {
    let segment_bytes = PER_SEGMENT as u32 * BATCH_LEN as u32;
    LogConfig { segment_bytes, index_interval_bytes: 400, ..LogConfig::default() }
}

pub(super) fn written(
    name: &PartitionName,
    stop: Stop,
    write: impl FnOnce(&mut Log<MemoryDisk>),
) -> MemoryDisk {
    let disk = MemoryDisk::default();
    disk.put("meta.properties", b"version=1\ncluster.id=c\nnode.id=1\n");
    let mut directory = finish(Directory::open(disk.clone())).unwrap();
    finish(directory.begin(BOOT, Uuid([1; 16]))).unwrap();
    if stop == Stop::Kill {
        finish(directory.write_boot("boot", Uuid([1; 16]), None)).unwrap();
    }
    let (mut log, _) =
        finish(Log::open(disk.clone(), name.dir(), config(), directory.recovery(name))).unwrap();
    write(&mut log);
    finish(log.sync_now()).unwrap();
    if stop == Stop::Clean {
        let offsets = [(name.clone(), finish(log.close()).unwrap())].into();
        // The checks must not depend on the segment list.
        disk.delete(name.dir().join(crate::segment_list::FILE));
        finish(directory.write_recovery_points(&offsets)).unwrap();
        finish(directory.close(BrokerEpoch(1))).unwrap();
    }
    disk
}

pub(super) fn append_numbered(log: &mut Log<MemoryDisk>) {
    for offset in 0..RECORDS {
        let bytes = batch(offset, 1 + offset as i32 / 15, &[offset as u8 + 10; 100]);
        assert_eq!(bytes.len(), BATCH_LEN);
        finish(log.append(&[AppendBatch::whole(BatchHeader::parse(&bytes).unwrap(), bytes)])).unwrap();
    }
}

/// Three segments with one record in each batch. A second leader epoch starts at offset 15.
pub(super) fn numbered(stop: Stop) -> MemoryDisk {
    written(&name(), stop, append_numbered)
}

pub(super) fn with_transactions(stop: Stop, steps: &[Step]) -> MemoryDisk {
    written(&name(), stop, |log| append(log, steps))
}

pub(super) fn change(disk: &MemoryDisk, path: &str, change: impl FnOnce(&mut Vec<u8>)) {
    let mut content = disk.content(path).unwrap();
    change(&mut content);
    disk.put(path, &content);
}

/// Zeroes the batches at these offsets, which are in the first segment.
pub(super) fn zero_batches(disk: &MemoryDisk, offsets: Range<usize>) {
    change(disk, &segment(0), |content| {
        let lens: Vec<usize> = split(content.clone().into()).map(|batch| batch.unwrap().len()).collect();
        content[lens[..offsets.start].iter().sum()..lens[..offsets.end].iter().sum()].fill(0);
    });
}

pub(super) fn check(disk: &MemoryDisk, name: &PartitionName) -> LogCheck {
    finish(finish(DataDir::open(disk.clone(), BOOT)).unwrap().check_log(&name.dir())).unwrap()
}

pub(super) fn worst(check: &LogCheck) -> Option<Severity> {
    check.findings.iter().map(|finding| finding.severity).max()
}

pub(super) async fn salvage(
    disk: &MemoryDisk,
    name: &PartitionName,
) -> Result<LogCheck, super::SalvageError> {
    let mut data = DataDir::open(disk.clone(), BOOT).await?;
    let (mut check, replicas) = (data.check_log(&name.dir()).await?, data.replicas().await?);
    if check.is_corrupt() {
        data.salvage(name, &mut check, &replicas).await?;
    }
    Ok(check)
}

/// Opens the log as a start would.
pub(super) fn start(disk: &MemoryDisk, name: &PartitionName) -> Log<MemoryDisk> {
    let mut directory = finish(Directory::open(disk.clone())).unwrap();
    finish(directory.begin(BOOT, Uuid([2; 16]))).unwrap();
    finish(Log::open(disk.clone(), name.dir(), config(), directory.recovery(name))).unwrap().0
}
