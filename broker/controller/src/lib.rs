//! Cluster metadata: decide records, replay records, image.
//!
//! ```text
//!   request ──► decide (on the speculative image) ──► Decision { records, reply }
//!                                                        │ appended to __cluster_metadata
//!                                                        ▼
//!   ClusterImage ◄── replay(record) ── the log, in order, the same on every node
//! ```
//!
//! [`Controller`] holds both images of the active controller: *committed*, which readers and brokers see, and
//! *speculative*, which also has what was appended and not yet committed, and which decisions are made on. A reply
//! waits until its records are committed; a resignation throws the speculative image away. On every other node
//! the two are one.
//!
//! [`ClusterImage`] changes only by replay, and is made of persistent maps: a clone costs nothing and is what
//! readers, undo and [`ClusterImage::changes_since`] are built on; [`ClusterImage::records`] is what a snapshot of
//! the log holds. Nothing in this crate reads a clock, draws a random number or waits.
//!
//! What the active controller knows and never writes is who is alive ([`Controller::heartbeat`],
//! [`Controller::expire`]): it is lost with the leadership, and the next controller begins anew.
//!
//! **What is finalized, and why** ([`features`]): `metadata.version` 4.3-IV0, because the records are written as
//! Kafka 4.3 writes them, and `eligible.leader.replicas.version` 1, because elections know eligible leader replicas
//! (KIP-966); a log that began without that feature goes on without it until somebody asks for it. No other feature,
//! because a finalized feature is a promise to clients: not `transaction.version` (there are no transactions), nor
//! `group.version`, `share.version` or `streams.version` (groups are of the classic protocol, which needs none).
//! `kraft.version` is not a record of this log but of the quorum's.

mod activation;
mod alter_configs;
mod alter_quotas;
mod brokers;
mod controller;
mod decision;
pub mod features;
mod image;
mod partitions;
mod producer_ids;
#[cfg(test)]
#[path = "scene_test.rs"]
mod scene;
mod settings;
mod topics;
mod update_features;

pub use alter_configs::{AlterConfigs, AlteredConfig, AlteredResource};
pub use alter_quotas::{AlterQuotas, AlteredQuotas};
pub use brokers::heartbeat::{Heartbeat, HeartbeatReply};
pub use brokers::registration::{BrokerRegistration, ControllerRegistration};
pub use controller::{Controller, Due};
pub use decision::{Atomicity, Decision, RECORDS_MAX, Reason, Refusal};
pub use image::broker::{Broker, ControllerNode, FeatureRange, NodeEndpoint};
pub use image::configs::{ConfigResource, ResourceKind};
pub use image::delta::{Changes, Fate, PartitionChange};
pub use image::quotas::{Allowance, EntityKind, QuotaEntity, Quotas};
pub use image::replay::ReplayError;
pub use image::topic::{LeaderRecovery, Partition, Topic};
pub use image::{ClusterImage, Transaction};
pub use partitions::alter_partition::{AlterOutcome, AlterPartition, AlterPartitions, AlteredPartition};
pub use partitions::elect_leaders::{BALANCE_MAX, ElectLeaders, ElectionKind, ElectionOutcomes};
pub use partitions::lost_replicas::{LoseReplicas, LossOutcome};
pub use partitions::reassign_partitions::{ReassignPartitions, ReassignedPartition, ReassignmentOutcomes};
pub use partitions::unclean_recovery::Recovery;
pub use producer_ids::{PRODUCER_ID_BLOCK_SIZE, ProducerIdBlock};
pub use settings::Settings;
pub use topics::create_partitions::{CreatePartitions, MorePartitions, PartitionsOutcome};
pub use topics::create_topics::{
    CreateTopics, CreatedTopic, NewTopic, PARTITIONS_MAX, ReplicaAssignment, TopicDraws, TopicOutcome,
};
pub use topics::delete_topics::{DeletedTopic, TopicToDelete};
pub use topics::mutation_quota::Permits;
pub use topics::topic_name::{INTERNAL_TOPICS, METADATA_TOPIC, check_topic_name};
pub use update_features::{Direction, FeatureUpdate, UpdateFeatures};
