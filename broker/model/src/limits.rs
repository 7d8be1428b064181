//! The sizes at which the broker divides its work into steps, or takes another path for it.
//!
//! A broker always has the defaults, and no setting changes them. They are too large for a simulated run to
//! reach, so the simulator [installs](Limits::install) smaller ones on its thread before a run begins. No
//! value in a limit's range may change what clients read, or what survives a fault.

use std::cell::Cell;

thread_local! {
    static INSTALLED: Cell<&'static Limits> = const { Cell::new(&Limits::DEFAULT) };
}

/// The limits of this thread.
#[inline]
pub fn limits() -> &'static Limits {
    INSTALLED.get()
}

/// The values that a limit can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitRange {
    /// The name of its field.
    pub name: &'static str,
    /// Every value is a multiple of this, unless it is the default.
    pub unit: u64,
    /// The largest value that the simulator draws.
    pub small_max: u64,
}

macro_rules! limits {
    ($($(#[$doc:meta])+ $name:ident: $type:ty = $default:expr, small $unit:literal..=$max:literal;)+) => {
        /// A value for each limit.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct Limits {
            $($(#[$doc])+ pub $name: $type,)+
        }

        impl Limits {
            /// The limits of a real broker.
            pub const DEFAULT: Limits = Limits { $($name: $default,)+ };

            /// Every limit.
            pub const RANGES: &[LimitRange] =
                &[$(LimitRange { name: stringify!($name), unit: $unit, small_max: $max },)+];

            fn set(&mut self, name: &str, value: u64) {
                match name {
                    $(stringify!($name) => self.$name = value as $type,)+
                    _ => unreachable!("no limit is named {name}"),
                }
            }
        }
    };
}

impl Limits {
    /// Draws a small value for a quarter of the limits. `below` returns a random number below its second
    /// argument, for the limit that the first names.
    pub fn draw(mut below: impl FnMut(&str, u64) -> u64) -> impl Iterator<Item = (&'static str, u64)> {
        Limits::RANGES.iter().filter_map(move |&LimitRange { name, unit, small_max }| {
            let values = small_max / unit;
            let drawn = below(name, 4 * values);
            (drawn < values).then(|| (name, (drawn + 1) * unit))
        })
    }

    /// The defaults, with these small values. Fails if the simulator could not have drawn one of them.
    pub fn with<'a>(small: impl IntoIterator<Item = (&'a str, u64)>) -> Result<Limits, String> {
        let mut limits = Limits::DEFAULT;
        for (name, value) in small {
            let range = Limits::RANGES.iter().find(|range| range.name == name);
            let &LimitRange { unit, small_max, .. } = range.ok_or(format!("no limit is named {name}"))?;
            if !(unit..=small_max).contains(&value) || !value.is_multiple_of(unit) {
                return Err(format!("{name}: expected a multiple of {unit}, from {unit} to {small_max}"));
            }
            limits.set(name, value);
        }
        Ok(limits)
    }

    /// Gives this thread these limits. It must not have used the previous ones for anything that still
    /// exists. Their few hundred bytes are never freed.
    pub fn install(self) {
        INSTALLED.set(Box::leak(Box::new(self)));
    }
}

limits! {
    // Reads of a log.

    /// Entries per read in the search of an index file.
    index_block_entries: u32 = 512, small 1..=8;
    /// Extra bytes to read for the scan from an index entry to the first batch. At the default index interval
    /// this covers the scan, give or take a batch.
    read_search_bytes: usize = 8 << 10, small 100..=1000;
    /// The largest request that is read together with that scan. A larger one is read afterwards, because the
    /// indexed batch usually precedes the requested data and may be equally large.
    combined_read_bytes: usize = 64 << 10, small 100..=4000;
    /// The smallest file range in a response. Below it, copying the bytes costs less than the additional
    /// system calls. Its batches must average an eighth of this, because each header takes a read of its own.
    file_range_bytes: usize = 64 << 10, small 200..=2000;
    /// File ranges in all responses, since each keeps a file descriptor. Further reads are copied, so no
    /// client waits for another.
    file_ranges: usize = 64, small 1..=2;
    /// Partitions of one fetch for which a shard plans a read from disk. Each may keep a file open.
    fetch_disk_reads: usize = 256, small 1..=3;
    /// After it has skipped this many unread bytes of a batch, a scanner reads only the next header.
    scanner_skip_bytes: u64 = 32 << 10, small 10..=1000;
    /// Aborted transactions in one chunk of their list in memory.
    aborted_chunk_entries: usize = 1024, small 2..=8;
    /// Entries per read of a transaction index. The file's length may be corrupt, so it sizes no buffer.
    transaction_index_read_entries: usize = 1 << 15, small 1..=8;
    /// Bytes per read when a node replays the metadata log, or a coordinator loads its partition.
    replay_read_bytes: usize = 1 << 20, small 100..=4000;

    // Appends and fsyncs.

    /// Produced batches in one write. With the limits per batch, this keeps a write well within the log's own
    /// limits.
    write_batches: usize = 32, small 1..=3;
    /// Produced bytes in one write, unless a single batch is larger.
    write_bytes: usize = 64 << 20, small 500..=8000;
    /// A shorter batch is copied into one buffer with its new header. Of a longer one only the header is
    /// copied, and the rest stays in the request's buffer.
    copied_batch_bytes: usize = 32 << 10, small 100..=1000;
    /// Index entries kept in memory before they are written out: 16 MiB of log at the default interval.
    index_entries_in_memory: usize = 4096, small 1..=16;
    /// Bytes of one writeback. A truncation or a removal of the log waits for it.
    writeback_bytes: u64 = 4 << 20, small 4096..=16384;
    /// A shard's background writes take no further logs once they have this many bytes.
    write_group_bytes: u64 = 4 << 20, small 1000..=16000;
    /// The dirty bytes from which a log does not wait for its turn.
    large_dirty_bytes: u64 = 512 << 10, small 4096..=16384;
    /// Directories, epoch checkpoints, indexes and snapshots that a group commit fsyncs concurrently. Each of
    /// their logs waits for the device several times. A producer snapshot counts as three.
    concurrent_syncs: usize = 16, small 3..=6;
    /// Logs in a background group commit. One of them may need an urgent fsync next.
    background_sync_logs: usize = 16, small 1..=2;
    /// Logs in a group commit of sealed segments, which keeps its descriptors for long.
    sealed_sync_logs: usize = 4, small 1..=2;
    /// The producer snapshots that a shard prepares at a time. Their files are fsynced concurrently.
    snapshot_group_logs: usize = 5, small 1..=2;

    // The journal.

    /// Bytes in one ticket. Writing more than this twice costs more than an fsync of the segment.
    ticket_bytes: usize = 256 << 10, small 512..=16384;
    /// Bytes of a shard's outstanding tickets beyond which appends use a group commit.
    outstanding_ticket_bytes: usize = 16 << 20, small 1000..=16000;
    /// A round of the journal takes no further requests once it has this many bytes.
    journal_round_bytes: usize = 4 << 20, small 100..=8000;
    /// Journal bytes for which one fsync of a segment is worth its cost.
    journal_bytes_per_log: u64 = 1 << 20, small 4096..=65536;
    /// The least waiting bytes with which a log starts to bypass the journal.
    journal_bypass_bytes: u64 = 64 << 10, small 100..=2000;
    /// The zeros that are written between two checks whether the journal needs the file.
    journal_zeros_bytes: u64 = 256 << 10, small 4096..=16384;
    /// Bytes per read in the search for frames.
    journal_search_bytes: usize = 64 << 10, small 100..=8000;
    /// The size from which an entry's checksum is derived from its batch's. Below it, reading the batch is
    /// cheaper than the multiplications.
    derived_checksum_bytes: usize = 8 << 10, small 100..=1000;

    // Recovery, repair, compaction and moves.

    /// The size from which a closed log's active segment gets an index mark. A smaller one is read at once.
    marked_segment_bytes: u64 = 64 << 10, small 100..=4000;
    /// A smaller log gets no checkpoint of its validation: reading it once more costs little.
    age_checkpoint_bytes: u64 = 16 << 20, small 100..=10000;
    /// Staged files, which bound the file descriptors that opening a log uses. On a slow disk, fsyncing a few
    /// files takes little longer than fsyncing one.
    staged_files: usize = 8, small 1..=2;
    /// Bytes per read in the search for the end of a batch. If its length is corrupt, the search may read the
    /// rest of the file.
    batch_end_search_bytes: usize = 1 << 20, small 100..=2000;
    /// Bytes per write of a segment that recovery, a repair or the cleaner writes.
    rewrite_bytes: usize = 1 << 20, small 20..=2000;
    /// Bytes per read and write in the copy of a segment's end. It is more than one block.
    set_aside_copy_bytes: u64 = 1 << 20, small 8192..=16384;
    /// Bytes per read in the inspection before a repair.
    inspection_bytes: usize = 1 << 20, small 100..=8000;
    /// The number of segments above which a repair writes larger ones, because each needs three descriptors.
    repair_segments: u64 = 16, small 1..=4;
    /// Bytes in one step of the scrub.
    scrub_step_bytes: u64 = 1 << 20, small 4096..=8192;
    /// Bytes per read of `tidemark log`.
    offline_read_bytes: usize = 256 << 10, small 4096..=16384;
    /// Bytes in one step of a move to another log directory.
    move_step_bytes: usize = 1 << 20, small 4096..=8192;
    /// A move fsyncs its copy when that has this many unsynced bytes.
    move_unsynced_bytes: u64 = 16 << 20, small 500..=16000;
    /// A move fsyncs its copy when that has this many open files.
    move_unsynced_files: usize = 8, small 1..=3;

    // Retention.

    /// Logs whose retention one task checks.
    retention_check_logs: usize = 64, small 1..=2;
    /// Logs whose files one task removes. Each needs a few directory fsyncs.
    removal_logs: usize = 8, small 1..=2;
    /// Segments per removal. Each needs an fsync, and the log cannot be truncated meanwhile.
    removal_segments: usize = 16, small 1..=3;
    /// The active segments that one check looks for. The next check continues with the others.
    active_file_checks: usize = 1024, small 1..=3;

    // Tiered storage.

    /// The unit in which a remote segment is checksummed, read and cached. It is part of the store's format.
    remote_chunk_bytes: usize = 4 << 20, small 500..=4000;
    /// The shortest part of a chunk that a reader requests, unless the chunk ends earlier.
    remote_span_bytes: usize = 64 << 10, small 100..=1000;
    /// A remote read of fewer bytes is copied, which costs little, and keeps no chunk in memory.
    remote_shared_bytes: usize = 64 << 10, small 100..=1000;
    /// The bytes of batches between two entries of a remote index. A reader gets whole chunks, so more
    /// entries would only make the index larger.
    remote_index_interval_bytes: u32 = 32 << 10, small 100..=2000;
    /// The remote segments whose deletion one batch of records begins.
    remote_deletions: usize = 64, small 1..=3;
    /// The local segments that one run of local retention gives up.
    offloaded_segments: usize = 64, small 1..=3;
    /// The copies that are looked for in the store at a time.
    remote_confirmations: usize = 16, small 1..=2;
    /// The manifests that a rebuild reads at a time. One batch of records lists their segments.
    rebuilt_manifests: usize = 32, small 1..=3;
    /// Bytes per fetch of `__remote_log_metadata`. After a start, a broker may have a fetch of each of its
    /// partitions in memory.
    remote_list_fetch_bytes: usize = 256 << 10, small 200..=4000;
    /// A larger fetch of that topic is decoded on a thread that serves no clients.
    remote_list_inline_bytes: usize = 16 << 10, small 10..=500;

    // Tasks and their requests.

    /// Messages that a shard, a coordinator or the manager of the fetchers takes from its inbox at once.
    inbox_messages: usize = 256, small 1..=4;
    /// The smallest size of a purgatory at which abandoned fetches are purged.
    purgatory_sweep_requests: usize = 1024, small 1..=4;
    /// The stale elements that the tail cache's eviction order may have before it is swept, beyond one for
    /// each live one.
    tail_cache_stale_entries: usize = 64, small 1..=4;
    /// The bytes of a connection's produce requests that may wait in the shards while it reads the next.
    unapplied_produce_bytes: usize = 256 << 10, small 100..=2000;
    /// Microseconds that a write of the journal must take for a follower to fetch during its fsync. A shorter
    /// wait is not worth a further request.
    early_fetch_micros: u64 = 2000, small 1..=50;
    /// KiB of a fetcher's responses that a shard has not applied yet. A larger response waits for all others.
    fetcher_pending_kib: usize = 8 << 10, small 1..=16;
    /// Partitions in one request for ISR changes, transaction markers or the logs' ends before an unclean
    /// election. One transaction may have more.
    request_partitions: usize = 10_000, small 1..=3;
    /// Partitions in one request that assigns replicas to directories, or reports them as lost.
    assignment_partitions: usize = 2_000, small 1..=3;
    /// Partitions in one request for the records of removed replicas. Further ones wait for the next round.
    removed_replica_partitions: usize = 1000, small 1..=2;
    /// Bytes of a coordinator's records in one batch, unless a single record is longer.
    coordinator_batch_bytes: usize = 512 << 10, small 100..=2000;

    // The controller.

    /// Preferred elections in one round, as in Kafka. The rest wait for the next round, which follows
    /// shortly.
    preferred_elections: usize = 1000, small 1..=2;
    /// The balancer's running moves, and its changes in a round. The record of a move has at most 68 bytes,
    /// and a config value at most 32,767. All replicas of a partition may have to move at once.
    balancer_moves: usize = 480, small 3..=6;
    /// A copy of up to this size takes about as long as starting it does, so the balancer counts smaller
    /// replicas as equal.
    small_replica_bytes: u64 = 1 << 20, small 1000..=16000;
}

#[cfg(test)]
#[path = "limits_test.rs"]
mod tests;
