//! Certificate rotation: the task that reloads keystores and truststores without a restart.
//!
//! It reloads a listener's stores when their dynamic configs change, as Kafka does, and also when their files
//! change. New stores apply to new connections, both incoming and outgoing. Stores that cannot be loaded or
//! fail a check leave the previous ones in use, so a half-written file is harmless.

use super::listener::tls_settings;
use controller::{ClusterImage, ConfigResource};
use kraft::node_security::NodeSecurity;
use model::BrokerId;
use model::config::{ListenerSecurity, Overrides};
use model::time::Duration;
use runtime::Runtime;
use std::sync::Arc;
use sync::Snapshot;
use tls::{Acceptor, Connector};
use tokio::sync::{mpsc, oneshot};
use tracing::{info, warn};

/// Interval between checks of the files and the dynamic configs.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Capacity of the task's queue. Further config changes wait.
const REQUESTS_MAX: usize = 16;

/// A change of this node's dynamic configs.
pub struct StoreChange {
    /// The keystore and truststore configs that the request sets, with their prefixes.
    pub names: Vec<String>,
    /// All dynamic configs after the change.
    pub dynamic: Overrides,
}

enum Request {
    Validate(StoreChange, oneshot::Sender<Result<(), String>>),
    Reload(oneshot::Sender<()>),
}

/// Handle to the task. A node without TLS has no task.
pub struct StoreReloads(Option<mpsc::Sender<Request>>);

impl StoreReloads {
    /// Checks that the node could use the stores after `change`. The error is for the client, so it contains
    /// nothing from the files.
    pub async fn validate(&self, change: StoreChange) -> Result<(), String> {
        let Some(task) = &self.0 else {
            // Kafka stores such configs too.
            warn!("a change of a keystore or truststore has no effect, because this broker does not use TLS");
            return Ok(());
        };
        let (reply, result) = oneshot::channel();
        let _ = task.send(Request::Validate(change, reply)).await;
        result.await.unwrap_or_else(|_| Err("This broker is shutting down".to_owned()))
    }

    /// Applies the current configs and files now.
    pub async fn reload(&self) {
        let Some(task) = &self.0 else { return };
        let (reply, done) = oneshot::channel();
        let _ = task.send(Request::Reload(reply)).await.is_ok() && done.await.is_ok();
    }
}

/// Why new stores are not used.
struct Rejected {
    /// For the client that changed the config.
    summary: &'static str,
    /// For the log. It may quote a certificate.
    cause: String,
}

fn rejected<E: ToString>(summary: &'static str) -> impl Fn(E) -> Rejected {
    move |error| Rejected { summary, cause: error.to_string() }
}

/// The stores of one listener name.
pub(super) struct Stores {
    /// The static settings.
    fixed: ListenerSecurity,
    /// The settings in use.
    applied: ListenerSecurity,
    /// Set if the node accepts connections on this listener.
    acceptor: Option<Arc<Snapshot<Acceptor>>>,
    /// Set if the node connects to this listener of other nodes.
    connector: Option<Connector>,
    /// The cause of the last failed reload, which is logged only once.
    logged: Option<String>,
}

impl Stores {
    pub(super) async fn new<R: Runtime>(
        rt: &R,
        settings: ListenerSecurity,
        acceptor: Option<Arc<Snapshot<Acceptor>>>,
        is_between_nodes: bool,
    ) -> Result<Stores, String> {
        let connector = match is_between_nodes {
            true => Some(Connector::load(rt, &tls_settings(&settings)?).await.map_err(|it| it.to_string())?),
            false => None,
        };
        Ok(Stores { fixed: settings.clone(), applied: settings, acceptor, connector, logged: None })
    }

    /// Loads the stores that `settings` name, and checks that they may replace the current ones.
    async fn load<R: Runtime>(
        &self,
        rt: &R,
        settings: &ListenerSecurity,
    ) -> Result<(Option<Acceptor>, Option<Connector>), Rejected> {
        const UNREADABLE: &str = "the keystore or truststore cannot be loaded";
        const RENAMED: &str = "the new certificate has another subject or lacks alternative names (see \
            ssl.allow.dn.changes and ssl.allow.san.changes)";
        const UNTRUSTED: &str = "other nodes with this truststore would not accept the new certificate";
        let tls = tls_settings(settings).map_err(rejected(UNREADABLE))?;
        let connector = match self.connector {
            Some(_) => Some(Connector::load(rt, &tls).await.map_err(rejected(UNREADABLE))?),
            None => None,
        };
        let Some(current) = &self.acceptor else { return Ok((None, connector)) };
        let acceptor = Acceptor::load(rt, &tls).await.map_err(rejected(UNREADABLE))?;
        current.load().check_rotation(&acceptor).map_err(rejected(RENAMED))?;
        if let Some(connector) = &connector {
            acceptor.check_trusted_by(connector, rt.wall_ms()).map_err(rejected(UNTRUSTED))?;
        }
        Ok((Some(acceptor), connector))
    }

    /// Whether a file has changed or can no longer be read.
    async fn files_changed<R: Runtime>(&self, rt: &R) -> bool {
        if let Some(acceptor) = self.acceptor.as_ref().map(|acceptor| acceptor.load())
            && acceptor.files_changed(rt).await.unwrap_or(true)
        {
            return true;
        }
        match &self.connector {
            Some(connector) => connector.files_changed(rt).await.unwrap_or(true),
            None => false,
        }
    }

    /// Reloads the stores if they have changed. Returns whether it did.
    async fn reload<R: Runtime>(&mut self, rt: &R, dynamic: &Overrides) -> bool {
        let wanted = self.fixed.with_dynamic(dynamic);
        if wanted == self.applied && !self.files_changed(rt).await {
            self.logged = None;
            return false;
        }
        let listener = &self.fixed.name;
        match self.load(rt, &wanted).await {
            Ok((acceptor, connector)) => {
                let expires_ms = acceptor.as_ref().map(Acceptor::expires_ms);
                if let (Some(current), Some(acceptor)) = (&self.acceptor, acceptor) {
                    current.publish(acceptor);
                }
                info!(listener, expires_ms, "reloaded the keystore and truststore");
                (self.applied, self.connector, self.logged) = (wanted, connector, None);
                true
            }
            Err(Rejected { cause, .. }) => {
                if self.logged.as_ref() != Some(&cause) {
                    warn!(listener, %cause, "cannot reload the keystore or truststore; keeping the previous ones");
                }
                self.logged = Some(cause);
                false
            }
        }
    }
}

/// The task's state.
pub(super) struct StoreReloader {
    me: BrokerId,
    stores: Vec<Stores>,
    requests: mpsc::Receiver<Request>,
}

impl StoreReloader {
    /// Returns the handle, and the task unless the node does not use TLS.
    pub(super) fn new(me: BrokerId, stores: Vec<Stores>) -> (StoreReloads, Option<StoreReloader>) {
        if stores.is_empty() {
            return (StoreReloads(None), None);
        }
        let (sender, requests) = mpsc::channel(REQUESTS_MAX);
        (StoreReloads(Some(sender)), Some(StoreReloader { me, stores, requests }))
    }

    /// Runs until the handle is dropped.
    pub(super) async fn run<R: Runtime>(
        mut self,
        rt: R,
        image: Arc<Snapshot<ClusterImage>>,
        outgoing: NodeSecurity,
    ) {
        let mut due = rt.now();
        loop {
            let request = tokio::select! { biased;
                () = rt.sleep_until(due) => None,
                request = self.requests.recv() => match request {
                    Some(request) => Some(request),
                    None => return,
                },
            };
            // The caller continues when its sender is dropped, at the end of the iteration.
            let _waiting = match request {
                Some(Request::Validate(change, reply)) => {
                    let _ = reply.send(self.validate(&rt, &change).await);
                    continue;
                }
                Some(Request::Reload(reply)) => Some(reply),
                None => None,
            };
            let dynamic = image.load().overrides(&ConfigResource::broker(self.me)).clone();
            for stores in &mut self.stores {
                if stores.reload(&rt, &dynamic).await && stores.connector.is_some() {
                    outgoing.reload_tls(&rt, &stores.applied).await;
                }
            }
            due = rt.now() + POLL_INTERVAL;
        }
    }

    async fn validate<R: Runtime>(&self, rt: &R, change: &StoreChange) -> Result<(), String> {
        let belongs = |name: &str, stores: &Stores| {
            name.strip_prefix(stores.fixed.prefix()).is_some_and(|config| config.starts_with("ssl."))
        };
        if let Some(name) = change.names.iter().find(|name| !self.stores.iter().any(|it| belongs(name, it))) {
            return Err(format!("{name} does not name a TLS listener of this broker in lower case"));
        }
        for stores in &self.stores {
            let wanted = stores.fixed.with_dynamic(&change.dynamic);
            let is_affected = wanted != stores.applied || change.names.iter().any(|it| belongs(it, stores));
            if is_affected && let Err(Rejected { summary, cause }) = stores.load(rt, &wanted).await {
                let listener = &wanted.name;
                warn!(listener, %cause, "rejecting a change of the keystore or truststore");
                return Err(format!("Listener {listener}: {summary}. The broker's log has the cause."));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "reload_test.rs"]
mod tests;
