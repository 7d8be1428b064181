//! The description of each config that DescribeConfigs returns (KIP-569).
//!
//! A broker config that supplies a topic default reuses the topic config's description. The description of a
//! config without effect says so.

use super::entry::{Effect, Entry, Scope, Unit, table};

/// The description of `entry`.
pub fn documentation(entry: &Entry) -> String {
    let mut text = match entry.scope {
        Scope::Topic => sentence(TOPIC, entry.name).map(str::to_owned),
        Scope::Group => sentence(GROUP, entry.name).map(str::to_owned),
        Scope::ClientMetrics => sentence(CLIENT_METRICS, entry.name).map(str::to_owned),
        Scope::Broker => {
            sentence(BROKER, entry.name).map(str::to_owned).or_else(|| describe_topic_default(entry.name))
        }
    }
    .unwrap_or_else(|| panic!("{}: a new config needs a description in documentation.rs", entry.name));
    if entry.effect == Effect::AcceptedWithoutEffect {
        text.push_str(" Accepted and checked; it has no effect here.");
    }
    text
}

fn sentence(sentences: &[(&str, &'static str)], name: &str) -> Option<&'static str> {
    let at = sentences.binary_search_by(|(known, _)| known.cmp(&name)).ok()?;
    Some(sentences[at].1)
}

/// The description of a broker config that supplies the default of a topic config.
fn describe_topic_default(name: &str) -> Option<String> {
    let synonyms =
        table(Scope::Topic).iter().flat_map(|topic| topic.synonyms.iter().map(move |it| (topic, it)));
    let (topic, synonym) = synonyms.into_iter().find(|(_, synonym)| synonym.name == name)?;
    let first = topic.synonyms[0].name;
    let unit = match synonym.unit {
        Unit::Same => "",
        Unit::Minutes => ", in minutes",
        Unit::Hours => ", in hours",
    };
    let mut text = format!("The default {} for topics{unit}", topic.name);
    if first != name {
        text.push_str(&format!(", used if {first} is not set"));
    }
    text.push_str(&format!(". {}", sentence(TOPIC, topic.name)?));
    Some(text)
}

#[rustfmt::skip]
const TOPIC: &[(&str, &str)] = &[
    ("cleanup.policy", "The cleanup policy for old segments: delete removes them when retention expires, and compact \
     keeps the last record of every key. Both or neither may be given."),
    ("compression.gzip.level", "The compression level if compression.type is gzip; -1 selects zlib's default."),
    ("compression.lz4.level", "The compression level if compression.type is lz4."),
    ("compression.type", "The compression codec of stored batches; producer keeps the codec that the producer used."),
    ("compression.zstd.level", "The compression level if compression.type is zstd."),
    ("confluent.key.schema.validation", "Whether the leader rejects a record whose key lacks the id of a schema in the key's subject."),
    ("confluent.key.subject.name.strategy", "How schema validation derives the subject of a key."),
    ("confluent.value.schema.validation", "Whether the leader rejects a record whose value lacks the id of a schema in the value's subject."),
    ("confluent.value.subject.name.strategy", "How schema validation derives the subject of a value."),
    ("delete.retention.ms", "How long a tombstone stays in a compacted topic, in milliseconds."),
    ("errors.deadletterqueue.group.enable", "Whether share groups may use the topic as their dead-letter topic."),
    ("file.delete.delay.ms", "The delay before an unused file is deleted from disk, in milliseconds."),
    ("flush.messages", "With 1, a record is acknowledged after it is fsynced. With a larger value, it is acknowledged \
     once it is in the replicas' page caches, and each replica fsyncs after this many records."),
    ("flush.ms", "The maximum time that a record stays in the page cache without an fsync, in milliseconds."),
    ("follower.replication.throttled.replicas", "The replicas that are throttled as followers: comma-separated partition:broker pairs, or * for all."),
    ("index.interval.bytes", "The minimum number of log bytes between two offset index entries."),
    ("internal.segment.bytes", "A test-only override of segment.bytes that allows smaller segments."),
    ("leader.replication.throttled.replicas", "The replicas that are throttled as leaders: comma-separated partition:broker pairs, or * for all."),
    ("local.retention.bytes", "The number of bytes kept on local disk when tiered storage is enabled; -2 uses retention.bytes."),
    ("local.retention.ms", "How long records are kept on local disk when tiered storage is enabled, in milliseconds; -2 uses \
     retention.ms."),
    ("max.compaction.lag.ms", "The maximum time that a record stays uncompacted, in milliseconds."),
    ("max.decompressed.message.bytes", "The maximum size of one record in a compressed batch that a producer sends, in bytes \
     after decompression."),
    ("max.message.bytes", "The maximum size of a record batch as the producer sent it, in bytes."),
    ("message.timestamp.after.max.ms", "How far a record's timestamp may be ahead of the broker's clock, in milliseconds."),
    ("message.timestamp.before.max.ms", "How far a record's timestamp may be behind the broker's clock, in milliseconds."),
    ("message.timestamp.type", "Whether a record keeps the producer's timestamp (CreateTime) or gets the time of the append \
     (LogAppendTime)."),
    ("min.cleanable.dirty.ratio", "The fraction of a log that must be uncompacted before the log is compacted."),
    ("min.compaction.lag.ms", "The minimum time that a record stays uncompacted, in milliseconds."),
    ("min.insync.replicas", "The minimum ISR size for a write with acks=all to be accepted. If unset, a new cluster \
     uses 2 for a topic with three or more replicas, and otherwise 1."),
    ("preallocate", "Whether a new segment file is preallocated to its full size."),
    ("remote.copy.lag.bytes", "How many newer bytes a log has before tiered storage copies a segment."),
    ("remote.copy.lag.ms", "The age at which tiered storage copies a segment, in milliseconds."),
    ("remote.log.copy.disable", "Whether copying segments to tiered storage is disabled."),
    ("remote.log.delete.on.disable", "Whether remote data is deleted when tiered storage is disabled."),
    ("remote.storage.enable", "Whether closed segments are copied to the object store. The nodes need tidemark.remote.storage.url."),
    ("retention.bytes", "How large a partition may grow before its oldest segments are removed; -1 for no limit."),
    ("retention.ms", "How long records are kept, in milliseconds; -1 for no limit."),
    ("segment.bytes", "The size at which a new segment is rolled, in bytes."),
    ("segment.index.bytes", "The maximum size of a segment's index, in bytes."),
    ("segment.jitter.ms", "The maximum random jitter subtracted from segment.ms, in milliseconds, so that segments do not \
     all roll at once."),
    ("segment.ms", "The age at which a new segment is rolled, in milliseconds."),
    ("tidemark.balancer.exclude", "Whether the balancer leaves this topic's replicas and leaders alone. A decommission still moves \
        them."),
    ("tidemark.key.schema.validation", "With id, the same as confluent.key.schema.validation. With payload, the leader also decodes each \
     key with its schema."),
    ("tidemark.value.schema.validation", "With id, the same as confluent.value.schema.validation. With payload, the leader also decodes \
     each value with its schema."),
    ("unclean.leader.election.enable", "Whether a replica outside the ISR may become leader as a last resort, which can lose records."),
];

#[rustfmt::skip]
const GROUP: &[(&str, &str)] = &[
    ("consumer.assignment.interval.ms", "The minimum interval between two assignments of a consumer group, in milliseconds."),
    ("consumer.assignor.offload.enable", "Whether Kafka computes the assignment of a consumer group on a background thread."),
    ("consumer.heartbeat.interval.ms", "The heartbeat interval of consumer group members, in milliseconds."),
    ("consumer.session.timeout.ms", "The time without a heartbeat after which a consumer is removed from its group, in milliseconds."),
    ("errors.deadletterqueue.copy.record.enable", "Whether a dead letter has the record's key and value in addition to the \
     headers that identify it."),
    ("errors.deadletterqueue.topic.name", "The topic for a share group's records that are rejected or reach the delivery limit; \
     empty for none."),
    ("share.assignment.interval.ms", "The minimum interval between two assignments of a share group, in milliseconds."),
    ("share.assignor.offload.enable", "Whether Kafka computes the assignment of a share group on a background thread."),
    ("share.auto.offset.reset", "Where a share group starts in a partition that it has not read before."),
    ("share.delivery.count.limit", "The maximum number of times that a record is delivered to a share group."),
    ("share.heartbeat.interval.ms", "The heartbeat interval of share group members, in milliseconds."),
    ("share.isolation.level", "Whether a share group reads records of uncommitted transactions."),
    ("share.partition.max.record.locks", "The maximum number of in-flight records per partition for a share group."),
    ("share.record.lock.duration.ms", "How long a share group member holds the lock on a record, in milliseconds."),
    ("share.renew.acknowledge.enable", "Whether a share group member may renew the lock on a record."),
    ("share.session.timeout.ms", "The time without a heartbeat after which a member is removed from its share group, in milliseconds."),
    ("streams.acceptable.recovery.lag", "The changelog lag, in records, at which a warm-up task can become active."),
    ("streams.assignment.interval.ms", "The minimum interval between two assignments of a streams group, in milliseconds."),
    ("streams.assignor.name", "The task assignor of a streams group."),
    ("streams.assignor.offload.enable", "Whether Kafka computes the assignment of a streams group on a background thread."),
    ("streams.heartbeat.interval.ms", "The heartbeat interval of streams group members, in milliseconds."),
    ("streams.initial.rebalance.delay.ms", "How long a new streams group waits for further members, in milliseconds."),
    ("streams.num.standby.replicas", "The number of standby replicas for each task of a streams group."),
    ("streams.num.warmup.replicas", "How many warm-up tasks a streams group may have at a time."),
    ("streams.rack.aware.assignment.tags", "The client tags in which a task's standbys should differ from the active task and \
     from each other."),
    ("streams.session.timeout.ms", "The time without a heartbeat after which a member is removed from its streams group, in \
     milliseconds."),
    ("streams.task.offset.interval.ms", "How often the members of a streams group report their task offsets, in milliseconds."),
];

#[rustfmt::skip]
const CLIENT_METRICS: &[(&str, &str)] = &[
    ("interval.ms", "How often clients push their metrics, in milliseconds."),
    ("match", "The clients to subscribe: comma-separated attribute=pattern pairs, or empty for all."),
    ("metrics", "The metrics to collect: comma-separated name prefixes, or * for all."),
];

#[rustfmt::skip]
const BROKER: &[(&str, &str)] = &[
    ("add.partitions.to.txn.retry.backoff.max.ms", "How long a partition leader retries adding a partition while the producer's \
     previous transaction completes, in milliseconds."),
    ("add.partitions.to.txn.retry.backoff.ms", "The backoff before a partition leader asks the transaction coordinator again, in \
     milliseconds."),
    ("advertised.listeners", "The addresses that the broker advertises to clients. Defaults to the bound addresses."),
    ("allow.everyone.if.no.acl.found", "Whether the authorizer allows access to a resource that has no ACLs."),
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer turns ACLs on. Empty allows every request. If it is not set, a node does not start while the cluster has ACLs."),
    ("auto.create.topics.enable", "Whether a topic is created automatically when a client requests one that does not exist."),
    ("auto.leader.rebalance.enable", "Whether the controller periodically moves leadership back to preferred replicas."),
    ("background.threads", "The number of threads for background work."),
    ("broker.heartbeat.interval.ms", "The interval between a broker's heartbeats to the controller, in milliseconds."),
    ("broker.id", "The older name of node.id; -1 when that is set."),
    ("broker.rack", "The broker's rack. The replicas of a partition are spread across racks."),
    ("broker.session.timeout.ms", "The time without a heartbeat after which the controller fences a broker, in milliseconds."),
    ("connection.failed.authentication.delay.ms", "The delay before the broker reports a failed login and closes the connection, in \
     milliseconds."),
    ("connections.max.idle.ms", "How long a connection may be idle before it is closed, in milliseconds."),
    ("connections.max.reauth.ms", "The time after which a SASL client must log in again, in milliseconds; 0 for no limit."),
    ("controlled.shutdown.enable", "Whether a broker hands over its leaderships before it shuts down."),
    ("controller.listener.names", "The names of the listeners that controllers use, separated by commas. A controller opens all of them, and every node connects to the first."),
    ("controller.quorum.append.linger.ms", "How long the metadata quorum leader accumulates records before it appends them, in milliseconds."),
    ("controller.quorum.auto.join.enable", "Whether a controller that is not a voter adds itself to a dynamic quorum."),
    ("controller.quorum.bootstrap.servers", "The addresses used to discover the metadata quorum: host:port, separated by commas."),
    ("controller.quorum.election.backoff.max.ms", "The maximum backoff after a lost election, in milliseconds."),
    ("controller.quorum.election.timeout.ms", "The time without a leader after which a metadata quorum voter starts an election, in milliseconds."),
    ("controller.quorum.fetch.max.bytes", "The maximum size of one fetch from the metadata log, in bytes. The first batch may exceed it."),
    ("controller.quorum.fetch.snapshot.max.bytes", "The maximum size of one fetch from a metadata snapshot, in bytes."),
    ("controller.quorum.fetch.timeout.ms", "The time without a successful fetch after which a voter starts an election, or without fetches \
     from a majority after which the leader resigns, in milliseconds."),
    ("controller.quorum.request.timeout.ms", "The timeout of a request to another voter, in milliseconds."),
    ("controller.quorum.retry.backoff.ms", "The backoff before a request to another voter is retried, in milliseconds."),
    ("controller.quorum.voters", "The voters of the metadata quorum: id@host:port, separated by commas; empty for a quorum of this node alone."),
    ("controller.quota.window.num", "The number of windows over which a client's unused controller_mutation_rate quota accumulates."),
    ("controller.quota.window.size.seconds", "The length of a controller mutation quota window, in seconds."),
    ("cordoned.log.dirs", "The log directories that get no new replicas: entries of log.dirs, or * for all of them."),
    ("default.replication.factor", "The default replication factor of new topics. If unset, it is the number of \
     registered brokers, up to 3."),
    ("delegation.token.expiry.check.interval.ms", "How often the controller removes expired delegation tokens, in milliseconds."),
    ("delegation.token.expiry.time.ms", "The time after which a delegation token must be renewed, in milliseconds."),
    ("delegation.token.max.lifetime.ms", "The time after which a delegation token cannot be renewed, in milliseconds."),
    ("delegation.token.secret.key", "The key from which the passwords of delegation tokens are derived, the same on all nodes. Tokens \
     are off without it."),
    ("delete.topic.enable", "Whether topics can be deleted."),
    ("early.start.listeners", "Must name listeners of the node, and has no other effect. Before the node has loaded the ACLs, \
     it serves only super users."),
    ("errors.deadletterqueue.auto.create.topics.enable", "Whether the broker creates a share group's dead-letter topic if it does \
     not exist."),
    ("errors.deadletterqueue.topic.name.prefix", "The prefix that the name of a dead-letter topic must have; empty for any \
     name."),
    ("fetch.max.bytes", "The maximum size of a Fetch response, in bytes. The first batch may exceed it."),
    ("follower.replication.throttled.rate", "The maximum rate at which throttled followers fetch, in bytes per second."),
    ("group.consumer.assignment.interval.ms", "The default of the group config consumer.assignment.interval.ms."),
    ("group.consumer.assignor.offload.enable", "The default of the group config consumer.assignor.offload.enable."),
    ("group.consumer.assignors", "The assignors that consumer groups may use, of uniform and range. The first is the default."),
    ("group.consumer.heartbeat.interval.ms", "The default of the group config consumer.heartbeat.interval.ms."),
    ("group.consumer.max.assignment.interval.ms", "The highest value of the group config consumer.assignment.interval.ms."),
    ("group.consumer.max.heartbeat.interval.ms", "The highest value of the group config consumer.heartbeat.interval.ms."),
    ("group.consumer.max.session.timeout.ms", "The highest value of the group config consumer.session.timeout.ms."),
    ("group.consumer.max.size", "How many members a consumer group may have."),
    ("group.consumer.migration.policy", "In which directions a group with members may change between the classic and the consumer protocol."),
    ("group.consumer.min.assignment.interval.ms", "The lowest value of the group config consumer.assignment.interval.ms."),
    ("group.consumer.min.heartbeat.interval.ms", "The lowest value of the group config consumer.heartbeat.interval.ms."),
    ("group.consumer.min.session.timeout.ms", "The lowest value of the group config consumer.session.timeout.ms."),
    ("group.consumer.session.timeout.ms", "The default of the group config consumer.session.timeout.ms."),
    ("group.initial.rebalance.delay.ms", "How long a group that has just got its first member waits for others, in milliseconds."),
    ("group.max.session.timeout.ms", "The maximum session timeout that a member may request, in milliseconds."),
    ("group.max.size", "How many members a group may have."),
    ("group.min.session.timeout.ms", "The minimum session timeout that a member may request, in milliseconds."),
    ("group.share.assignment.interval.ms", "The default of the group config share.assignment.interval.ms."),
    ("group.share.assignor.offload.enable", "The default of the group config share.assignor.offload.enable."),
    ("group.share.delivery.count.limit", "The default of the group config share.delivery.count.limit."),
    ("group.share.heartbeat.interval.ms", "The default of the group config share.heartbeat.interval.ms."),
    ("group.share.max.assignment.interval.ms", "The highest value of the group config share.assignment.interval.ms."),
    ("group.share.max.delivery.count.limit", "The highest value of the group config share.delivery.count.limit."),
    ("group.share.max.heartbeat.interval.ms", "The highest value of the group config share.heartbeat.interval.ms."),
    ("group.share.max.partition.max.record.locks", "The highest value of the group config share.partition.max.record.locks."),
    ("group.share.max.record.lock.duration.ms", "The highest value of the group config share.record.lock.duration.ms."),
    ("group.share.max.session.timeout.ms", "The highest value of the group config share.session.timeout.ms."),
    ("group.share.max.share.sessions", "How many share sessions a broker holds."),
    ("group.share.max.size", "How many members a share group may have."),
    ("group.share.min.assignment.interval.ms", "The lowest value of the group config share.assignment.interval.ms."),
    ("group.share.min.delivery.count.limit", "The lowest value of the group config share.delivery.count.limit."),
    ("group.share.min.heartbeat.interval.ms", "The lowest value of the group config share.heartbeat.interval.ms."),
    ("group.share.min.partition.max.record.locks", "The lowest value of the group config share.partition.max.record.locks."),
    ("group.share.min.record.lock.duration.ms", "The lowest value of the group config share.record.lock.duration.ms."),
    ("group.share.min.session.timeout.ms", "The lowest value of the group config share.session.timeout.ms."),
    ("group.share.partition.max.record.locks", "The default of the group config share.partition.max.record.locks."),
    ("group.share.record.lock.duration.ms", "The default of the group config share.record.lock.duration.ms."),
    ("group.share.session.timeout.ms", "The default of the group config share.session.timeout.ms."),
    ("group.streams.acceptable.recovery.lag", "The default of the group config streams.acceptable.recovery.lag."),
    ("group.streams.assignment.interval.ms", "The default of the group config streams.assignment.interval.ms."),
    ("group.streams.assignor.offload.enable", "The default of the group config streams.assignor.offload.enable."),
    ("group.streams.assignors", "The assignors that streams groups may use. Tidemark has only sticky."),
    ("group.streams.heartbeat.interval.ms", "The default of the group config streams.heartbeat.interval.ms."),
    ("group.streams.initial.rebalance.delay.ms", "The default of the group config streams.initial.rebalance.delay.ms."),
    ("group.streams.max.assignment.interval.ms", "The highest value of the group config streams.assignment.interval.ms."),
    ("group.streams.max.heartbeat.interval.ms", "The highest value of the group config streams.heartbeat.interval.ms."),
    ("group.streams.max.session.timeout.ms", "The highest value of the group config streams.session.timeout.ms."),
    ("group.streams.max.size", "How many members a streams group may have."),
    ("group.streams.max.standby.replicas", "The highest value of the group config streams.num.standby.replicas."),
    ("group.streams.max.warmup.replicas", "The highest value of the group config streams.num.warmup.replicas."),
    ("group.streams.min.assignment.interval.ms", "The lowest value of the group config streams.assignment.interval.ms."),
    ("group.streams.min.heartbeat.interval.ms", "The lowest value of the group config streams.heartbeat.interval.ms."),
    ("group.streams.min.session.timeout.ms", "The lowest value of the group config streams.session.timeout.ms."),
    ("group.streams.min.task.offset.interval.ms", "The lowest value of the group config streams.task.offset.interval.ms."),
    ("group.streams.num.standby.replicas", "The default of the group config streams.num.standby.replicas."),
    ("group.streams.num.warmup.replicas", "The default of the group config streams.num.warmup.replicas."),
    ("group.streams.rack.aware.assignment.tags", "The default of the group config streams.rack.aware.assignment.tags."),
    ("group.streams.session.timeout.ms", "The default of the group config streams.session.timeout.ms."),
    ("group.streams.task.offset.interval.ms", "The default of the group config streams.task.offset.interval.ms."),
    ("inter.broker.listener.name", "The listener for traffic between brokers. Defaults to the listener for \
     security.inter.broker.protocol, or else the first listener."),
    ("leader.imbalance.check.interval.seconds", "How often the controller checks for partitions that are not led by their preferred replica, in \
     seconds."),
    ("leader.replication.throttled.rate", "The maximum rate at which throttled leaders send data to followers, in bytes per second."),
    ("listener.security.protocol.map", "The security protocol of each listener: NAME:PROTOCOL, separated by commas."),
    ("listeners", "Where the broker listens: NAME://host:port, separated by commas."),
    ("log.cleaner.backoff.ms", "The interval between checks while no log needs compaction, in milliseconds."),
    ("log.cleaner.dedupe.buffer.size", "Memory for the key-to-offset map used in compaction, in bytes. A log with more keys takes several \
     passes."),
    ("log.cleaner.enable", "Whether logs with cleanup.policy=compact are compacted."),
    ("log.cleaner.io.buffer.load.factor", "The maximum load factor of the key-to-offset map. A higher value fits more keys but makes lookups \
     slower."),
    ("log.cleaner.io.buffer.size", "Memory for reading and writing while logs are compacted."),
    ("log.cleaner.io.max.bytes.per.second", "The limit on compaction reads and writes together, in bytes per second."),
    ("log.cleaner.threads", "How many logs are compacted at a time, up to 64."),
    ("log.dir", "The log directories, used if log.dirs is not set."),
    ("log.dir.failure.timeout.ms", "How long the broker may lead partitions in a failed log directory before the metadata shows the failure, in milliseconds. After that it exits."),
    ("log.dirs", "The log directories, separated by commas. Each replica is in one of them, and a directory that fails takes only its own replicas offline."),
    ("log.flush.offset.checkpoint.interval.ms", "How often recovery points are checkpointed, in milliseconds."),
    ("log.flush.start.offset.checkpoint.interval.ms", "How often log start offsets are checkpointed, in milliseconds."),
    ("log.initial.task.delay.ms", "The time from startup to the first check for segments to delete, in milliseconds. If unset, it is \
     at most log.retention.check.interval.ms."),
    ("log.retention.check.interval.ms", "How often logs are checked for segments to delete, in milliseconds."),
    ("max.connection.creation.rate", "The maximum number of new connections accepted per second. Further connections wait. \
     With the prefix listener.name.NAME., it is a further limit for one listener."),
    ("max.connections", "The maximum number of open connections. Further connections wait. Raising it above its value at \
     startup requires a restart. With the prefix listener.name.NAME., it is a further limit for one listener."),
    ("max.connections.per.ip", "The maximum number of open connections from one address."),
    ("max.connections.per.ip.overrides", "Per-host overrides of max.connections.per.ip: host:count, separated by commas."),
    (
        "max.incremental.fetch.session.cache.slots",
        "The maximum number of consumer fetch sessions. Further consumers send full fetch requests.",
    ),
    ("metadata.log.dir", "The directory of the metadata log. Defaults to the first log directory, and need not be one of them. The node exits if it fails."),
    ("metadata.log.max.record.bytes.between.snapshots", "The maximum number of metadata log bytes between two snapshots."),
    ("metadata.log.max.snapshot.interval.ms", "The maximum time from a metadata change to the next snapshot, in milliseconds; 0 disables \
     time-based snapshots."),
    ("metadata.log.segment.bytes", "The size at which a new metadata log segment is rolled, in bytes."),
    ("metadata.log.segment.ms", "The age, by record timestamps, at which a new metadata log segment is rolled, in milliseconds; -1 \
     for no limit."),
    ("metadata.max.retention.bytes", "The maximum combined size of the metadata log and its snapshots, in bytes; -1 for no limit. Old \
     snapshots and the log below them are deleted oldest first. The latest snapshot is always kept."),
    ("metadata.max.retention.ms", "How long a metadata snapshot and the log up to the next snapshot are kept, in milliseconds; -1 \
     for no limit. The latest snapshot is always kept."),
    ("node.id", "The id of this node in its cluster."),
    ("num.io.threads", "Threads that serve requests."),
    ("num.network.threads", "Threads that read and write sockets."),
    ("num.partitions", "The default partition count of new topics."),
    ("num.recovery.threads.per.data.dir", "Threads per log directory that recover logs at startup."),
    ("num.replica.alter.log.dirs.threads", "Threads that move replicas between log directories. Each directory receives one replica at a time."),
    ("num.replica.fetchers", "The number of fetchers that replicate from each leader, up to 64. Each has its own connection."),
    ("offset.metadata.max.bytes", "The maximum size of the metadata stored with a committed offset, in bytes."),
    ("offsets.commit.timeout.ms", "The maximum time that an offset commit waits for all in-sync replicas, in milliseconds."),
    ("offsets.retention.check.interval.ms", "How often committed offsets are checked for expiration, in milliseconds."),
    ("offsets.retention.minutes", "How long committed offsets are kept after their group becomes empty, or after the commit if the \
     group never had members, in minutes."),
    ("offsets.topic.compression.codec", "The compression codec of the offsets topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."),
    ("offsets.topic.num.partitions", "The partition count with which the offsets topic is created."),
    ("offsets.topic.replication.factor", "The replication factor with which the offsets topic is created. If unset, it is 3, or the number \
     of brokers if there are still fewer 30 seconds after startup, and the topic then grows to 3 as brokers join."),
    ("offsets.topic.segment.bytes", "The segment size of the offsets topic, in bytes."),
    ("process.roles", "The roles of this process: broker, controller, or both."),
    (
        "producer.id.expiration.check.interval.ms",
        "How often the broker checks for expired producer ids, in milliseconds.",
    ),
    (
        "producer.id.expiration.ms",
        "How long a partition keeps the state of an inactive idempotent producer, in milliseconds.",
    ),
    ("queued.max.request.bytes", "The maximum total size of in-flight requests over all connections, in bytes; -1 lets the broker \
     choose."),
    ("queued.max.requests", "The maximum number of queued requests."),
    ("quota.window.num", "The number of windows over which client quotas are measured, including the current one."),
    ("quota.window.size.seconds", "The length of a client quota window, in seconds."),
    ("remote.fetch.max.wait.ms", "How long a fetch waits for the object store. The read continues afterwards, and the \
     next fetch gets its result."),
    ("remote.log.manager.copy.max.bytes.per.second", "The rate at which a broker copies segments to the object store, on \
     average."),
    ("remote.log.manager.fetch.max.bytes.per.second", "The rate at which a broker serves records from the object store, \
     on average."),
    ("remote.log.manager.task.interval.ms", "How often the retention of tiered topics is checked. A new segment is \
     copied within a second in any case."),
    ("remote.log.storage.manager.class.name", "The plugin with which Apache Kafka has stored segments. Tidemark reads \
     the layouts of Aiven's plugin and of LocalTieredStorage."),
    ("remote.log.storage.system.enable", "Whether the directory of Kafka's LocalTieredStorage is the object store. \
     tidemark.remote.storage.url needs no such switch."),
    ("replica.alter.log.dirs.io.max.bytes.per.second", "The maximum rate of replica moves between log directories, in bytes per second."),
    ("replica.fetch.max.bytes", "The maximum number of bytes that a follower fetches per partition in one request."),
    ("replica.fetch.min.bytes", "How many bytes a follower's fetch waits for."),
    ("replica.fetch.response.max.bytes", "The maximum number of bytes that a follower fetches in one request."),
    ("replica.fetch.wait.max.ms", "How long a follower's fetch waits for new records, in milliseconds."),
    ("replica.high.watermark.checkpoint.interval.ms", "How often high watermarks are checkpointed, in milliseconds."),
    ("replica.lag.time.max.ms", "How long a follower may lag before it is removed from the ISR, in milliseconds."),
    ("replica.selector.class", "Whether consumers are sent to a replica in their own rack: RackAwareReplicaSelector or LeaderSelector of org.apache.kafka.common.replica."),
    ("replica.socket.receive.buffer.bytes", "The receive buffer size of a follower's connections to leaders, in bytes. If it is not set, or -1, \
     the kernel adjusts the size."),
    ("replication.quota.window.num", "The number of windows over which replication quotas are measured, including the current one."),
    ("replication.quota.window.size.seconds", "The length of a replication quota window, in seconds."),
    ("request.timeout.ms", "How long the broker waits for the response to a request that it sent, in milliseconds."),
    ("rlmm.config.remote.log.metadata.topic.min.isr", "The min.insync.replicas of a new __remote_log_metadata. By \
     default 2 if it has three or more replicas, and otherwise 1."),
    ("rlmm.config.remote.log.metadata.topic.num.partitions", "The number of partitions of a new \
     __remote_log_metadata."),
    ("rlmm.config.remote.log.metadata.topic.replication.factor", "The replication factor of a new __remote_log_metadata. \
     If unset, it is chosen and grows as for the offsets topic."),
    ("rsm.config.compression.enabled", "Whether Aiven's plugin has compressed the remote segments. A node with an object \
     store then does not start."),
    ("rsm.config.dir", "The directory of Kafka's LocalTieredStorage."),
    ("rsm.config.encryption.enabled", "Whether Aiven's plugin has encrypted the remote segments. A node with an object \
     store then does not start."),
    ("rsm.config.key.prefix", "The prefix of the objects of Aiven's plugin. A node with an \
     object store starts only if that is the store's directory."),
    ("rsm.config.segment.format", "The format in which Aiven's plugin has stored the remote segments. A node with an \
     object store starts only with kafka."),
    ("sasl.enabled.mechanisms", "The mechanisms of SASL listeners: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER. GSSAPI is not \
     supported."),
    ("sasl.jaas.config", "The JAAS entry of one listener and mechanism: the users of PLAIN, and this node's own login."),
    ("sasl.kerberos.min.time.before.relogin", "The minimum time between two Kerberos logins, in milliseconds."),
    ("sasl.kerberos.ticket.renew.jitter", "The random share that is added to the renewal time of a Kerberos ticket."),
    ("sasl.kerberos.ticket.renew.window.factor", "The share of a Kerberos ticket's lifetime after which it is renewed."),
    ("sasl.mechanism.controller.protocol", "The SASL mechanism with which this node logs in to controllers."),
    ("sasl.mechanism.inter.broker.protocol", "The SASL mechanism with which this broker logs in to other brokers."),
    ("sasl.oauthbearer.allow.unverified.audience", "Whether tokens for any audience are accepted if no audience is expected."),
    ("sasl.oauthbearer.allow.unverified.issuer", "Whether tokens that name any issuer are accepted if no issuer is expected."),
    ("sasl.oauthbearer.client.credentials.client.id", "The client id with which this node requests its own OAuth token."),
    ("sasl.oauthbearer.client.credentials.client.secret", "The client secret with which this node requests its own OAuth token."),
    ("sasl.oauthbearer.clock.skew.seconds", "The tolerated difference between the clocks of the token issuer and this node, in \
     seconds."),
    ("sasl.oauthbearer.expected.audience", "The audiences of which a token must name one. OAUTHBEARER requires it, unless \
     sasl.oauthbearer.allow.unverified.audience is true."),
    ("sasl.oauthbearer.expected.issuer", "The issuer that a token must name. OAUTHBEARER requires it, unless \
     sasl.oauthbearer.allow.unverified.issuer is true."),
    ("sasl.oauthbearer.jwks.endpoint.refresh.ms", "How often the issuer's keys are read again, in milliseconds."),
    ("sasl.oauthbearer.jwks.endpoint.url", "The file:, http: or https: URL of the issuer's keys. OAUTHBEARER requires it."),
    ("sasl.oauthbearer.scope", "The scope with which this node requests its own OAuth token."),
    ("sasl.oauthbearer.sub.claim.name", "The claim of a token that gives the principal's name."),
    ("sasl.oauthbearer.token.endpoint.url", "The URL from which this node gets its own OAuth token."),
    ("sasl.server.max.receive.size", "The maximum size of a request before a SASL login is complete, in bytes."),
    ("security.inter.broker.protocol", "The security protocol between brokers, which selects the listener if inter.broker.listener.name \
     is not set."),
    ("share.coordinator.snapshot.update.records.per.snapshot", "How many updates of a share-partition's state follow each snapshot."),
    ("share.coordinator.state.topic.min.isr", "The minimum ISR size of the share group state topic."),
    ("share.coordinator.state.topic.num.partitions", "The number of partitions of the share group state topic."),
    ("share.coordinator.state.topic.prune.interval.ms", "The longest interval at which the share coordinator deletes the records that it no longer needs, in milliseconds."),
    ("share.coordinator.state.topic.replication.factor", "The replication factor of the share group state topic."),
    ("share.coordinator.state.topic.segment.bytes", "The segment size of the share group state topic."),
    ("share.coordinator.write.timeout.ms", "How long the share coordinator waits for a commit, in milliseconds."),
    ("socket.listen.backlog.size", "How many connections wait to be accepted."),
    ("socket.receive.buffer.bytes", "The receive buffer size of accepted connections, in bytes. If it is not set, or -1, the kernel \
     adjusts the size."),
    ("socket.request.max.bytes", "The maximum size of a request, in bytes. A larger request closes its connection."),
    ("socket.send.buffer.bytes", "The send buffer size of accepted connections, in bytes. If it is not set, or -1, the kernel \
     adjusts the size."),
    ("ssl.allow.dn.changes", "Whether a new certificate may have another subject than the one that it replaces."),
    ("ssl.allow.san.changes", "Whether a new certificate may lack alternative names of the one that it replaces."),
    ("ssl.cipher.suites", "The enabled TLS cipher suites; empty for all that Tidemark has."),
    ("ssl.client.auth", "Whether clients present a certificate: none, requested or required. A SASL_SSL listener reads it only with the \
     listener's prefix."),
    ("ssl.enabled.protocols", "The enabled TLS versions."),
    ("ssl.endpoint.identification.algorithm", "With https, this node checks the host name in the certificates of other nodes. Empty \
     turns the check off."),
    ("ssl.key.password", "The password of the private key. Defaults to the keystore's password."),
    ("ssl.keystore.certificate.chain", "The certificate chain as PEM text, in place of a keystore file."),
    ("ssl.keystore.key", "The private key as PEM text, in place of a keystore file."),
    ("ssl.keystore.location", "The file with this node's private key and certificate chain."),
    ("ssl.keystore.password", "The password of the keystore."),
    ("ssl.keystore.type", "The format of the keystore: JKS, PKCS12 or PEM. Tidemark detects it from the contents."),
    ("ssl.principal.mapping.rules", "The rules that turn the subject of a client certificate into a principal's name."),
    ("ssl.truststore.certificates", "The trusted certificates as PEM text, in place of a truststore file."),
    ("ssl.truststore.location", "The file with the trusted certificates."),
    ("ssl.truststore.password", "The password of the truststore."),
    ("ssl.truststore.type", "The format of the truststore: JKS, PKCS12 or PEM. Tidemark detects it from the contents."),
    ("super.users", "The principals that no ACL restricts, separated by semicolons."),
    ("telemetry.max.bytes", "The maximum size of the metrics that a client pushes at a time, in bytes, also after decompression."),
    ("tidemark.balancer.decommissioned.brokers", "The brokers whose replicas the balancer moves to others. tidemark cluster \
        decommission sets it."),
    ("tidemark.balancer.disk.limit.percent", "The usage of a disk above which the balancer moves replicas away from it."),
    ("tidemark.balancer.enable", "Whether the controller rebuilds lost replicas, and balances racks, disks, bytes and leaders."),
    ("tidemark.balancer.interval.ms", "The time between the balancer's plans while nothing moves and no broker changes."),
    ("tidemark.balancer.join.delay.ms", "The time for which a broker must be online before its leaders return, and before balancing \
        continues."),
    ("tidemark.balancer.maintenance.brokers", "The brokers that lead no partition. tidemark cluster maintenance sets it."),
    ("tidemark.balancer.moves.per.broker", "The copies that one broker sends and receives at a time for the balancer. Eight small ones \
        count as one."),
    ("tidemark.balancer.rebuild.delay.ms", "The time for which a broker or a log directory must be offline before the balancer \
        rebuilds its replicas."),
    ("tidemark.balancer.rebuild.max.offline.percent", "The share of the brokers that may be offline while the balancer rebuilds \
        replicas. One broker always may."),
    ("tidemark.balancer.run.once", "Whether the balancer runs until it has nothing to do. tidemark cluster balance --execute sets \
        it."),
    ("tidemark.balancer.running.moves", "The moves that the balancer has started. Only the controller sets it."),
    ("tidemark.balancer.throttle.bytes.per.second", "The rate at which one broker sends, and receives, the copies of the balancer's \
        moves."),
    ("tidemark.balancer.tolerance.bytes", "The deviation from the mean bytes that the balancer always tolerates."),
    ("tidemark.balancer.tolerance.percent", "The deviation from the mean bytes, replicas or leaders at which balancing begins. It \
        continues to half of that."),
    ("tidemark.cluster.id", "The cluster id with which a new log directory is formatted. A random id is generated if unset."),
    ("tidemark.connect.url", "The REST address of the Kafka Connect cluster that the console shows. It may contain a user and a password."),
    ("tidemark.default.truststore.location", "The truststore for listeners and OAuth endpoints that have none, in place of the \
     system's certificate authorities. Defaults to javax.net.ssl.trustStore in KAFKA_OPTS."),
    ("tidemark.default.truststore.password", "The password of tidemark.default.truststore.location."),
    ("tidemark.delete.internal.topics.enable", "Whether this controller lets a client delete a topic that the cluster depends on, \
     such as __consumer_offsets or _schemas, as Apache Kafka does."),
    ("tidemark.disk.reserve.bytes", "Disk space that records may not use, so that offset commits, deletion and a restart work on a \
     full disk. -1 is a sixteenth of the disk, from 8 to 512 MiB, and at most an eighth. 0 turns the reserve off."),
    ("tidemark.fetch.session.memory.bytes", "Memory for consumers' fetch sessions. Followers have a separate budget of the same size."),
    ("tidemark.group.metadata.max.bytes", "The maximum total size of member metadata and assignments over all groups on a broker, in bytes."),
    ("tidemark.http.allowed.hosts", "More names by which HTTP clients may address this node: host names, *.domain or *."),
    ("tidemark.http.console.enable", "Whether broker listeners serve the web console."),
    ("tidemark.http.enable", "Whether broker listeners serve HTTP besides the probes and /metrics."),
    ("tidemark.http.listeners", "More ports for HTTP, as NAME://host:port. Each has the security of the Kafka listener NAME."),
    ("tidemark.http.max.request.bytes", "The maximum size of the body of an HTTP request, in bytes."),
    ("tidemark.http.memory.bytes", "Memory for the bodies of HTTP requests. Responses that clients have not read yet have a separate \
     budget of the same size."),
    ("tidemark.http.metrics.acl.enable", "What /metrics gives a client of a PLAINTEXT listener that lacks Describe on the cluster: nothing if true, and all series if false. If it is not set, the client gets no series of a topic or group that it may not describe."),
    ("tidemark.jaas.file", "A JAAS file with a KafkaServer section, for listeners without sasl.jaas.config. Defaults to \
     java.security.auth.login.config in KAFKA_OPTS."),
    (
        "tidemark.journal.bytes",
        "The maximum size of the write-ahead journal, which makes small appends to many partitions durable \
         with one fsync. With 0, the broker fsyncs each partition's segment instead.",
    ),
    ("tidemark.journal.linger.ms", "The time from one fsync of the journal to the next while small appends arrive steadily and \
     the CPU or the disk delays them, in milliseconds. The journal does not wait for clients that wait for it. \
     0 turns the delay off."),
    ("tidemark.pending.memory.bytes", "Memory for requests that wait for their responses. Followers have a separate budget of the same size."),
    ("tidemark.proxy.excluded.hosts", "The OAuth hosts that are reached without a proxy, separated by a vertical bar. A name may \
     start or end with *. Defaults to http.nonProxyHosts in KAFKA_OPTS and the loopback names."),
    ("tidemark.proxy.http", "The HOST:PORT of the proxy for http: OAuth URLs. Defaults to http.proxyHost in KAFKA_OPTS."),
    ("tidemark.proxy.https", "The HOST:PORT of the proxy for https: OAuth URLs. Defaults to https.proxyHost in KAFKA_OPTS."),
    (
        "tidemark.recovery.point.bytes",
        "A shard checkpoints its recovery points early after it has fsynced this many bytes. This \
         roughly bounds the data per shard to recover at startup, besides that in the journal.",
    ),
    ("tidemark.remote.cache.bytes", "Memory for the chunks and indexes that were last read from the object store."),
    ("tidemark.remote.storage.accept.history", "Makes a restored or moved cluster the owner of its object store, if the \
     store is at this ID:GENERATION. `tidemark status` prints the value."),
    ("tidemark.remote.storage.access.key.id", "The ID of the S3 access key. Without it, the credentials come from the \
     environment or the platform."),
    ("tidemark.remote.storage.endpoint", "The URL of the object store's server, if it is not the provider's own."),
    ("tidemark.remote.storage.on.demand", "Whether the object store is a directory that the first tiered topic creates."),
    ("tidemark.remote.storage.options", "Further options of the bucket's client, as NAME=VALUE pairs with spaces between \
     them."),
    ("tidemark.remote.storage.region", "The region of the S3 bucket."),
    ("tidemark.remote.storage.secret.access.key", "The secret of the S3 access key."),
    ("tidemark.remote.storage.url", "The object store of tiered storage: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, \
     az://CONTAINER/PREFIX or file:///PATH. Every node needs the same one."),
    ("tidemark.response.memory.bytes", "Memory for responses that clients have not read yet. Followers have a separate budget of the same \
     size."),
    ("tidemark.schema.registry.enable", "Whether this broker serves the schema registry. With false, it never reads or writes _schemas \
     on its own behalf."),
    ("tidemark.scrub.bytes.per.second", "The rate at which the scrub reads segments to find corruption. 0 turns the scrub off."),
    ("tidemark.scrub.interval.ms", "The time from the end of one pass of the scrub to the start of the next, in milliseconds."),
    ("tidemark.set.aside.bytes", "Disk space for the records that replicas set aside because their leader lacks them. \
     -1 is a tenth of the disk."),
    ("tidemark.shards", "The number of tasks that own partitions; 0 means one per core."),
    ("tidemark.tail.cache.bytes", "How many bytes of the newest records are kept in memory for consumers."),
    ("tidemark.transaction.metadata.max.bytes", "Memory for transactional ids and the partitions of their transactions on a broker, in \
     bytes. New ids are rejected at three quarters of it."),
    ("tidemark.write.buffer.bytes", "Memory in which a busy broker collects the appends of durable topics into larger writes, in bytes; \
     0 turns that off."),
    ("tidemark.write.buffer.min.rate", "The appends per second from which a shard uses the write buffer. Each 64 KiB counts as another \
     append."),
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "How often Kafka checks for timed-out transactions, in milliseconds."),
    ("transaction.max.timeout.ms", "The largest transaction timeout that a producer may request, in milliseconds."),
    ("transaction.partition.verification.enable", "Whether a leader checks with the transaction coordinator that its partition is in a \
     transaction before the transaction's first write."),
    ("transaction.remove.expired.transaction.cleanup.interval.ms", "How often the broker checks for expired transactional ids, in \
     milliseconds."),
    ("transaction.state.log.load.buffer.size", "The read size with which Kafka loads the transaction state topic, in bytes."),
    ("transaction.state.log.min.isr", "The min.insync.replicas with which the transaction state topic is created. If unset, it is 1 for a \
     topic with fewer than three replicas."),
    ("transaction.state.log.num.partitions", "The partition count with which the transaction state topic is created."),
    ("transaction.state.log.replication.factor", "The replication factor with which the transaction state topic is created. If unset, it \
     is chosen and grows as for the offsets topic."),
    ("transaction.state.log.segment.bytes", "The segment size of the transaction state topic, in bytes."),
    ("transactional.id.expiration.ms", "How long an unused transactional id is kept, in milliseconds."),
];

#[cfg(test)]
#[path = "documentation_test.rs"]
mod tests;
