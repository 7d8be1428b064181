//! Draws setups and operations. The three workloads differ only in their weights.

use crate::operation::*;
use log::LogConfig;
use proptest::bool::weighted;
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;
use records::batch::Compression;

/// The weights of a machine.
pub trait Workload: 'static {
    /// Its column in the tables of weights.
    const COLUMN: usize;
    /// The number of logs.
    const PARTITIONS: usize = 1;
    /// The probability that a case uses the journal.
    const JOURNAL: f64 = 0.2;
}

/// Appends, reads, truncation, retention, recovery and repair.
pub struct Segments;
/// Compaction.
pub struct Cleaner;
/// Two logs that share a journal.
pub struct Journal;

impl Workload for Segments {
    const COLUMN: usize = 0;
}

impl Workload for Cleaner {
    const COLUMN: usize = 1;
}

impl Workload for Journal {
    const COLUMN: usize = 2;
    const PARTITIONS: usize = 2;
    const JOURNAL: f64 = 0.99;
}

/// The setups of a workload.
pub fn setups<W: Workload>() -> BoxedStrategy<Setup> {
    let journal = option::weighted(W::JOURNAL, select(&[4096, 8192, 20_000][..]));
    let scale = prop_oneof![15 => Just(1), 15 => Just(8), 1 => Just(400)];
    let flags = [0.8, 0.5, 0.5, 0.8, 0.25].map(weighted);
    (config::<W>(), journal, scale, flags)
        .prop_map(|(config, journal_file_bytes, scale, flags)| {
            let [has_faults, has_sync_all, keeps_old_journal, has_transactions, has_gaps] = flags;
            let config = LogConfig { segment_bytes: config.segment_bytes * scale as u32, ..config };
            Setup {
                partitions: W::PARTITIONS,
                config,
                journal_file_bytes,
                has_faults,
                has_sync_all,
                keeps_old_journal,
                has_transactions,
                has_gaps,
                scale,
            }
        })
        .boxed()
}

fn config<W: Workload>() -> impl Strategy<Value = LogConfig> + use<W> {
    // The journal does not take the first append to a segment, so its workload rolls less often.
    let large = [1, 1, 6][W::COLUMN];
    let bytes = prop_oneof![2 => 100..2000u32, large => Just(1 << 20)];
    let ms = prop_oneof![1 => 1..60i64, large => Just(1 << 30)];
    let index_bytes = prop_oneof![1 => 24..120u32, large => Just(1 << 20)];
    let (jitter, interval) =
        (prop_oneof![Just(0), 0..70i64], prop_oneof![2 => Just(0), 3 => 1..600u32, 1 => Just(4096)]);
    (bytes, ms, jitter, interval, index_bytes, weighted(0.95)).prop_map(
        |(
            segment_bytes,
            segment_ms,
            segment_jitter_ms,
            index_interval_bytes,
            segment_index_bytes,
            producers,
        )| LogConfig {
            segment_bytes,
            segment_ms,
            segment_jitter_ms,
            index_interval_bytes,
            segment_index_bytes,
            producers,
        },
    )
}

/// A kind of action: its weight in each workload, the number of disk operations within which a fault
/// begins, and its values.
type Row = ([u32; 3], u64, BoxedStrategy<Action>);

macro_rules! rows {
    ($($weights:expr, $span:expr => $action:expr;)+) => {
        vec![$(($weights, $span, $action.boxed())),+]
    };
}

/// The kinds of operation of a workload, with their weights.
pub fn operations<W: Workload>() -> Vec<(u32, BoxedStrategy<Operation>)> {
    let rows = [writes::<W>(), deletions(), reads(), journal(), restarts()].into_iter().flatten();
    let kind = |(weights, span, action): Row| {
        // A long action has more places for a fault.
        let fault = fault(if span < 20 { 0.04 } else { 0.25 }, span);
        let operation = (0..W::PARTITIONS, fault, crash().boxed(), action)
            .prop_map(|(partition, fault, crash, action)| Operation { partition, action, fault, crash });
        (weights[W::COLUMN], operation.boxed())
    };
    rows.map(kind).filter(|(weight, _)| *weight > 0).collect()
}

fn writes<W: Workload>() -> Vec<Row> {
    let wide_gap = (1..4i64, -6..2i64).prop_map(|(factor, plus)| (factor << 30) + plus);
    rows![
        [50, 50, 25], 10 => append().prop_map(Action::Append);
        [2, 0, 3], 0 => append().prop_map(Action::PartialAppend);
        [2, 2, 0], 0 => wide_gap.prop_map(Action::AppendAfterWideGap);
        [2, 1, 1], 0 => Just(Action::BeginEpoch);
        [3, 6, 1], 20 => Just(Action::Roll);
        [2, 1, 1], 0 => config::<W>().prop_map(Action::Configure);
        [8, 8, 2], 0 => (1..20i64).prop_map(|ms| Action::Wait { ms });
        [12, 12, 10], 8 => steps(6).prop_map(Action::Sync);
        [1, 0, 2], 20 => Just(Action::GroupCommit);
        [2, 1, 2], 0 => Just(Action::CloseFile);
        [8, 3, 2], 24 => option::weighted(0.8, steps(16)).prop_map(Action::Snapshot);
        [4, 3, 1], 0 => position(6).prop_map(Action::Commit);
        [8, 5, 4], 14 => Just(Action::Checkpoint);
    ]
}

fn deletions() -> Vec<Row> {
    let deletion = select(&[Deletion::StartOnly, Deletion::StartAndSegments, Deletion::SegmentsOnly][..]);
    let retention = (option::of(near()), option::of(near()), position(8));
    rows![
        [1, 1, 0], 0 => near().prop_map(Action::ExpireProducers);
        [5, 2, 3], 30 => (position(10), any::<bool>())
            .prop_map(|(to, lowers_epoch)| Action::Truncate { to, lowers_epoch });
        [1, 1, 1], 30 => (-20..20i64).prop_map(|from_end| Action::Reset { from_end });
        [4, 2, 1], 20 => (position(30), deletion).prop_map(|(to, how)| Action::DeleteRecords(to, how));
        [3, 2, 0], 20 => steps(8).prop_map(Action::RemoveSegments);
        [6, 1, 1], 10 => retention.prop_map(|(bytes, ms, committed)| Action::Retain { bytes, ms, committed });
        [0, 14, 0], 60 => (clean(), steps(30)).prop_map(|(clean, steps)| Action::Clean(clean, steps));
        [0, 4, 1], 120 => (clean(), 1..4usize).prop_map(|(clean, times)| Action::CleanAll { clean, times });
    ]
}

fn reads() -> Vec<Row> {
    let thresholds = (option::of(0..=100u8), option::of(near()), option::weighted(0.7, near()))
        .prop_map(|(dirty_percent, min_lag, max_lag)| Thresholds { dirty_percent, min_lag, max_lag });
    rows![
        [12, 8, 6], 5 => read().prop_map(Action::Read);
        [6, 4, 2], 8 => near().prop_map(Action::Search);
        [2, 10, 0], 8 => thresholds.prop_map(Action::CheckDue);
        [1, 1, 0], 0 => (0..1000usize).prop_map(|max_bytes| Action::Scrub { max_bytes });
        [2, 0, 0], 0 => (prop_oneof![0..4usize, 0..64usize], read())
            .prop_map(|(bit, read)| Action::CorruptOffset { bit, read });
    ]
}

fn journal() -> Vec<Row> {
    let defect = prop_oneof![
        3 => (0..200usize).prop_map(JournalDefect::FlippedByte),
        2 => (1..4usize).prop_map(JournalDefect::ZeroedFrames),
        1 => Just(JournalDefect::TruncatedFile),
        1 => Just(JournalDefect::MissingFile),
    ];
    rows![
        [6, 6, 40], 12 => append().prop_map(Action::AppendAndJournal);
        [0, 0, 6], 1 => (any::<bool>(), steps(1))
            .prop_map(|(writes_back, steps)| Action::WriteBuffer { writes_back, steps });
        [0, 0, 15], 0 => option::of(append()).prop_map(Action::BeginJournal);
        [0, 0, 2], 0 => vec(append(), 1..3).prop_map(Action::DeclineTicket);
        [0, 0, 8], 6 => (1..5usize).prop_map(|tickets| Action::WriteJournal { tickets });
        [0, 0, 6], 10 => steps(8).prop_map(Action::JournalUpkeep);
        [0, 0, 2], 6 => Just(Action::UpdateManifest);
        [0, 0, 4], 8 => Just(Action::RemoveSpare);
        [4, 2, 3], 12 => Just(Action::RemoveReplayed);
        [0, 0, 2], 0 => (0..5usize, defect)
            .prop_map(|(frames_back, defect)| Action::CorruptJournal { frames_back, defect });
    ]
}

fn restarts() -> Vec<Row> {
    const SUFFIXES: &[&[&str]] = &[
        &[".snapshot", ".txnindex", "epoch-checkpoint"],
        &["epoch-checkpoint"],
        &[".txnindex"],
        &[".index"],
        &[".timeindex"],
    ];
    let files = prop_oneof![
        1 => (1..4usize).prop_map(DerivedFiles::LatestSnapshots),
        3 => select(SUFFIXES).prop_map(DerivedFiles::WithSuffix),
    ];
    let flip = (position(12), 0..200usize, 1..=255u8, any::<bool>())
        .prop_map(|(batch, byte, bits, is_located)| Flip { batch, byte, bits, is_located });
    rows![
        [4, 2, 4], 0 => Just(Action::Crash);
        [2, 1, 1], 40 => Just(Action::CleanRestart);
        [2, 2, 0], 0 => files.prop_map(Action::RestartWithout);
        [1, 0, 0], 0 => Just(Action::CheckpointStartBeyondEnd);
        [1, 1, 0], 30 => flip.prop_map(Action::CorruptBatch);
    ]
}

fn fault(probability: f64, span: u64) -> BoxedStrategy<Fault> {
    if span == 0 {
        return Just(Fault::default()).boxed();
    }
    let space = prop_oneof![
        Just(Space::Bytes(0)),
        (0..100u64).prop_map(Space::Bytes),
        (0..1500u64).prop_map(Space::Bytes),
        (0..4u64).prop_map(Space::Files)
    ];
    let event = prop_oneof![
        3 => (Just(DiskEvent::Crash), 0..span),
        1 => (Just(DiskEvent::IoError), 0..span),
        1 => (Just(DiskEvent::NextFsyncFails), prop_oneof![Just(0), 0..span]),
    ];
    (option::weighted(0.08, space.boxed()), option::weighted(probability, event.boxed()))
        .prop_map(|(space, event)| Fault { space, event })
        .boxed()
}

fn crash() -> impl Strategy<Value = Crash> {
    let power_loss = |probability| option::weighted(probability, prop_oneof![1 => Just(0), 4 => 1..1000u64]);
    (power_loss(0.6), fault(0.3, 70), power_loss(0.3)).prop_map(
        |(power_loss, in_recovery, second_power_loss)| Crash { power_loss, in_recovery, second_power_loss },
    )
}

fn steps(span: u64) -> impl Strategy<Value = Steps> {
    prop_oneof![3 => Just(Steps::All), 2 => (0..span).prop_map(Steps::DiskOperations)]
}

fn position(back_max: usize) -> impl Strategy<Value = Position> {
    (prop_oneof![1 => 0..2usize, 3 => 0..back_max], select(&[0, 0, 1, -1][..]))
        .prop_map(|(back, plus)| Position { back, plus })
}

fn near() -> impl Strategy<Value = Near> {
    (prop_oneof![0..4usize, 0..30usize], -1..=1i64).prop_map(|(batches, plus)| Near { batches, plus })
}

fn append() -> impl Strategy<Value = Append> {
    let writer = prop_oneof![
        3 => Just(Writer::Plain),
        1 => Just(Writer::LogAppendTime),
        4 => (0..3i64).prop_map(Writer::Idempotent),
        4 => (3..5i64).prop_map(Writer::Transactional),
        2 => (3..5i64).prop_map(Writer::Commit),
        2 => (3..5i64).prop_map(Writer::Abort),
    ];
    let key = option::weighted(0.95, prop_oneof![3 => 0..5u8, 1 => 0..40u8]);
    let records = vec((key, option::weighted(0.75, 0..100usize)).boxed(), 1..4);
    let codec =
        prop_oneof![30 => Just(0), 1 => 1..5u8].prop_map(|id| Compression::from_id(id).unwrap_or_default());
    let age = option::weighted(0.9, prop_oneof![0..3i64, -20..60i64]);
    let batch = (writer, records, age, codec, select(&[0, 0, 0, 1, 5][..]))
        .prop_map(|(writer, records, age_ms, codec, gap)| NewBatch { writer, records, age_ms, codec, gap });
    (vec(batch.boxed(), 1..4), weighted(0.1), any::<bool>())
        .prop_map(|(batches, new_epoch, buffered)| Append { batches, new_epoch, buffered })
}

fn clean() -> impl Strategy<Value = Clean> {
    (position(5), prop_oneof![0..3i64, 0..30i64], prop_oneof![2 => Just(100), 1 => 1..6usize], weighted(0.1))
        .prop_map(|(committed, delete_retention_ms, keys, keeps_tombstones)| Clean {
            committed,
            delete_retention_ms,
            keys,
            keeps_tombstones,
        })
}

fn read() -> impl Strategy<Value = Read> {
    (position(40), position(8), near(), any::<[bool; 2]>()).prop_map(
        |(from, below, max_bytes, [at_least_one, prefers_range])| Read {
            from,
            below,
            max_bytes,
            at_least_one,
            prefers_range,
        },
    )
}
