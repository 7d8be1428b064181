//! The state that all logins of a node share. It is loaded at startup, before anything is written.

use super::jwks::JwksRefresher;
use super::listener::SecuredListener;
use super::login_limits::LoginLimits;
use super::reload::{StoreReloader, StoreReloads, Stores};
use controller::ClusterImage;
use kraft::node_security::NodeSecurity;
use model::Instant;
use model::config::{BrokerSettings, Listener, SecuritySettings};
use model::security::{KafkaPrincipal, ScramCredential, ScramMechanism, Secret, SecurityProtocol};
use model::time::Duration;
use runtime::Runtime;
use sasl::JaasFile;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::Semaphore;
use tracing::warn;

/// Maximum size of the JAAS file.
const JAAS_BYTES_MAX: usize = 16 << 20;

/// The secured listeners of a node, and what their logins share.
pub struct Logins {
    /// In the order of `listeners`. `None` for a PLAINTEXT listener.
    pub broker_listeners: Vec<Option<Arc<SecuredListener>>>,
    /// The same for the controller listeners, in the order of `controller.listener.names`.
    pub controller_listeners: Vec<Option<Arc<SecuredListener>>>,
    /// The limits on clients that have not logged in.
    pub limits: LoginLimits,
    /// `connection.failed.authentication.delay.ms`.
    pub failure_delay: Duration,
    /// `delegation.token.secret.key`.
    pub token_key: Option<Secret>,
    /// `super.users`, if the node has an authorizer.
    pub super_users: Option<BTreeSet<KafkaPrincipal>>,
    /// The SCRAM credentials that were on this node's disk at startup. Controllers log in to each other with
    /// them before the quorum has a leader.
    pub stored_credentials: BTreeMap<(String, ScramMechanism), ScramCredential>,
    /// The SCRAM users as which this node logs in to other nodes.
    pub node_users: BTreeSet<String>,
    /// The last time at which this node's credentials were known to be the cluster's.
    pub current_at: Snapshot<Option<Instant>>,
    /// One permit, held while a login updates `current_at`.
    pub confirming: Semaphore,
    /// The task that reloads keystores and truststores.
    pub reloads: StoreReloads,
}

/// The background tasks of the secured listeners, not started yet.
pub struct LoginTasks {
    refreshers: Vec<JwksRefresher>,
    reloader: Option<StoreReloader>,
}

impl Logins {
    /// Reads the keystores, the JAAS file and the JWKS of all listeners. Returns an error for each listener
    /// that cannot work.
    pub async fn load<R: Runtime>(
        rt: &R,
        settings: &BrokerSettings,
    ) -> Result<(Logins, LoginTasks), Vec<String>> {
        let security = settings.security();
        let brokers = if settings.roles.broker { &settings.listeners[..] } else { &[] };
        let controllers = if settings.roles.controller { &settings.controller_listeners[..] } else { &[] };
        let uses_sasl = brokers.iter().chain(controllers).any(|it| security.protocol(&it.name).uses_sasl());
        let jaas_file =
            if uses_sasl { read_jaas_file(rt, &security).await.map_err(|it| vec![it])? } else { None };
        let has_peers = settings.other_controllers().next().is_some() || !settings.roles.controller;
        let may_have_other_brokers = has_peers || !controllers.is_empty();
        let (mut listeners, mut refreshers, mut stores) = (Vec::new(), Vec::new(), Vec::new());
        let (mut errors, http_listeners) = (Vec::new(), settings.http().listeners);
        for listener in brokers.iter().chain(controllers) {
            let own = security.listener(&listener.name);
            let is_between_nodes = own.name == security.inter_broker_listener && may_have_other_brokers
                || own.name == security.controller_listener && has_peers;
            let load = async {
                if own.protocol == SecurityProtocol::Plaintext {
                    return Ok(None);
                }
                let (secured, refresher) = SecuredListener::load(rt, &own, jaas_file.as_ref()).await?;
                refreshers.extend(refresher);
                if let Some(tls) = &secured.tls {
                    stores.push(
                        Stores::new(rt, own.clone(), Some(tls.acceptor.clone()), is_between_nodes).await?,
                    );
                }
                Ok::<_, String>(Some(Arc::new(secured)))
            };
            match load.await {
                Ok(secured) => {
                    let for_http = http_listeners.iter().filter(|it| it.name == listener.name);
                    for_http.chain([listener]).for_each(|it| warn_if_open(it, secured.as_deref()));
                    listeners.push(secured);
                }
                Err(error) => errors.push(format!("listener {}: {error}", listener.name)),
            }
        }
        let remote = security.listener(&security.controller_listener);
        if has_peers && remote.protocol.uses_tls() && controllers.iter().all(|own| own.name != remote.name) {
            match Stores::new(rt, remote, None, true).await {
                Ok(outgoing) => stores.push(outgoing),
                Err(error) => errors.push(format!("listener {}: {error}", security.controller_listener)),
            }
        }
        if !errors.is_empty() {
            return Err(errors);
        }
        let (reloads, reloader) = StoreReloader::new(settings.node_id, stores);
        let logins = Logins {
            controller_listeners: listeners.split_off(brokers.len()),
            broker_listeners: listeners,
            limits: LoginLimits::new(settings.shards),
            failure_delay: Duration::from_millis(security.failed_login_delay_ms),
            token_key: security.tokens.secret_key,
            super_users: security.authorizer.map(|authorizer| authorizer.super_users),
            stored_credentials: BTreeMap::new(),
            node_users: BTreeSet::new(),
            current_at: Snapshot::new(None),
            confirming: Semaphore::new(1),
            reloads,
        };
        Ok((logins, LoginTasks { refreshers, reloader }))
    }

    /// The listeners whose protocol is not PLAINTEXT.
    pub fn secured(&self) -> impl Iterator<Item = &SecuredListener> {
        self.broker_listeners.iter().chain(&self.controller_listeners).filter_map(Option::as_deref)
    }
}

impl LoginTasks {
    /// Starts the tasks. A node without TLS and OAUTHBEARER has none.
    pub fn start<R: Runtime>(self, rt: &R, image: Arc<Snapshot<ClusterImage>>, outgoing: NodeSecurity) {
        for refresher in self.refreshers {
            rt.spawn_detached("jwks", refresher.run(rt.clone()));
        }
        if let Some(reloader) = self.reloader {
            rt.spawn_detached("keystores", reloader.run(rt.clone(), image, outgoing));
        }
    }
}

async fn read_jaas_file<R: Runtime>(rt: &R, security: &SecuritySettings) -> Result<Option<JaasFile>, String> {
    let Some(path) = security.jaas_file.as_ref().map(|path| path.to_string_lossy()) else { return Ok(None) };
    let bytes = rt.read_file(&path, JAAS_BYTES_MAX).await;
    let bytes = bytes.map_err(|error| format!("cannot read the JAAS file {path}: {error}"))?;
    JaasFile::parse(&bytes).map(Some).map_err(|error| format!("the JAAS file {path}: {error}"))
}

fn warn_if_open(listener: &Listener, secured: Option<&SecuredListener>) {
    if !listener.endpoint.is_loopback() && !secured.is_some_and(SecuredListener::authenticates) {
        warn!(
            "listener {listener} accepts clients from other machines without authentication: use SASL_SSL, or \
             SSL with ssl.client.auth=required"
        );
    }
}
