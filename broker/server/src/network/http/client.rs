//! The client of one HTTP connection: its login, and its access to the metrics.

use crate::context::Context;
use crate::handlers::ListenerType;
use crate::metrics;
use crate::network::connection::Port;
use crate::network::login::LoginClient;
use crate::network::login::http::RequestLogins;
use crate::support::principal::Principal;
use http::{BoxFuture, Challenges, Identity, Login, Service};
use model::security::AclOperation;
use protocol::ApiKey;
use runtime::Runtime;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::sync::SetOnce;

pub(super) struct HttpClient<R> {
    rt: R,
    context: Arc<Context>,
    service: Arc<Service>,
    address: IpAddr,
    listener_type: ListenerType,
    listener: Arc<str>,
    /// Set on a secured listener.
    logins: Option<RequestLogins>,
    first_login: SetOnce<()>,
}

impl<R: Runtime> HttpClient<R> {
    pub(super) fn new(
        rt: R,
        context: Arc<Context>,
        service: Arc<Service>,
        address: IpAddr,
        Port { listener_type, listener: at, .. }: Port,
        login: Option<LoginClient>,
    ) -> HttpClient<R> {
        let listener = match listener_type {
            ListenerType::Broker => context.settings.listeners[at].name.as_str().into(),
            ListenerType::Controller => context.settings.controller_listeners[at].name.as_str().into(),
        };
        let logins = login.map(RequestLogins::new);
        HttpClient {
            rt,
            context,
            service,
            address,
            listener_type,
            listener,
            logins,
            first_login: SetOnce::new(),
        }
    }

    /// Completes when a request has logged in.
    pub(super) async fn logged_in(&self) {
        self.first_login.wait().await;
    }
}

/// The principal of a session.
pub(super) fn principal_of(identity: &Identity) -> Principal {
    Principal::new(identity.principal.clone(), false).expect("an identity is made from a principal")
}

impl<R: Runtime> http::Client for HttpClient<R> {
    fn uses_tls(&self) -> bool {
        self.logins.as_ref().is_some_and(RequestLogins::uses_tls)
    }

    fn is_on_broker_listener(&self) -> bool {
        self.listener_type == ListenerType::Broker
    }

    fn log_in<'a>(
        &'a self,
        header: Option<&'a [u8]>,
    ) -> BoxFuture<'a, Result<(Arc<Identity>, Login), Challenges>> {
        Box::pin(async move {
            let (principal, login) = match &self.logins {
                Some(logins) => logins.log_in(&self.context, header).await?,
                None => (Principal::Anonymous, Login::default()),
            };
            // This fails for each login after the first.
            let _ = self.first_login.set(());
            let (principal, listener) = (principal.as_kafka().into_owned(), self.listener.clone());
            Ok((Arc::new(Identity { principal, address: self.address, listener }), login))
        })
    }

    fn metrics<'a>(&'a self, identity: &'a Identity) -> BoxFuture<'a, Option<String>> {
        Box::pin(async move {
            let Context { authorizer, settings, .. } = &*self.context;
            let access = authorizer.access(&principal_of(identity), self.address, ApiKey::DescribeCluster);
            let needs_acl = if self.logins.is_some() { Some(true) } else { settings.metrics_need_acl() };
            let reader = match needs_acl {
                Some(true) if !access.authorize_cluster(AclOperation::Describe) => return None,
                None if !access.allows_cluster(AclOperation::Describe) => Some(access),
                _ => None,
            };
            Some(metrics::page(&self.context, &self.rt.figures(), self.service.stats(), reader).await)
        })
    }
}
