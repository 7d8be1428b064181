//! The static settings of the metadata quorum, snapshots, replication, producers and groups.

/// Timeouts and fetch sizes of the metadata quorum (KIP-595).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuorumSettings {
    /// `controller.quorum.election.timeout.ms`: time without a leader after which a voter starts an election.
    pub election_timeout_ms: u64,
    /// `controller.quorum.fetch.timeout.ms`: time without a successful fetch after which a voter starts an
    /// election.
    pub fetch_timeout_ms: u64,
    /// `controller.quorum.election.backoff.max.ms`: maximum backoff after a lost election.
    pub election_backoff_ms_max: u64,
    /// `controller.quorum.request.timeout.ms`: timeout of a quorum request.
    pub request_timeout_ms: u64,
    /// `controller.quorum.retry.backoff.ms`: backoff before a failed request is retried.
    pub retry_backoff_ms: u64,
    /// `controller.quorum.fetch.max.bytes`: size limit of one fetch. The first batch may exceed it.
    pub fetch_bytes_max: u32,
    /// `controller.quorum.fetch.snapshot.max.bytes`: size limit of one FetchSnapshot response.
    pub fetch_snapshot_bytes_max: u32,
}

/// Settings for metadata snapshots (KIP-630).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotSettings {
    /// `metadata.log.max.record.bytes.between.snapshots`: log growth that triggers a snapshot.
    pub log_bytes_max: u64,
    /// `metadata.log.max.snapshot.interval.ms`: maximum time from a change to a snapshot. `None` disables it.
    pub interval_ms: Option<u64>,
    /// `metadata.max.retention.bytes`: limit on the log and snapshots together, if any. The latest snapshot
    /// is always kept.
    pub retention_bytes: Option<u64>,
    /// `metadata.max.retention.ms`: maximum snapshot age, if any. The latest snapshot is always kept.
    pub retention_ms: Option<u64>,
}

/// Settings for follower fetches and ISR membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicationSettings {
    /// `replica.lag.time.max.ms`: a follower that lags for longer is removed from the ISR.
    pub lag_ms_max: u64,
    /// `replica.fetch.wait.max.ms`: how long a follower's fetch waits for records.
    pub fetch_wait_ms: u32,
    /// `replica.fetch.min.bytes`: the amount of data that a follower's fetch waits for.
    pub fetch_bytes_min: u32,
    /// `replica.fetch.max.bytes`: fetch size limit per partition. The first batch may exceed it.
    pub fetch_bytes_max: u32,
    /// `replica.fetch.response.max.bytes`: size limit of a whole response. The first batch may exceed it.
    pub fetch_response_bytes_max: u32,
    /// `replica.high.watermark.checkpoint.interval.ms`: interval between high watermark checkpoints.
    pub high_watermark_every_ms: u64,
    /// Whether `replica.selector.class` is RackAwareReplicaSelector, which redirects consumers to a replica
    /// in their rack (KIP-392).
    pub by_rack: bool,
}

/// Expiration of idempotent producer state (KIP-98).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerSettings {
    /// `producer.id.expiration.ms`: a partition expires a producer whose last batch is this old.
    pub expiration_ms: u64,
    /// `producer.id.expiration.check.interval.ms`: interval between checks for expired producers.
    pub check_interval_ms: u64,
}

/// Settings for consumer groups and committed offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupSettings {
    /// `group.initial.rebalance.delay.ms`: time that a new group waits for more members.
    pub initial_delay_ms: u64,
    /// `group.min.session.timeout.ms`.
    pub session_timeout_ms_min: i32,
    /// `group.max.session.timeout.ms`.
    pub session_timeout_ms_max: i32,
    /// `group.max.size`: maximum number of members in a group.
    pub members_max: u32,
    /// `offset.metadata.max.bytes`: maximum size of the metadata stored with a committed offset.
    pub metadata_bytes_max: u32,
    /// `offsets.commit.timeout.ms`: maximum time that an offset commit waits for replication.
    pub commit_timeout_ms: u64,
    /// `offsets.retention.minutes`: retention time of unused committed offsets.
    pub retention_minutes: u64,
    /// `offsets.retention.check.interval.ms`: interval between checks for expired offsets.
    pub retention_check_ms: u64,
    /// `offsets.topic.compression.codec`: the codec id used in batch attributes, 0 to 4.
    pub topic_compression: u8,
    /// `offsets.topic.num.partitions`.
    pub topic_partitions: u32,
    /// `offsets.topic.replication.factor`. If unset, the factor is 3 or the number of brokers, whichever is
    /// smaller.
    pub topic_replication_factor: Option<u16>,
    /// `offsets.topic.segment.bytes`.
    pub topic_segment_bytes: u32,
}
