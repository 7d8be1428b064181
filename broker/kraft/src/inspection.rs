//! Reads the metadata in a data directory before a start writes anything, and lists what this node cannot
//! run.
//!
//! The inspection covers what a start replays: the latest readable snapshot and the log after it. Torn and
//! corrupt files are left to recovery.
//!
//! The local log may be older than the cluster's. So the other controllers, where one responds, decide which
//! features are finalized and which configs are set: an administrator may have changed them while this node
//! was down.

use super::startup::election_state;
use super::timestamps::has_deltas;
use super::unsupported_configs::{UnsupportedConfigs, ignored_restrictions};
use crate::node_client::NodeClient;
use crate::node_security::NodeSecurity;
use crate::tiered_topics;
use bytes::Bytes;
use controller::{ClusterImage, NodeEndpoint, ReplayError, features};
use formatter::bootstrap::{self, Bootstrap};
use log::PartitionName;
use log::snapshot::{SnapshotError, Snapshots};
use model::config::{BrokerSettings, Endpoint};
use model::security::{ScramCredential, ScramMechanism};
use model::time::Duration;
use model::{ClusterId, Offset};
use records::batch::records;
use records::metadata::{MetadataRecord, UserScramCredentialRecord};
use records::snapshot::Part;
use runtime::{Disk, DiskErrorKind, Runtime};
use std::collections::BTreeMap;
use std::path::Path;
use tracing::warn;

/// How long one controller may take to connect, and to respond.
const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(1);

/// The result of [`inspect`].
#[derive(Debug, Default)]
pub struct Inspection {
    /// Why the node must not start: one sentence each, with the remedy.
    pub errors: Vec<String>,
    /// The end of the last batch that Kafka cannot read (`timestamps`).
    pub(super) timestamp_deltas_end: Option<Offset>,
    /// The SCRAM credentials in the local metadata, committed or not; before there is any, those that the
    /// directory was formatted with. Controllers need them to log in to each other and form a quorum.
    pub credentials: BTreeMap<(String, ScramMechanism), ScramCredential>,
    /// What the directory was formatted with.
    pub(super) bootstrap: Bootstrap,
    /// Why those cannot be read, if the cluster may need them.
    pub(super) bootstrap_error: Option<String>,
}

/// Inspects the metadata log of the runtime's data directory. Writes nothing.
pub async fn inspect<R: Runtime>(rt: &R, settings: &BrokerSettings, security: &NodeSecurity) -> Inspection {
    let (disk, dir) = (rt.disk(), PartitionName::metadata().dir());
    let (mut findings, from) = latest_snapshot(disk, &dir).await;
    let (mut timestamp_deltas_end, mut is_empty) = (None, from == Offset::ZERO);
    let scanned = log::inspect(disk, &dir, |header, batch| {
        is_empty = false;
        if has_deltas(header, batch) {
            timestamp_deltas_end = timestamp_deltas_end.max(Some(header.next_offset()));
        }
        if header.base_offset >= from && !header.is_control() {
            findings.batch(batch);
        }
    });
    match scanned.await {
        Err(error) if error.kind != DiskErrorKind::NotFound => {
            warn!(%error, "cannot inspect the whole metadata log; the rest is checked when it is replayed");
        }
        _ => {}
    }
    let mut errors = findings.errors();
    let mut configs = findings.unsupported_configs(settings);
    for other in settings.other_controllers() {
        if !configs.is_empty()
            && let Some(mut link) = connect(rt, settings, security, other).await
        {
            let deadline = link.deadline(CONTROLLER_TIMEOUT);
            configs.refresh(&mut link, deadline).await;
        }
    }
    errors.extend(configs.error());
    // Only a broker's registration depends on these features.
    if settings.roles.broker {
        let mut unsupported = unsupported_features(findings.image.visible().finalized_features());
        let joins = is_empty && !settings.roles.controller;
        if joins || !unsupported.is_empty() {
            unsupported = unsupported_by_controllers(rt, settings, security).await.unwrap_or(unsupported);
        }
        errors.extend(feature_error(&unsupported));
    }
    if settings.roles.controller
        && let Err(error) = election_state(disk, &dir, true).await
    {
        errors.push(error.0);
    }
    let image = findings.image.visible();
    errors.extend(ignored_restrictions(image, settings));
    errors.extend(missing_authorizer(image, settings));
    // The bootstrap records in a log without a snapshot may be uncommitted, and may have to be written again.
    let may_bootstrap = settings.roles.controller && from == Offset::ZERO;
    let (bootstrap, bootstrap_error) = match may_bootstrap {
        true => bootstrap::read(disk)
            .await
            .map_or_else(|error| (Bootstrap::default(), Some(error)), |read| (read, None)),
        false => (Bootstrap::default(), None),
    };
    let bootstrap_error = bootstrap_error.filter(|_| !image.is_bootstrapped());
    if !image.is_bootstrapped() {
        let levels = bootstrap.features.iter().map(|level| (level.name.as_str(), level.feature_level));
        errors.extend(feature_error(&unsupported_features(levels)));
    }
    let credentials = credentials(image, &bootstrap.credentials);
    Inspection { errors, timestamp_deltas_end, credentials, bootstrap, bootstrap_error }
}

/// The error of a node whose settings have lost the authorizer.
fn missing_authorizer(image: &ClusterImage, settings: &BrokerSettings) -> Option<String> {
    let acls = image.acls().len();
    (acls > 0 && settings.security().fallback_authorizer.is_some()).then(|| {
        format!(
            "the metadata has {acls} ACL(s), but authorizer.class.name is not set: set it to \
             org.apache.kafka.metadata.authorizer.StandardAuthorizer, or to the empty value to allow every request"
        )
    })
}

/// See [`Inspection::credentials`]. A user that was deleted does not come back from the bootstrap file.
fn credentials(
    image: &ClusterImage,
    bootstrap: &[UserScramCredentialRecord],
) -> BTreeMap<(String, ScramMechanism), ScramCredential> {
    let mut image = image.clone();
    if !image.is_bootstrapped() {
        for record in bootstrap {
            image
                .replay(image.end(), &record.clone().into())
                .expect("reading the file has checked the record");
        }
    }
    image
        .scram_credentials()
        .map(|(user, mechanism, it)| ((user.to_owned(), mechanism), it.clone()))
        .collect()
}

/// The findings in the latest snapshot that is complete, and its end offset.
async fn latest_snapshot<D: Disk>(disk: &D, dir: &Path) -> (Findings, Offset) {
    let snapshots = Snapshots::existing(disk.clone(), dir.to_owned());
    // The scan of the log lists the same directory, and reports a failure.
    let ids = snapshots.list().await.unwrap_or_default();
    for id in ids.into_iter().rev().filter(|id| id.end > Offset::ZERO) {
        let read = async {
            let mut findings = Findings::new();
            let Some(snapshot) = snapshots.read(id).await? else { return Ok(None) };
            let mut parts = snapshot.parts();
            while let Some(part) = parts.next().await? {
                if let Part::Data(batch) = part {
                    findings.batch(&batch);
                }
            }
            Ok::<_, SnapshotError>(Some(findings))
        };
        // `restore` reports a snapshot that cannot be read, and falls back to an older one in the same way.
        if let Ok(Some(findings)) = read.await {
            return (findings, id.end);
        }
    }
    (Findings::new(), Offset::ZERO)
}

/// What the records so far contain that this software cannot replay.
struct Findings {
    /// Holds features, topics, configs, quotas, ACLs and credentials. Partitions and brokers never prevent a
    /// start.
    image: ClusterImage,
    /// Finalized features that change the format of records, with their last unsupported level.
    formats: BTreeMap<String, i16>,
    /// Numbers of records, by what they describe.
    unsupported: BTreeMap<&'static str, u64>,
    /// The error of the first record that cannot be decoded or has an unknown value.
    unknown: Option<String>,
}

impl Findings {
    fn new() -> Findings {
        let image = ClusterImage::new(ClusterId("".into()));
        let (formats, unsupported) = Default::default();
        Findings { image, formats, unsupported, unknown: None }
    }

    fn batch(&mut self, batch: &Bytes) {
        for record in records(batch) {
            let value = record.map_err(|error| error.to_string()).map(|record| record.value);
            let decode = |value: Option<Bytes>| {
                MetadataRecord::decode(value.unwrap_or_default()).map_err(|error| error.to_string())
            };
            match value.and_then(decode) {
                Ok(record) => self.record(&record),
                Err(error) => _ = self.unknown.get_or_insert(error),
            }
        }
    }

    fn record(&mut self, record: &MetadataRecord) {
        use MetadataRecord as M;
        let unsupported = match record {
            M::AccessControlEntry(_)
            | M::RemoveAccessControlEntry(_)
            | M::UserScramCredential(_)
            | M::RemoveUserScramCredential(_)
            | M::DelegationToken(_)
            | M::RemoveDelegationToken(_)
            | M::FeatureLevel(_)
            | M::Topic(_)
            | M::RemoveTopic(_)
            | M::Config(_)
            | M::ClientQuota(_)
            | M::BeginTransaction(_)
            | M::EndTransaction(_)
            | M::AbortTransaction(_) => match self.image.replay(self.image.end(), record) {
                Err(ReplayError::UnsupportedFeature { name, level }) => {
                    self.formats.insert(name, level);
                    return;
                }
                Err(ReplayError::Unsupported(what)) => what,
                Err(error @ ReplayError::Value { .. }) => {
                    self.unknown.get_or_insert(error.to_string());
                    return;
                }
                // An unexpected transaction marker may be in a tail that recovery truncates.
                _ => return,
            },
            _ => return,
        };
        *self.unsupported.entry(unsupported).or_default() += 1;
    }

    fn errors(&self) -> Vec<String> {
        const THEN: &str = "with Apache Kafka, and let it write a metadata snapshot";
        let formats = self.formats.iter().map(|(name, level)| {
            let supported = features::supported().get(name).map_or(0, |range| range.max);
            format!("feature {name} is finalized at level {level}, which is not supported: set it to {supported} {THEN}")
        });
        let unsupported = self.unsupported.iter().map(|(what, count)| {
            format!(
                "the metadata has {count} record(s) of {what}, which are not supported: delete them {THEN}"
            )
        });
        let unknown =
            self.unknown.iter().map(|error| format!("a metadata record is not understood: {error}"));
        formats.chain(unsupported).chain(unknown).collect()
    }

    fn unsupported_configs(&self, settings: &BrokerSettings) -> UnsupportedConfigs {
        UnsupportedConfigs { tiered_topics: tiered_topics::without_store(self.image.visible(), settings) }
    }
}

/// The finalized features, of those given, that this software does not support at their level.
fn unsupported_features<'a>(finalized: impl Iterator<Item = (&'a str, i16)>) -> Vec<(String, i16)> {
    let supported = features::supported();
    let is_supported =
        |name: &str, level| supported.get(name).map_or(level == 0, |range| range.contains(level));
    finalized
        .filter(|(name, level)| !is_supported(name, *level))
        .map(|(name, level)| (name.to_owned(), level))
        .collect()
}

/// The unsupported features according to the other controllers; `None` if none of them responds. One
/// controller that reports none is enough, because the others may lag.
async fn unsupported_by_controllers<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    security: &NodeSecurity,
) -> Option<Vec<(String, i16)>> {
    let mut reported = None;
    for other in settings.other_controllers() {
        let Some(link) = connect(rt, settings, security, other).await else { continue };
        let unsupported = unsupported_features(link.finalized_features());
        if unsupported.is_empty() {
            return Some(unsupported);
        }
        reported = Some(unsupported);
    }
    reported
}

/// A connection to another controller, if that is running and has loaded its metadata.
async fn connect<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    security: &NodeSecurity,
    other: &Endpoint,
) -> Option<NodeClient> {
    let (host, port) = (other.host.clone(), other.port);
    let to = NodeEndpoint { name: String::new(), host, port, security_protocol: 0 };
    let client_id = format!("broker-{}-features", settings.node_id);
    let mut link = NodeClient::for_controller(rt.clone(), security, to, client_id);
    link.ready(link.deadline(CONTROLLER_TIMEOUT)).await.ok()?;
    // A controller that has not loaded its metadata yet reports no features at all.
    let has_metadata = link.finalized_features().next().is_some();
    has_metadata.then_some(link)
}

fn feature_error(unsupported: &[(String, i16)]) -> Option<String> {
    let levels: Vec<String> = unsupported.iter().map(|(name, level)| format!("{name}={level}")).collect();
    let downgradable =
        unsupported.iter().filter(|(name, _)| features::CLIENT_FEATURES.contains(&name.as_str()));
    let options: String = downgradable.map(|(name, _)| format!(" --feature {name}=0")).collect();
    let remedy = match options.is_empty() {
        true => String::new(),
        false => format!(": while Apache Kafka runs, disable them with `kafka-features downgrade{options}`"),
    };
    let levels = levels.join(", ");
    (!unsupported.is_empty())
        .then(|| format!("the cluster has finalized features that are not supported ({levels}){remedy}"))
}

#[cfg(test)]
#[path = "inspection_test.rs"]
mod tests;
