//! The consumer instances of one node, by owner, group and name.
//!
//! An instance has the login of its latest request. While that has ended, the instance sends nothing to the
//! brokers: like a Kafka consumer that cannot log in, it loses its partitions at its session timeout.

use super::instance::{Action, Command, Instance};
use super::settings::Settings;
use crate::error::ApiError;
use crate::extract::Path;
use crate::login::{LatestLogin, Login};
use crate::node::Identity;
use crate::rest::error;
use crate::session::Session;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::response::Response;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Locked;
use tokio::sync::{mpsc, oneshot};

/// Maximum number of instances on one node. At the limit, creating one fails.
const INSTANCES_MAX: usize = 512;
/// Maximum number of instances of one principal on one node.
const INSTANCES_PER_PRINCIPAL_MAX: usize = 128;
/// Maximum length of a group ID and of an instance's name, in bytes.
const NAME_BYTES_MAX: usize = 1_024;

/// The owner includes the client's address, because the instance has the ACLs of that address.
type Key = (Identity, String, String);

#[derive(Clone)]
struct Entry {
    sender: mpsc::Sender<Command>,
    login: LatestLogin,
}

#[derive(Clone)]
pub(super) struct Instances(Arc<Locked<BTreeMap<Key, Entry>>>);

impl Instances {
    pub fn new() -> Instances {
        Instances(Arc::new(Locked::new(BTreeMap::new())))
    }

    pub fn create(
        &self,
        session: &Session,
        group: &str,
        name: &str,
        settings: Settings,
    ) -> Result<(), ApiError> {
        if name.is_empty() || name.len().max(group.len()) > NAME_BYTES_MAX {
            let message = format!("A group ID and an instance's name have 1 to {NAME_BYTES_MAX} bytes.");
            return Err(ApiError::coded(422, message));
        }
        let key = (session.identity().clone(), group.to_owned(), name.to_owned());
        let (sender, commands) = mpsc::channel(1);
        let login = LatestLogin::new(session.login().clone());
        let session = &session.with_login(login.as_login());
        self.0.with(|table| {
            // An instance closes its channel when it is deleted or expires.
            table.retain(|_, entry| !entry.sender.is_closed());
            if table.contains_key(&key) {
                let message =
                    "Consumer with specified consumer ID already exists in the specified consumer group.";
                return Err(ApiError::coded(40902, message));
            }
            let owned = table.keys().filter(|other| other.0.principal == key.0.principal).count();
            if table.len() >= INSTANCES_MAX || owned >= INSTANCES_PER_PRINCIPAL_MAX {
                let limits =
                    format!("{INSTANCES_MAX} for a node, and {INSTANCES_PER_PRINCIPAL_MAX} for a principal");
                return Err(ApiError::coded(
                    42901,
                    format!("Too many consumer instances: the limit is {limits}."),
                ));
            }
            table.insert(key, Entry { sender, login });
            Ok(())
        })?;
        session
            .node()
            .spawn("rest-consumer", Box::pin(Instance::new(session, group, settings).run(commands)));
        Ok(())
    }
}

/// The instance that a request's path names. For any client except its owner, it does not exist.
pub(super) struct Handle {
    entry: Entry,
    /// The login of the request.
    login: Login,
}

impl Handle {
    /// Waits for the instance's earlier requests, then for this one.
    pub async fn call(&self, action: Action) -> Result<Response, ApiError> {
        let (reply, response) = oneshot::channel();
        self.entry.login.set(self.login.clone());
        // If the instance has ended, the dropped sender reports that below.
        let _ = self.entry.sender.send(Command { action, login: self.login.clone(), reply }).await;
        response.await.unwrap_or_else(|_| Err(error::instance_not_found()))
    }
}

impl FromRequestParts<Instances> for Handle {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, instances: &Instances) -> Result<Handle, ApiError> {
        let session = Session::from_request_parts(parts, instances).await?;
        let Path((group, name)) = Path::from_request_parts(parts, instances).await?;
        let key: Key = (session.identity().clone(), group, name);
        let entry =
            instances.0.with(|table| table.get(&key).cloned()).ok_or_else(error::instance_not_found)?;
        Ok(Handle { entry, login: session.login().clone() })
    }
}

#[cfg(test)]
#[path = "table_test.rs"]
mod tests;
