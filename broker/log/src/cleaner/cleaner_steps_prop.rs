//! Generates the steps and configurations of the cleaner's property test.

use crate::LogConfig;
use proptest::prelude::*;
use records::batch::Compression;

/// A record's key and value length. A missing value is a tombstone.
pub(super) type RecordSpec = (Option<u8>, Option<u8>);

/// One step.
#[derive(Clone, Debug)]
pub(super) enum Step {
    Append {
        batches: Vec<(Vec<RecordSpec>, i8)>,
        compression: Compression,
        epoch_up: bool,
    },
    Sync,
    Roll,
    Checkpoint,
    Wait {
        ms: u8,
    },
    Clean(Clean),
    /// A cleaning that a kill or a power loss interrupts.
    CrashInClean {
        clean: Clean,
        after: u16,
        power_loss: Option<u64>,
    },
    /// A cleaning with limited free space.
    CleanOnFullDisk {
        clean: Clean,
        free_bytes: u16,
    },
    Truncate {
        back: u8,
    },
    /// A truncation (`Ok`) or an advance of the log start offset (`Err`) during a cleaning.
    TruncateInClean {
        clean: Clean,
        by: Result<u8, u8>,
        at: u8,
    },
    AdvanceStart {
        share: u8,
    },
    Restart {
        power_loss: Option<u64>,
        /// Whether to delete the producer snapshots, the transaction indexes and the epoch checkpoint, which
        /// recovery can rebuild.
        delete_derived_files: bool,
    },
    /// A restart that must use an older producer snapshot.
    RestartWithoutSnapshots {
        latest: u8,
    },
    /// Several complete cleanings, each after a roll and after all delete horizons have passed.
    CleanRepeatedly,
    CrashInRecovery {
        after: u8,
        power_loss: Option<u64>,
    },
}

/// The parameters of a cleaning.
#[derive(Clone, Copy, Debug)]
pub(super) struct Clean {
    /// The committed share of the durable log, out of 255.
    pub(super) committed: u8,
    pub(super) delete_retention_ms: u8,
    /// The capacity of the offset map in keys.
    pub(super) keys: u8,
    /// Whether the log is written to while segments are replaced.
    pub(super) busy: bool,
}

pub(super) fn steps() -> impl Strategy<Value = Vec<Step>> {
    let power_loss = || prop::option::of(0u64..1000);
    let value = prop::option::weighted(0.75, 0u8..120);
    let record = (prop::option::weighted(0.95, 0u8..7), value);
    let batch = (prop::collection::vec(record, 1..5), -1i8..12);
    let compression = (0u8..8).prop_map(|id| Compression::from_id(id).unwrap_or_default());
    let append = (prop::collection::vec(batch, 1..4), compression, prop::bool::weighted(0.1))
        .prop_map(|(batches, compression, epoch_up)| Step::Append { batches, compression, epoch_up });
    let clean = || {
        let keys = prop_oneof![1 => 0u8..5, 2 => Just(100u8)];
        let committed = prop_oneof![2 => Just(255u8), 1 => any::<u8>()];
        (committed, 0u8..40, keys, any::<bool>()).prop_map(|(committed, delete_retention_ms, keys, busy)| {
            Clean { committed, delete_retention_ms, keys, busy }
        })
    };
    let step = prop_oneof![
        8 => append,
        3 => Just(Step::Sync),
        2 => Just(Step::Roll),
        1 => Just(Step::Checkpoint),
        2 => (0u8..40).prop_map(|ms| Step::Wait { ms }),
        4 => clean().prop_map(Step::Clean),
        3 => (clean(), 0u16..80, power_loss()).prop_map(|(clean, after, power_loss)| Step::CrashInClean { clean, after, power_loss }),
        1 => (clean(), 0u16..2000).prop_map(|(clean, free_bytes)| Step::CleanOnFullDisk { clean, free_bytes }),
        1 => (0u8..12).prop_map(|back| Step::Truncate { back }),
        1 => (clean(), prop::result::maybe_ok(0u8..12, any::<u8>()), 0u8..20)
            .prop_map(|(clean, by, at)| Step::TruncateInClean { clean, by, at }),
        1 => any::<u8>().prop_map(|share| Step::AdvanceStart { share }),
        2 => (power_loss(), any::<bool>()).prop_map(|(power_loss, delete_derived_files)| Step::Restart { power_loss, delete_derived_files }),
        1 => (1u8..4).prop_map(|latest| Step::RestartWithoutSnapshots { latest }),
        1 => Just(Step::CleanRepeatedly),
        1 => (0u8..60, power_loss()).prop_map(|(after, power_loss)| Step::CrashInRecovery { after, power_loss }),
    ];
    prop::collection::vec(step, 1..50)
}

pub(super) fn configs() -> impl Strategy<Value = LogConfig> {
    let interval = prop_oneof![Just(0u32), 1u32..500, Just(4096)];
    (300u32..3000, interval, 36u32..400).prop_map(
        |(segment_bytes, index_interval_bytes, segment_index_bytes)| LogConfig {
            segment_bytes,
            index_interval_bytes,
            segment_index_bytes,
            ..LogConfig::default()
        },
    )
}
