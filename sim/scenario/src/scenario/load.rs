//! The `[load]` table of a scenario file, and the sampling of clients from it.

use crate::scenario::distribution::{PERCENT, Range, some_of};
use crate::scenario::workload::{ClientKind, ClientSpec, Codec, Hostility, StartAt};
use serde::Deserialize;
use sim_runtime::random::Stream;

/// The codecs that a producer draws from. No compression has twice the weight.
const CODECS: [Codec; 6] = [Codec::None, Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Load {
    /// Operations per second, over all clients.
    per_s: Range,
    producers: Range,
    /// Idempotent producers, which retry.
    #[serde(alias = "writers")]
    idempotent_producers: Range,
    /// Idempotent producers that also resend a batch after many later batches have been written.
    #[serde(alias = "repeaters")]
    duplicate_producers: Range,
    /// Consumers that follow their partitions' leaders.
    #[serde(alias = "readers")]
    client_consumers: Range,
    /// Consumers that must detect the truncation of records they have read.
    #[serde(alias = "witnesses")]
    truncation_detectors: Range,
    /// Members of consumer groups, and how many groups they share.
    members: Range,
    groups: Range,
    /// Mean time for which a member runs normally.
    member_life_ms: Range,
    /// Clients that fetch groups' committed offsets.
    #[serde(alias = "overseers")]
    offset_monitors: Range,
    /// Clients that commit for groups that they have left.
    #[serde(alias = "stragglers")]
    zombie_committers: Range,
    /// Clients that commit offsets for topics that they delete and recreate.
    #[serde(alias = "renewers")]
    topic_recreators: Range,
    consumers: Range,
    /// Percentage of consumers that fetch from any replica.
    any_replica_percent: u32,
    listers: Range,
    #[serde(alias = "creators")]
    topic_admins: Range,
    /// Clients that delete records.
    deleters: Range,
    /// Clients that reassign partitions.
    #[serde(alias = "movers")]
    reassigners: Range,
    /// Clients that change topic configs.
    #[serde(alias = "tuners")]
    config_admins: Range,
    hostile: Range,
    batch_records: Range,
    value_bytes: Range,
    timeout_ms: Range,
    /// An idempotent producer's delivery timeout. Its request timeout is half of this.
    #[serde(alias = "delivery_ms")]
    delivery_timeout_ms: Range,
    /// Percentage of seeds in which producers sometimes send invalid batches.
    broken_percent: u32,
    /// Maximum number of topics per creator; `creator_gap_ms` is the mean time between its operations.
    creator_topics: Range,
    creator_gap_ms: Range,
    /// Percentage of a creator's operations that delete a topic.
    creator_deletes_percent: u32,
    /// Percentage of a creator's operations that add a partition.
    creator_grows_percent: u32,
}

impl Default for Load {
    fn default() -> Load {
        Load {
            per_s: Range(100, 100),
            producers: Range(1, 4),
            idempotent_producers: Range(0, 0),
            duplicate_producers: Range(0, 0),
            client_consumers: Range(0, 0),
            truncation_detectors: Range(0, 0),
            members: Range(0, 0),
            groups: Range(1, 2),
            member_life_ms: Range(1_000, 20_000),
            offset_monitors: Range(0, 0),
            zombie_committers: Range(0, 0),
            topic_recreators: Range(0, 0),
            consumers: Range(1, 4),
            any_replica_percent: 0,
            listers: Range(0, 1),
            topic_admins: Range(0, 1),
            deleters: Range(0, 0),
            reassigners: Range(0, 0),
            config_admins: Range(0, 0),
            hostile: Range(0, 0),
            batch_records: Range(1, 30),
            value_bytes: Range(1, 2000),
            timeout_ms: Range(500, 10_000),
            delivery_timeout_ms: Range(1_000, 10_000),
            broken_percent: 40,
            creator_topics: Range(1, 10),
            creator_gap_ms: Range(500, 3000),
            creator_deletes_percent: 0,
            creator_grows_percent: 0,
        }
    }
}

impl Load {
    pub(super) fn sample(&self, stream: &dyn Fn(&str) -> Stream) -> Vec<ClientSpec> {
        let mut counts = stream("clients");
        let per_s = self.per_s.sample(&mut counts).max(1);
        let mut kinds = vec![
            ("p", self.producers.sample(&mut counts)),
            ("c", self.consumers.sample(&mut counts)),
            ("l", self.listers.sample(&mut counts)),
            ("n", self.topic_admins.sample(&mut counts)),
            ("h", self.hostile.sample(&mut counts)),
        ];
        let broken = counts.chance(self.broken_percent * PERCENT);
        kinds.push(("w", self.idempotent_producers.sample(&mut counts)));
        kinds.push(("r", self.client_consumers.sample(&mut counts)));
        kinds.push(("a", self.duplicate_producers.sample(&mut counts)));
        kinds.push(("m", self.members.sample(&mut counts)));
        kinds.push(("o", self.offset_monitors.sample(&mut counts)));
        kinds.push(("s", self.zombie_committers.sample(&mut counts)));
        let groups = self.groups.sample(&mut counts).max(1) as u32;
        kinds.push(("d", self.deleters.sample(&mut counts)));
        kinds.push(("v", self.reassigners.sample(&mut counts)));
        kinds.push(("g", self.config_admins.sample(&mut counts)));
        kinds.push(("e", self.truncation_detectors.sample(&mut counts)));
        kinds.push(("k", self.topic_recreators.sample(&mut counts)));
        // Producers and consumers share the configured load. The other clients are comparatively slow.
        let busy = (kinds[0].1 + kinds[1].1 + kinds[5].1 + kinds[6].1).max(1);
        let gap_us = 1_000_000 * busy / per_s;
        let mut clients = Vec::new();
        for (prefix, count) in kinds {
            for n in 1..=count {
                let name = format!("{prefix}{n}");
                let mut own = stream(&format!("client/{name}"));
                let kind = match prefix {
                    "m" => self.member((n as u32 - 1) % groups + 1, &mut own),
                    "o" => ClientKind::OffsetMonitor { groups },
                    _ => self.kind(prefix, n as u32, broken, &mut own),
                };
                let gap_us = match prefix {
                    "p" | "c" | "w" | "r" => gap_us,
                    "a" => own.between(5_000, 50_000),
                    "e" => own.between(50_000, 500_000),
                    "m" => Range(1, 200_000).sample_log(&mut own),
                    "o" | "k" => own.between(20_000, 500_000),
                    "v" | "g" => own.between(100_000, 3_000_000),
                    "n" => own.between(1000 * self.creator_gap_ms.0, 1000 * self.creator_gap_ms.1),
                    _ => own.between(500_000, 3_000_000),
                };
                let burst = [1, 1, 4, 20][own.index(4)];
                clients.push(ClientSpec { name, gap_us, burst, operations_max: None, kind });
            }
        }
        clients
    }

    fn kind(&self, prefix: &str, number: u32, broken: bool, own: &mut Stream) -> ClientKind {
        match prefix {
            "p" => self.producer(number, broken, own),
            "w" => self.writer(number, own),
            "a" => ClientKind::DuplicateProducer {
                number: REPEATERS_FROM + number,
                unanswered: one_of(own, &[1, 5, 12, 30]) as u32,
                late_percent: Range(5, 50).sample(own) as u32,
                batch_records: Range(1, 4).sample(own) as u32,
                value_bytes: Range(1, 200).sample_log(own) as u32,
                timeout_ms: self.timeout_ms.sample_log(own),
                first_sequence: 0,
                epoch: 0,
            },
            "r" => ClientKind::Reader {
                partitions: Range(1, 6).sample(own) as u32,
                max_bytes: Range(1, 1 << 20).sample_log(own) as u32,
                max_wait_ms: one_of(own, &[0, 10, 500]) as u32,
                poll_records: Range(1, 500).sample_log(own) as u32,
            },
            "e" => ClientKind::TruncationDetector {
                max_bytes: Range(1, 1 << 16).sample_log(own) as u32,
                polls: Range(1, 50).sample_log(own) as u32,
            },
            "c" => ClientKind::Consumer {
                start: [StartAt::Any, StartAt::Earliest, StartAt::Latest, StartAt::Random][own.index(4)],
                max_bytes: Range(1, 1 << 20).sample_log(own) as u32,
                max_wait_ms: one_of(own, &[0, 10, 500, 2000]) as u32,
                polls: Range(1, 200).sample_log(own) as u32,
                partitions: one_of(own, &[1, 1, 3]) as u32,
                any_replica: own.chance(self.any_replica_percent * PERCENT),
            },
            "s" => ClientKind::ZombieCommitter,
            "k" => ClientKind::TopicRecreator,
            "l" => ClientKind::Lister,
            "g" => ClientKind::ConfigAdmin,
            "d" => ClientKind::Deleter,
            "v" => ClientKind::Reassigner { cancels_percent: Range(0, 30).sample(own) as u32 },
            "n" => ClientKind::Creator {
                topics: self.creator_topics.sample(own) as u32,
                deletes_percent: self.creator_deletes_percent,
                grows_percent: self.creator_grows_percent,
            },
            _ => ClientKind::Hostile {
                tricks: some_of(
                    own,
                    &[
                        Hostility::Silence,
                        Hostility::Noise,
                        Hostility::HalfFrame,
                        Hostility::HugeLength,
                        Hostility::RandomBody,
                        Hostility::NeverReads,
                        Hostility::HangUp,
                    ],
                ),
            },
        }
    }

    fn producer(&self, number: u32, broken: bool, own: &mut Stream) -> ClientKind {
        ClientKind::Producer {
            number,
            acks: [-1, -1, -1, 1, 0][own.index(5)],
            in_flight: one_of(own, &[1, 1, 2, 5]) as u32,
            partitions: one_of(own, &[1, 1, 3]) as u32,
            batch_records: self.batch_records.sample_log(own) as u32,
            value_bytes: self.value_bytes.sample_log(own) as u32,
            codecs: some_of(own, &CODECS),
            broken_ppm: if broken { own.between(1, 10 * u64::from(PERCENT)) as u32 } else { 0 },
            timeout_ms: self.timeout_ms.sample_log(own),
        }
    }

    fn writer(&self, number: u32, own: &mut Stream) -> ClientKind {
        ClientKind::Writer {
            number: WRITERS_FROM + number,
            in_flight: one_of(own, &[1, 2, 5, 5]) as u32,
            unanswered: Range(1, 200).sample_log(own) as u32,
            batch_bytes: Range(1, 16_384).sample_log(own) as u32,
            linger_ms: one_of(own, &[0, 0, 5, 50]),
            value_bytes: self.value_bytes.sample_log(own) as u32,
            codec: CODECS[own.index(CODECS.len())],
            delivery_ms: self.delivery_timeout_ms.sample_log(own),
        }
    }

    fn member(&self, group: u32, own: &mut Stream) -> ClientKind {
        let session_ms = Range(500, 6_000).sample_log(own);
        ClientKind::Member {
            group,
            cooperative: own.chance(50 * PERCENT),
            named: own.chance(20 * PERCENT),
            session_ms,
            poll_interval_ms: Range(1_000, 6_000).sample_log(own),
            poll_records: Range(1, 500).sample_log(own) as u32,
            commit_polls: [0, 1, 1, 3, 20][own.index(5)],
            life_ms: self.member_life_ms.sample_log(own),
        }
    }
}

fn one_of(stream: &mut Stream, items: &[u64]) -> u64 {
    *stream.pick(items).expect("the list is not empty")
}

/// First producer number of idempotent producers, which keeps their values distinct from those of other
/// producers.
const WRITERS_FROM: u32 = 1_000;

/// First producer number of duplicate producers.
const REPEATERS_FROM: u32 = 2_000;
