//! How this node secures its connections to other nodes.
//!
//! As in Kafka, a connection to a broker uses the protocol, the stores and the JAAS entry of the inter-broker
//! listener, and a connection to a controller those of the controller listener.
//!
//! Kafka's controllers never connect to brokers, so a node that is only a controller may have no settings for
//! that. It then uses those of the controller listener if the protocols match. Otherwise it can probe
//! brokers, but not log in.

use super::login_failures::LoginFailures;
use client::Security;
use controller::NodeEndpoint;
use model::config::{BrokerSettings, JAAS_FILE, ListenerSecurity, SecuritySettings};
use model::security::{SaslMechanism, SecurityProtocol};
use runtime::Runtime;
use sasl::JaasFile;
use std::sync::Arc;
use tracing::warn;

const INTER_BROKER_MECHANISM: &str = "sasl.mechanism.inter.broker.protocol";
/// Maximum size of the JAAS file.
const JAAS_BYTES_MAX: usize = 16 << 20;

/// The client settings for both kinds of node. The default is plaintext. Clones share their state.
#[derive(Clone, Debug, Default)]
pub struct NodeSecurity(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    is_broker: bool,
    brokers: ListenerClient,
    controllers: ListenerClient,
    failures: LoginFailures,
}

/// The settings with which this node connects to one listener of other nodes.
#[derive(Debug, Default)]
struct ListenerClient {
    name: String,
    security: Security,
    /// Why the settings could not be loaded. `security` then has no login.
    error: Option<String>,
}

impl NodeSecurity {
    /// Loads the stores and credentials. Unusable ones are an error only if the node has to connect to
    /// others: a cluster of one node needs no credentials of its own.
    pub async fn load<R: Runtime>(rt: &R, settings: &BrokerSettings) -> Result<NodeSecurity, String> {
        let security = settings.security();
        let given = settings.given.get(INTER_BROKER_MECHANISM);
        let mechanism =
            security.inter_broker_mechanism.or(given.and_then(|name| SaslMechanism::from_name(name.trim())));
        let brokers = ListenerClient::load(rt, &security, &security.inter_broker_listener, mechanism).await;
        let (listener, mechanism) = (&security.controller_listener, security.controller_mechanism);
        let controllers = ListenerClient::load(rt, &security, listener, mechanism).await;
        let has_peers = settings.other_controllers().next().is_some();
        let error = controllers.error.clone().or(brokers.error.clone().filter(|_| settings.roles.broker));
        match error.filter(|_| has_peers) {
            Some(error) => Err(error),
            None => Ok(NodeSecurity(Arc::new(Shared {
                is_broker: settings.roles.broker,
                brokers,
                controllers,
                failures: LoginFailures::default(),
            }))),
        }
    }

    /// Loads the stores of a listener again, if this node connects to it. After an error the old ones stay.
    pub async fn reload_tls<R: Runtime>(&self, rt: &R, listener: &ListenerSecurity) {
        let lookup = |name: &str| listener.get(name).map(str::to_owned);
        for client in [&self.0.brokers, &self.0.controllers] {
            if client.name == listener.name
                && let Err(error) = client.security.reload_tls(rt, &lookup).await
            {
                warn!(listener = listener.name, %error, "connections to other nodes keep their old certificates");
            }
        }
    }

    /// The SCRAM users as which this node logs in.
    pub fn scram_users(&self) -> impl Iterator<Item = &str> {
        [&self.0.brokers, &self.0.controllers].into_iter().filter_map(|client| client.security.scram_user())
    }

    /// The settings for a controller.
    pub(super) fn for_controller(&self) -> Security {
        self.0.controllers.security.clone()
    }

    /// The settings for a broker's endpoint, and the reason if they do not suffice for more than a probe.
    pub(super) fn for_broker(&self, at: &NodeEndpoint) -> (Security, Option<String>) {
        let Shared { is_broker, brokers, controllers, .. } = &*self.0;
        // A registration cannot make a broker use a weaker protocol than its own settings name.
        if *is_broker && at.name == brokers.name {
            return (brokers.security.clone(), brokers.error.clone());
        }
        let registered = SecurityProtocol::ALL.into_iter().find(|it| *it as i16 == at.security_protocol);
        let protocol = registered.unwrap_or_default();
        let mut known = [&brokers.security, &controllers.security].into_iter();
        if let Some(same) = known.clone().find(|security| security.protocol() == protocol) {
            return (same.clone(), None);
        }
        let similar = known.find(|security| security.protocol().uses_tls() == protocol.uses_tls());
        let security = similar.map(Security::without_login).unwrap_or_default();
        let why = || {
            brokers.error.clone().unwrap_or_else(|| {
                format!(
                    "this node has no settings for the {protocol} listener {}: set inter.broker.listener.name, \
                     and that listener's protocol, stores and JAAS entry",
                    at.name
                )
            })
        };
        let missing = (security.protocol() != protocol).then(why);
        (security, missing)
    }

    pub(super) fn failures(&self) -> &LoginFailures {
        &self.0.failures
    }
}

impl ListenerClient {
    async fn load<R: Runtime>(
        rt: &R,
        settings: &SecuritySettings,
        name: &str,
        mechanism: Option<SaslMechanism>,
    ) -> ListenerClient {
        let listener = settings.listener(name);
        let (security, error) = match load(rt, settings, &listener, listener.protocol, mechanism).await {
            Ok(security) => (security, None),
            Err(why) => {
                // Probes need only TLS.
                let protocol = if listener.protocol.uses_tls() {
                    SecurityProtocol::Ssl
                } else {
                    SecurityProtocol::Plaintext
                };
                let security = load(rt, settings, &listener, protocol, None).await.unwrap_or_default();
                (security, Some(format!("this node cannot connect to listener {name} of other nodes: {why}")))
            }
        };
        ListenerClient { name: name.to_owned(), security, error }
    }
}

async fn load<R: Runtime>(
    rt: &R,
    settings: &SecuritySettings,
    listener: &ListenerSecurity,
    protocol: SecurityProtocol,
    mechanism: Option<SaslMechanism>,
) -> Result<Security, String> {
    let mechanism = mechanism.filter(|_| protocol.uses_sasl());
    let mut section = None;
    if let Some(mechanism) = mechanism.filter(|mechanism| listener.jaas_config(*mechanism).is_none()) {
        if let Some(path) = &settings.jaas_file {
            let path = path.to_string_lossy();
            let failed = |error: &dyn std::fmt::Display| format!("{JAAS_FILE}: {path}: {error}");
            let bytes = rt.read_file(&path, JAAS_BYTES_MAX).await.map_err(|error| failed(&error))?;
            let file = JaasFile::parse(&bytes).map_err(|error| failed(&error))?;
            section = file.server_section(&listener.name).map_err(|error| failed(&error))?;
        }
        if section.is_none() && mechanism != SaslMechanism::OAuthBearer {
            let prefix = listener.mechanism_prefix(mechanism);
            return Err(format!(
                "set {prefix}sasl.jaas.config to a login module with a username and a password"
            ));
        }
    }
    let lookup = |name: &str| {
        let value = match (name, mechanism) {
            ("security.protocol", _) => Some(protocol.name()),
            ("sasl.mechanism", _) => mechanism.map(SaslMechanism::name),
            ("sasl.jaas.config", Some(mechanism)) => listener.jaas_config(mechanism),
            (_, Some(mechanism)) if name.starts_with("sasl.") => listener.get_for(mechanism, name),
            _ => listener.get(name),
        };
        value.map(str::to_owned)
    };
    Security::load_with_jaas(rt, &lookup, section.as_ref()).await.map_err(|error| error.to_string())
}
