//! An auditor that deletes a key in a compacted topic of its own, and keeps writing other keys until both the
//! value and its tombstone are gone.

use super::Client;
use super::rounds::{OwnLog, Round, Timeout};
use model::{BrokerId, Offset, PartitionIndex, PartitionKey};
use records::batch::BatchBuilder;
use runtime::Runtime;
use sim_checkers::checkers::audits::responses::Assumptions;
use sim_checkers::history::Value;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// Time limit for two cleanings with `delete.retention.ms` between them.
const CLEANED_MS: u64 = 12_000;
/// Twice the topic's `delete.retention.ms`.
const EXPIRED_MS: u64 = 4_000;
/// How often the auditor lists the files on the leader's disk.
const SAMPLE_INTERVAL_MS: u64 = 500;
/// Added to the auditor's producer number for the keys that it never deletes.
const OTHER_KEYS: u32 = 5_000;
/// The length of the period in which `Value::tombstone` repeats.
const PERIOD: u64 = 32;

/// The last periods of the deleted keys and of the others.
#[derive(Default)]
struct Periods {
    own: u64,
    others: u64,
}

pub(super) async fn run(mut client: Client, number: u32) {
    let mut periods = Periods::default();
    while !client.over() {
        client.next_operation().await;
        let _ = delete_a_key(&mut client, number, &mut periods).await;
    }
}

async fn delete_a_key(client: &mut Client, number: u32, periods: &mut Periods) -> Option<()> {
    let round =
        Round::assuming(client, Assumptions { same_leader: true, wall_clocks: true, ..Default::default() });
    let mut log = OwnLog::open(client).await?;
    let mut other = |remainder| {
        periods.others += 1;
        Value { client: number + OTHER_KEYS, counter: periods.others * PERIOD + remainder }
    };
    periods.own += 1;
    let value = Value { client: number, counter: periods.own * PERIOD + 7 };
    let pair = [value, value.tombstone().expect("this counter has a key of its own")];
    // Enough distinct keys between the two may fill the cleaner's offset map.
    let between = (0..=client.stream.below(40)).map(|_| other(7)).collect();
    let client = &*client;
    let from = write(client, round, &mut log, vec![pair[0]], 0).await?;
    write(client, round, &mut log, between, 0).await?;
    let tombstone = write(client, round, &mut log, vec![pair[1]], 0).await?;
    let mut cleaner = CleanerProgress::new(client, &log, tombstone);
    let mut timeout = Timeout::of_ms(client, CLEANED_MS);
    loop {
        // Each batch fills most of a segment, so the log is cleaned again and again.
        let written = write(client, round, &mut log, vec![other(0)], 1_200).await?;
        let is_cleaned = cleaner.has_cleaned_after_expiry(client, written);
        let mut left = match log.read(client, from).await? {
            Ok(left) => left,
            Err(code) => return round.expect_success(client, "a fetch from a compacted topic", code),
        };
        left.retain(|value| pair.contains(value));
        cleaner.sample_files(client, &log);
        if !timeout.waits(client, left.is_empty()).await {
            // A broker has one cleaner, which takes the dirtiest log first.
            if !left.is_empty() && !is_cleaned && cleaner.has_cleaned_other_logs(client) {
                (!client.over()).then_some(())?;
                timeout = Timeout::of_ms(client, CLEANED_MS);
                continue;
            }
            return round.timed().expect(
                client,
                "the records of a deleted key after 12 s of cleaning",
                left,
                Vec::new(),
            );
        }
    }
}

/// Follows the cleaner of the log's leader, to tell a backlog from a tombstone that it fails to remove.
struct CleanerProgress {
    leader: i32,
    partition: PartitionKey,
    tombstone: i64,
    /// A time at which the tombstone has expired. It is known after the tombstone's first cleaning.
    expired_at: Option<model::Instant>,
    /// The offset of the first write that ended after that time.
    written_after_expiry: Option<i64>,
    other_logs: Vec<Offset>,
    /// The files of running compactions that were seen so far, and whether one was new since the last check.
    files: (BTreeSet<PathBuf>, bool),
    next_sample: model::Instant,
}

impl CleanerProgress {
    fn new(client: &Client, log: &OwnLog, tombstone: i64) -> CleanerProgress {
        let node = client.nodes().into_iter().find(|(_, addr)| addr.ip() == log.session.addr().ip());
        let (leader, _) = node.expect("the session is with a node");
        let topic = client.recorder().topic_ids().remove(&log.topic.name).unwrap_or(log.topic.id);
        let partition = PartitionKey { topic, index: PartitionIndex(0) };
        let other_logs = client.recorder().cleaned_except(BrokerId(leader), partition);
        CleanerProgress {
            leader,
            partition,
            tombstone,
            expired_at: None,
            written_after_expiry: None,
            other_logs,
            files: Default::default(),
            next_sample: client.after_ms(CLEANED_MS / 2),
        }
    }

    /// Records a write. Returns whether a cleaning that began after the tombstone's expiry has ended.
    fn has_cleaned_after_expiry(&mut self, client: &Client, written: i64) -> bool {
        let cleaned = client.recorder().cleaned(BrokerId(self.leader), self.partition).0;
        cleaned > self.tombstone
            && client.runtime.now() >= *self.expired_at.get_or_insert(client.after_ms(EXPIRED_MS))
            && cleaned > *self.written_after_expiry.get_or_insert(written)
    }

    /// Notes which segments the cleaner is writing, because one compaction can take longer than the timeout.
    fn sample_files(&mut self, client: &Client, log: &OwnLog) {
        if client.runtime.now() >= self.next_sample {
            self.next_sample = client.after_ms(SAMPLE_INTERVAL_MS);
            let is_other = |path: &PathBuf| !path.to_string_lossy().contains(&*log.topic.name);
            for path in client.recorder().compaction_files(log.session.addr().ip()) {
                self.files.1 |= is_other(&path) && self.files.0.insert(path);
            }
        }
    }

    /// Whether the cleaner has compacted segments of another log since the last call.
    fn has_cleaned_other_logs(&mut self, client: &Client) -> bool {
        let has_new_files = std::mem::take(&mut self.files.1);
        let now = client.recorder().cleaned_except(BrokerId(self.leader), self.partition);
        std::mem::replace(&mut self.other_logs, now) != self.other_logs || has_new_files
    }
}

/// Returns the base offset.
async fn write(
    client: &Client,
    round: Round,
    log: &mut OwnLog,
    values: Vec<Value>,
    len: usize,
) -> Option<i64> {
    let batch = log.batch(BatchBuilder::produced(), values, len, client.runtime.wall_ms());
    let (code, base) = log.produce(client, batch).await?;
    round.expect_success(client, "a produce to a compacted topic", code).map(|()| base)
}
