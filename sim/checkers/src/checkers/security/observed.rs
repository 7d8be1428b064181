//! What the security clients and the recorder report to the security checkers.

use super::rules::{Access, Caller, Filter};
use bytes::Bytes;
use model::security::{AclBinding, ScramMechanism};
use model::{BrokerId, Instant, Offset};
use records::metadata::MetadataRecord;
use std::fmt;

/// An observation about security.
#[derive(Clone, Debug)]
pub enum Observed {
    /// The metadata record at this offset was committed. The recorder read it from the quorum leader's disk.
    Committed(Offset, Box<MetadataRecord>),
    /// A node accepted or rejected a login or a re-authentication.
    Login(Login),
    /// A request of a restricted user passed or failed its authorization.
    Request(Request),
    /// A client is about to send a change.
    Sent(Change),
    /// The change was acknowledged.
    Acknowledged(Change),
    /// The change was denied, so it must have no effect.
    Denied(Change),
    /// A node listed all ACLs. They are sorted.
    Listed { node: BrokerId, acls: Vec<AclBinding> },
    /// The healed cluster did not serve what this text describes within the time limit.
    Unserved(String),
}

/// The result of a login.
#[derive(Clone, Debug)]
pub struct Login {
    pub node: BrokerId,
    pub credential: Credential,
    pub accepted: bool,
    /// The client's wall clock before and after the login, in milliseconds since the epoch.
    pub wall_ms: (i64, i64),
}

/// What a restricted user logs in with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Credential {
    Plain {
        user: String,
        password: String,
    },
    Scram {
        user: String,
        mechanism: ScramMechanism,
        password: String,
    },
    /// A delegation token, with its correct HMAC.
    Token {
        id: String,
        hmac: Bytes,
    },
}

/// The result of a request's authorization.
#[derive(Clone, Debug)]
pub struct Request {
    /// The node that received it.
    pub node: BrokerId,
    /// Its description, for messages.
    pub what: String,
    /// The response's error code, for messages.
    pub error_code: i16,
    /// Whether the active controller authorizes it.
    pub forwarded: bool,
    pub caller: Caller,
    /// The request needs one access of each inner list.
    pub needs: Vec<Vec<Access>>,
    pub permitted: bool,
    /// When the response to the connection's latest login arrived, on the true clock.
    pub logged_in: Instant,
}

/// A change to the security metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    CreateAcls(Vec<AclBinding>),
    DeleteAcls(Filter),
    /// Sets a user's password, or with `None` deletes the credential.
    Password {
        user: String,
        mechanism: ScramMechanism,
        password: Option<String>,
    },
    /// Creates the token with this ID, which only the response reveals.
    CreateToken(String),
    /// Expires the token with this ID at once.
    ExpireToken(String),
}

impl fmt::Display for Observed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Observed::Committed(offset, _) => {
                write!(f, "the security record at offset {offset} is committed")
            }
            Observed::Login(login) => login.fmt(f),
            Observed::Request(request) => request.fmt(f),
            Observed::Sent(change) => write!(f, "requests {change}"),
            Observed::Acknowledged(change) => write!(f, "{change} is acknowledged"),
            Observed::Denied(change) => write!(f, "{change} is denied"),
            Observed::Listed { node, acls } => write!(f, "node {node} lists {} ACLs", acls.len()),
            Observed::Unserved(what) => write!(f, "stops waiting for {what}"),
        }
    }
}

impl fmt::Display for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let result = if self.accepted { "accepted" } else { "rejected" };
        write!(f, "node {} {result} a login {}", self.node, self.credential)
    }
}

impl fmt::Display for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Credential::Scram { user, mechanism, password } => {
                write!(f, "of {user} with {} and {password}", mechanism.name())
            }
            Credential::Plain { user, password } => write!(f, "of {user} with PLAIN and {password}"),
            Credential::Token { id, .. } => write!(f, "with the token {id}"),
        }
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Request { node, what, caller: Caller { principal, host }, .. } = self;
        let result = if self.permitted { "permitted" } else { "denied" };
        let error = protocol::ErrorCode::from_code(self.error_code);
        write!(f, "{what} of {principal} from {host} to node {node} was {result} ({error:?})")
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Change::CreateAcls(acls) => {
                let acls: Vec<String> = acls.iter().map(AclBinding::to_string).collect();
                write!(f, "the creation of {}", acls.join(", "))
            }
            Change::DeleteAcls(filter) => write!(f, "the deletion of the ACLs that match {filter:?}"),
            Change::Password { user, mechanism, password: Some(password) } => {
                write!(f, "the change of the {} credential of {user} to {password}", mechanism.name())
            }
            Change::Password { user, mechanism, password: None } => {
                write!(f, "the deletion of the {} credential of {user}", mechanism.name())
            }
            Change::CreateToken(id) => write!(f, "the creation of the token {id}"),
            Change::ExpireToken(id) => write!(f, "the expiry of the token {id}"),
        }
    }
}
