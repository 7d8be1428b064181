//! What the tests of a whole log share. Each module has one subject.

#[path = "log/appends_test.rs"]
mod appends;
#[path = "log/opening_test.rs"]
mod opening;
#[path = "log/reads_test.rs"]
mod reads;
#[path = "log/syncs_test.rs"]
mod syncs;
#[path = "log/truncation_test.rs"]
mod truncation;

use crate::segment_list::tests::LIST;
use crate::*;
use bytes::Bytes;
use memory_disk::{MemoryDisk, finish};
use model::{DurableEnd, LeaderEpoch, LogEnd, Offset, Timestamp};
use records::batch::{BatchBuilder, BatchHeader, Compression, HEADER_LEN};
use std::path::PathBuf;

type TestLog = Log<MemoryDisk>;

fn try_open(
    disk: &MemoryDisk,
    config: &LogConfig,
    recovery: Recovery,
) -> Result<(TestLog, Recovered), OpenError> {
    finish(Log::open(disk.clone(), PathBuf::from("t-0"), config.clone(), recovery))
}

fn open(disk: &MemoryDisk, config: &LogConfig, recovery: Recovery) -> TestLog {
    try_open(disk, config, recovery).expect("opens").0
}

fn fresh(disk: &MemoryDisk) -> TestLog {
    open(disk, &LogConfig::default(), Recovery::default())
}

fn batch(base: i64, epoch: i32, timestamp: i64, value: &[u8]) -> AppendBatch {
    let mut builder = BatchBuilder::new(Offset(base), LeaderEpoch(epoch));
    builder.push(Timestamp(timestamp), None, Some(value));
    let bytes = builder.build();
    AppendBatch::whole(BatchHeader::parse(&bytes).unwrap(), bytes)
}

fn append(log: &mut TestLog, epoch: i32, timestamp: i64, value: &[u8]) {
    let batch = batch(log.end().0.0, epoch, timestamp, value);
    finish(log.append(&[batch])).expect("appends");
}

fn sync(disk: &MemoryDisk, log: &mut TestLog) -> DurableEnd {
    let ticket = log.begin_sync().expect("something is dirty");
    let done = finish(ticket.run(disk)).expect("syncs");
    log.finish_sync(done)
}

fn read(log: &TestLog, from: i64, max_bytes: usize, at_least_one: bool) -> Bytes {
    finish(log.slice(Offset(from), log.end().0, max_bytes, at_least_one).read()).expect("reads")
}

fn logs(disk: &MemoryDisk) -> Vec<String> {
    let digits = |path: &String| path.strip_prefix("t-0/")?.strip_suffix(".log").map(str::to_owned);
    disk.paths().iter().filter_map(digits).map(|name| name.trim_start_matches('0').to_owned()).collect()
}
