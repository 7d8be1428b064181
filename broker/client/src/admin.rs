//! The admin client: its connection and its retries. Each submodule adds the calls for one subject.
//!
//! Any broker accepts these requests and forwards changes to the active controller. A broker that does not
//! know whether a change was made returns NOT_CONTROLLER, and the client retries. On a retry, "topic already
//! exists" (create) and "unknown topic" (delete) count as success.
//!
//! A call that concerns many partitions or groups returns one result for each. The client batches its
//! requests per broker and sends them concurrently, so a dead broker fails only its own entries. Calls for
//! groups need Kafka 3.0 or later.

mod acls;
mod balancing;
mod brokers;
mod clients;
mod configs;
mod copy;
mod dead_letters;
mod directories;
mod disks;
mod doctor;
mod error;
mod factors;
mod group_offsets;
mod groups;
mod lag;
mod losses;
mod move_blockers;
mod moves;
mod partitions;
mod peers;
mod planner;
mod producers;
mod quotas;
mod reassignments;
mod routing;
mod share_groups;
mod streams_groups;
mod throttle_lists;
mod throttles;
mod tiers;
mod topics;
mod transactions;
mod users;
mod voters;

pub use acls::AclFilter;
pub use balancer::{DiskState, copy_headroom};
pub use balancing::BalanceView;
pub use brokers::{BrokerDescription, Feature, QuorumDescription, QuorumReplica, ReplicaLog};
pub use clients::Subscription;
pub use configs::{ConfigChange, ConfigEntry, ConfigResource, ConfigSource};
pub use copy::{CopyBound, CopyPosition, CopyRequest, CopySide, CopyStatus, SchemaSource, TopicCopy};
pub use dead_letters::DEAD_LETTER_TOPIC_CONFIG;
pub use directories::{
    DirectoryAssignment, DirectoryMove, LogDirDescription, LogDirDescriptions, PerReplica,
};
pub use disks::{RepairState, StorageStatus};
pub use doctor::{Examination, Finding, Severity, passed_checks};
pub use error::AdminError;
pub(crate) use error::is_denial;
pub use factors::{FactorTooHigh, ShortTopic, plan_replication_factor};
pub use group_offsets::{OffsetChange, ResetTarget, TopicSelection};
pub use groups::{
    ConsumerMember, GroupDescription, GroupEpochs, GroupList, GroupListing, GroupMember, PerGroup,
};
pub use lag::{GroupLag, LAG_TIMES_MAX, PartitionLag, TotalLag};
pub use losses::RecordDeletion;
pub use move_blockers::{Blocker, MoveSample};
pub use moves::{Moves, may_be_moving};
pub use partitions::{ListedOffset, OffsetRange, OffsetSpec, PerPartition, TopicPartition};
pub use planner::{Assignment, PlanError, PlanFacts, PlanGoal, assignment_of, plan_reassignment};
pub use producers::{ActiveProducer, HangingSearch, HangingTransaction};
pub use quotas::{Quota, QuotaEntity, QuotaName};
pub use reassignments::{CopyProgress, Election, Reassignment};
pub use share_groups::{ShareOffset, ShareOffsets};
pub use streams_groups::{StreamsMember, StreamsTasks, Subtopology};
pub use throttles::{RemainingRates, ReplacedRates};
pub use tiers::{CopyLag, PartitionTiers, TIERED_CONFIG, TierReport, enables_tiering};
pub use topics::{NewTopic, PartitionDescription, TopicDescription};
pub use transactions::{
    OPEN_TRANSACTION_STATES, TransactionDescription, TransactionList, TransactionListing,
};
pub use users::ScramUser;
pub use voters::{QuorumNode, QuorumNodes, REGISTERED_LISTENERS};

use crate::cluster::ClusterConfig;
use crate::endpoint::Endpoint;
use crate::environment::{ClientRuntime, ToClientRuntime};
use crate::error::CallError;
use crate::link::{Link, SecuredLinkError};
use crate::security::Security;
use error::check;
use futures_util::future::BoxFuture;
use model::time::{Duration, Instant};
use protocol::Request;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};
use std::collections::BTreeMap;

/// Kafka's config resource type for a topic.
pub(crate) const TOPIC_RESOURCE: i8 = 2;

/// An admin client, connected to one broker of a cluster.
pub struct Admin {
    runtime: ClientRuntime,
    link: Link,
    config: ClusterConfig,
    security: Security,
    peers: peers::Peers,
    /// The cached coordinator of each group.
    coordinators: BTreeMap<String, i32>,
    retry_timeout: Duration,
}

impl Admin {
    /// Connects to the first reachable bootstrap server.
    pub async fn connect(runtime: impl ToClientRuntime, config: ClusterConfig) -> Result<Admin, AdminError> {
        Admin::connect_secured(runtime, config, Security::default()).await
    }

    /// Like [`Admin::connect`], with TLS or SASL. A failed login or certificate check is returned at once, as
    /// [`AdminError::Refused`].
    pub async fn connect_secured(
        runtime: impl ToClientRuntime,
        config: ClusterConfig,
        security: Security,
    ) -> Result<Admin, AdminError> {
        Admin::open(runtime.to_client_runtime(), config, security).await
    }

    fn open(
        runtime: ClientRuntime,
        mut config: ClusterConfig,
        security: Security,
    ) -> BoxFuture<'static, Result<Admin, AdminError>> {
        Box::pin(async move {
            let mut last_error = AdminError::Unreachable(String::new());
            for index in 0..config.bootstrap.len() {
                let endpoint = &config.bootstrap[index];
                match open_link(&runtime, endpoint, &config.client_id, &security, config.setup_timeout).await
                {
                    Ok(link) => {
                        // Further connections start with the server that has responded.
                        config.bootstrap.rotate_left(index);
                        let (peers, coordinators) = (peers::Peers::new(), BTreeMap::new());
                        let retry_timeout = routing::RETRY_TIMEOUT;
                        return Ok(Admin {
                            runtime,
                            link,
                            config,
                            security,
                            peers,
                            coordinators,
                            retry_timeout,
                        });
                    }
                    Err(error @ AdminError::Refused { .. }) => return Err(error),
                    Err(error) => last_error = error,
                }
            }
            Err(last_error)
        })
    }

    /// Requests the metadata of some topics or of all, and remembers the brokers' endpoints.
    pub(crate) fn metadata(
        &mut self,
        topics: Option<Vec<MetadataRequestTopic>>,
        create: bool,
    ) -> BoxFuture<'_, Result<MetadataResponse, AdminError>> {
        Box::pin(async move {
            let request =
                MetadataRequest { topics, allow_auto_topic_creation: create, ..MetadataRequest::default() };
            let response = self.call(&request).await?;
            check(response.error_code, None)?;
            self.peers.update(&response);
            Ok(response)
        })
    }

    /// Opens another client with the same settings, for calls that run concurrently with this client's.
    pub fn connect_again(&self) -> impl Future<Output = Result<Admin, AdminError>> + use<> {
        let (runtime, config, security) = (self.runtime.clone(), self.config.clone(), self.security.clone());
        let timeouts = (self.peers.connect_timeout, self.retry_timeout);
        async move {
            let mut admin = Admin::connect_secured(runtime, config, security).await?;
            (admin.peers.connect_timeout, admin.retry_timeout) = timeouts;
            Ok(admin)
        }
    }

    pub(crate) async fn call<Q: Request>(&mut self, request: &Q) -> Result<Q::Response, AdminError> {
        let response = self.link.call(request, self.config.request_timeout).await;
        response.unwrap_or(Err(CallError::Unspoken)).map_err(AdminError::Failed)
    }

    fn timeout_ms(&self) -> i32 {
        i32::try_from(self.config.request_timeout.as_millis()).unwrap_or(i32::MAX)
    }

    fn retries(&self) -> Retries {
        let pause = self.config.backoff.most;
        Retries { count: 0, pause, deadline: self.runtime.now() + self.config.request_timeout }
    }
}

async fn open_link(
    runtime: &ClientRuntime,
    endpoint: &Endpoint,
    client_id: &str,
    security: &Security,
    timeout: Duration,
) -> Result<Link, AdminError> {
    let opened = Link::open_secured(runtime, endpoint, client_id, security, runtime.now() + timeout).await;
    opened.map_err(|error| match error {
        SecuredLinkError::Rejected(why) => {
            AdminError::Refused { code: why.code(), words: Some(format!("{endpoint}: {why}")) }
        }
        why => AdminError::Unreachable(format!("{endpoint}: {why}")),
    })
}

/// The number of retries so far, and the deadline for further ones.
struct Retries {
    count: u32,
    pause: Duration,
    deadline: Instant,
}

impl Retries {
    /// Waits before the next retry. Returns false if the retry would start after the deadline.
    async fn wait_for_next(&mut self, runtime: &ClientRuntime) -> bool {
        self.count += 1;
        let next = runtime.now() + self.pause;
        if next < self.deadline {
            runtime.sleep_until(next).await;
        }
        next < self.deadline
    }
}
