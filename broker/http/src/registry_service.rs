//! The schema registry as the routes see it. The node finds the coordinator, caches and checks the ACLs.

use crate::node::{BoxFuture, Identity};
use ::registry::{Error, Request, Response};
use schema::Schema;
use schema::wire::SchemaKey;

/// One version of a subject, parsed.
#[derive(Clone)]
pub struct SubjectSchema {
    /// The schema's ID.
    pub id: i32,
    /// The version within the subject.
    pub version: i32,
    /// The parsed schema.
    pub schema: Schema,
}

/// The cluster's schema registry. Each method checks the ACLs of `identity`.
pub trait RegistryService: Send + Sync {
    /// Handles a request.
    fn request<'a>(
        &'a self,
        identity: &'a Identity,
        request: Request,
    ) -> BoxFuture<'a, Result<Response, Error>>;

    /// The parsed schema with this ID or GUID, from a cache if possible. An ID is sought in `subject` first.
    fn schema_by_key<'a>(
        &'a self,
        identity: &'a Identity,
        key: SchemaKey,
        subject: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Schema, Error>>;

    /// The latest version of a subject, from a cache if possible. It is `None` if the subject has no version,
    /// or if the registry is disabled or has never been used.
    fn latest_schema<'a>(
        &'a self,
        identity: &'a Identity,
        subject: &'a str,
    ) -> BoxFuture<'a, Result<Option<SubjectSchema>, Error>>;
}
