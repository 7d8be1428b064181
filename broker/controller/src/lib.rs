//! The controller's state machine: turns requests into metadata records, and replays records into an image.
//!
//! ```text
//!   request ──► decide (on the speculative image) ──► Decision { records, reply }
//!                                                        │ appended to __cluster_metadata
//!                                                        ▼
//!   ClusterImage ◄── replay(record) ── the log, in order, the same on every node
//! ```
//!
//! [`Controller`] holds two images. Readers and brokers see the *committed* image. The active controller
//! makes decisions on the *speculative* image, which also includes uncommitted records. A reply waits until
//! its records are committed, and resigning discards the speculative image. On a standby, the two images are
//! equal.
//!
//! [`ClusterImage`] changes only by replay. Its persistent maps make clones cheap, which readers, rollback
//! and [`ClusterImage::changes_since`] rely on. [`ClusterImage::records`] gives the contents of a snapshot.
//! Nothing in this crate reads a clock, generates random numbers or blocks.
//!
//! Broker sessions ([`Controller::heartbeat`], [`Controller::expire`]) exist only in the active controller's
//! memory. A new controller starts new sessions.
//!
//! **Finalized features** ([`features`]). `metadata.version` is 4.3-IV0, because records are written in Kafka
//! 4.3's format. `eligible.leader.replicas.version` is 1, because elections use the ELR (KIP-966). A log that
//! started without that feature keeps it off until an operator enables it. The same holds for
//! `transaction.version`, which is 2 in a new cluster (KIP-890), and for `group.version` (KIP-848),
//! `share.version` (KIP-932) and `streams.version` (KIP-1071), which are 1.
//!
//! No other feature is finalized, because clients would rely on it. `kraft.version` is stored by the
//! quorum, not in metadata records.

mod activation;
mod alter_configs;
mod alter_quotas;
mod balancing;
mod brokers;
mod controller;
mod decision;
pub mod features;
#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
mod image;
mod partitions;
mod producer_ids;
mod security;
mod settings;
mod topics;
mod update_features;

pub use alter_configs::{AlterConfigs, AlteredConfig, AlteredResource};
pub use alter_quotas::{AlterQuotas, AlteredQuotas};
pub use balancing::{
    BalancerMemory, BalancerRound, BalancerStatus, DirectoryReport, DirectoryRequest, PlannedChange,
    RoundInput, RoundOutcome, plan_round,
};
pub use brokers::directories::marks_incomplete_replica;
pub use brokers::heartbeat::{BrokerHeartbeat, HeartbeatReply};
pub use brokers::registration::{BrokerRegistration, ControllerRegistration};
pub use controller::{Controller, TimedAction};
pub use decision::{ApiError, Atomicity, Decision, RECORDS_MAX, Reason};
pub use image::acls::{AclFilter, AclVerdict, Acls, PatternFilter};
pub use image::broker::{Broker, ControllerNode, FeatureRange, NodeEndpoint};
pub use image::config_copies::is_config_copy;
pub use image::configs::{ConfigResource, ResourceKind};
pub use image::credentials::scram_record;
pub use image::delta::{Changes, PartitionChange, ReplicaChange};
pub use image::quotas::{Allowance, EntityKind, QuotaEntity, Quotas};
pub use image::replay::ReplayError;
pub use image::topic::{LeaderRecovery, Partition, Topic};
pub use image::{ClusterImage, Transaction};
pub use partitions::alter_partition::{AlterOutcome, AlterPartition, AlterPartitions, AlteredPartition};
pub use partitions::assign_directories::AssignDirectories;
pub use partitions::elect_leaders::{ElectLeaders, ElectionKind, ElectionOutcomes};
pub use partitions::lost_replicas::{LoseReplicas, LossOutcome, OpenLogQuery};
pub use partitions::reassign_partitions::{ReassignPartitions, ReassignedPartition, ReassignmentOutcomes};
pub use partitions::unclean_recovery::Recovery;
pub use producer_ids::{PRODUCER_ID_BLOCK_SIZE, ProducerIdBlock};
pub use security::scram::{AlteredCredential, CredentialOutcomes};
pub use security::tokens::{NewToken, TokenExpiry};
pub use settings::Settings;
pub use topics::create_partitions::{CreatePartitions, MorePartitions, PartitionsOutcome};
pub use topics::create_topics::{
    CreateTopics, CreatedTopic, NewTopic, PARTITIONS_MAX, ReplicaAssignment, TopicDraws, TopicOutcome,
};
pub use topics::default_min_isr::{default_min_isr, min_isr_is_outdated, shown_default};
pub use topics::delete_topics::{DeletedTopic, TopicToDelete};
pub use topics::mutation_quota::Permits;
pub use topics::protection;
pub use topics::topic_name::{METADATA_TOPIC, check_topic_name};
pub use update_features::{Direction, FeatureUpdate, UpdateFeatures};
