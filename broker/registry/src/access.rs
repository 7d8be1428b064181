//! The rights that requests need. The caller maps them to ACLs.

use crate::Error;

/// What a request accesses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource<'a> {
    /// One subject, with its context if that is not the default: `orders-value`, `:.test:orders-value`.
    Subject(&'a str),
    /// The whole registry: the config and mode of the registry or of a context, and imports.
    Registry,
}

/// What a request does to a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Reads schemas, a config or a mode.
    Read,
    /// Registers a schema. On the registry, it imports a schema with a given id, or creates a context.
    Write,
    /// Deletes versions or a context.
    Delete,
    /// Changes a config or a mode.
    Configure,
}

/// Decides whether the client may perform an action. The registry also calls it to filter lists.
pub type Authorize<'a> = &'a dyn Fn(Resource<'_>, Action) -> bool;

/// Fails unless the client may perform the action.
pub(crate) fn require(authorize: Authorize, resource: Resource, action: Action) -> Result<(), Error> {
    if authorize(resource, action) {
        return Ok(());
    }
    Err(Error::Forbidden(match resource {
        Resource::Subject(subject) => format!("User is denied operation {action:?} on Subject: {subject}"),
        Resource::Registry => format!("User is denied operation {action:?} on the schema registry"),
    }))
}

/// As [`require`], for a subject that the request has not named. The error does not name it either.
pub(crate) fn require_in_scope(authorize: Authorize, subject: &str, action: Action) -> Result<(), Error> {
    let denied = || Error::Forbidden(format!("User is denied operation {action:?} on an affected subject"));
    authorize(Resource::Subject(subject), action).then_some(()).ok_or_else(denied)
}

pub(crate) fn may_read(authorize: Authorize, subject: &str) -> bool {
    authorize(Resource::Subject(subject), Action::Read)
}
