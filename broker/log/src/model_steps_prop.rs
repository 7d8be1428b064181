//! Generates the steps and configurations of the log's property test.

use crate::LogConfig;
use proptest::prelude::*;

/// One step.
#[derive(Clone, Debug)]
pub(super) enum Step {
    Append {
        batches: Vec<(u8, u16, i16, i8)>,
        epoch_up: bool,
    },
    /// A sync with limited space for the epoch checkpoint.
    Sync {
        free_bytes: Option<u16>,
    },
    SyncDuringAppend,
    FailedSync,
    /// An append with limits on free bytes and on new files.
    Full {
        free_bytes: u16,
        names: Option<u8>,
    },
    /// A crash during an append with limited space.
    CrashInAppend {
        free_bytes: u16,
        after: u8,
        power_loss: Option<u64>,
    },
    /// Prepares a snapshot, which the next sync stores.
    PrepareSnapshot {
        free_bytes: Option<u16>,
    },
    /// Stores a snapshot, and checkpoints the recovery point.
    Snapshot,
    CrashInSnapshot {
        after: u8,
        power_loss: Option<u64>,
    },
    CrashInTruncation {
        back: u16,
        after: u8,
        power_loss: Option<u64>,
    },
    Roll,
    Checkpoint,
    Truncate {
        back: u16,
        free_bytes: Option<u16>,
    },
    AdvanceStart {
        share: u8,
    },
    CrashInAdvanceStart {
        share: u8,
        after: u8,
        power_loss: Option<u64>,
    },
    /// Advances the log start offset without deleting files.
    MoveStart {
        share: u8,
    },
    /// Deletes segments below the log start offset, with concurrent appends if `busy`.
    Remove {
        busy: bool,
    },
    CrashInRemoval {
        after: u8,
        power_loss: Option<u64>,
    },
    /// Applies retention below a high watermark that `share` selects.
    Retain {
        bytes: Option<u16>,
        ms: Option<u16>,
        now: i16,
        share: u8,
    },
    Reset {
        at: i16,
        free_bytes: Option<u16>,
    },
    CrashInReset {
        at: i16,
        after: u8,
        again: Option<u8>,
        power_loss: Option<u64>,
    },
    Kill,
    PowerLoss {
        seed: u64,
    },
    CleanRestart,
    CrashInRecovery {
        after: u8,
        power_loss: Option<u64>,
    },
    Read {
        from: u16,
        max_bytes: u16,
        at_least_one: bool,
    },
    Search {
        timestamp: i16,
    },
}

pub(super) fn steps() -> impl Strategy<Value = Vec<Step>> {
    let power_loss = || prop::option::of(0u64..1000);
    // Free bytes on a nearly full disk.
    let free_bytes = || prop::option::weighted(0.3, prop_oneof![Just(0u16), 0u16..200]);
    // Record count, bytes per record, timestamp and producer. See `Model::build` for the producers.
    let batch = (1u8..4, 0u16..900, -1i16..500, -1i8..12);
    let append = || {
        (prop::collection::vec(batch.clone(), 1..4), prop::bool::weighted(0.1))
            .prop_map(|(batches, epoch_up)| Step::Append { batches, epoch_up })
    };
    let step = prop_oneof![
        9 => append(),
        3 => free_bytes().prop_map(|free_bytes| Step::Sync { free_bytes }),
        1 => Just(Step::SyncDuringAppend),
        1 => Just(Step::FailedSync),
        1 => (any::<u16>(), prop::option::of(0u8..4)).prop_map(|(free_bytes, names)| Step::Full { free_bytes: free_bytes % 2000, names }),
        1 => (0u16..3000, 0u8..12, power_loss()).prop_map(|(free_bytes, after, power_loss)| Step::CrashInAppend { free_bytes, after, power_loss }),
        2 => free_bytes().prop_map(|free_bytes| Step::PrepareSnapshot { free_bytes }),
        4 => Just(Step::Snapshot),
        1 => (0u8..30, power_loss()).prop_map(|(after, power_loss)| Step::CrashInSnapshot { after, power_loss }),
        1 => (0u16..12, 0u8..30, power_loss()).prop_map(|(back, after, power_loss)| Step::CrashInTruncation { back, after, power_loss }),
        1 => Just(Step::Roll),
        2 => Just(Step::Checkpoint),
        1 => (any::<u16>(), free_bytes()).prop_map(|(back, free_bytes)| Step::Truncate { back: back % 12, free_bytes }),
        1 => any::<u8>().prop_map(|share| Step::AdvanceStart { share }),
        1 => (any::<u8>(), 0u8..12, power_loss()).prop_map(|(share, after, power_loss)| Step::CrashInAdvanceStart { share, after, power_loss }),
        1 => any::<u8>().prop_map(|share| Step::MoveStart { share }),
        1 => any::<bool>().prop_map(|busy| Step::Remove { busy }),
        1 => (0u8..12, power_loss()).prop_map(|(after, power_loss)| Step::CrashInRemoval { after, power_loss }),
        3 => (prop::option::of(0u16..8000), prop::option::of(0u16..500), 0i16..1000, any::<u8>())
            .prop_map(|(bytes, ms, now, share)| Step::Retain { bytes, ms, now, share }),
        1 => (-20i16..40, free_bytes()).prop_map(|(at, free_bytes)| Step::Reset { at, free_bytes }),
        1 => (-20i16..40, 0u8..30, prop::option::of(0u8..20), power_loss())
            .prop_map(|(at, after, again, power_loss)| Step::CrashInReset { at, after, again, power_loss }),
        1 => Just(Step::Kill),
        2 => any::<u64>().prop_map(|seed| Step::PowerLoss { seed: seed % 1000 }),
        1 => Just(Step::CleanRestart),
        2 => (any::<u8>(), power_loss()).prop_map(|(after, power_loss)| Step::CrashInRecovery { after, power_loss }),
        2 => (any::<u16>(), 0u16..4000, any::<bool>())
            .prop_map(|(from, max_bytes, at_least_one)| Step::Read { from, max_bytes, at_least_one }),
        1 => (-1i16..520).prop_map(|timestamp| Step::Search { timestamp }),
    ];
    prop::collection::vec(step, 1..50)
}

pub(super) fn configs() -> impl Strategy<Value = LogConfig> {
    let bytes = (
        prop_oneof![400u32..6000, Just(40_000)],
        prop_oneof![Just(0u32), 1u32..2000, Just(4096)],
        36u32..400,
    );
    (bytes, 1i64..600, 0i64..700).prop_map(|(bytes, segment_ms, segment_jitter_ms)| {
        let (segment_bytes, index_interval_bytes, segment_index_bytes) = bytes;
        LogConfig {
            segment_bytes,
            segment_ms,
            segment_jitter_ms,
            index_interval_bytes,
            segment_index_bytes,
            producers: true,
        }
    })
}
