//! Passes the registry requests of HTTP sessions to their handlers.

use super::client::principal_of;
use crate::context::Context;
use crate::handlers::registry as handlers;
use crate::registry::Caller;
use http::{BoxFuture, Identity, RegistryService, SubjectSchema};
use registry::{Error, Request, Response};
use schema::Schema;
use std::sync::Arc;

pub(super) struct HttpRegistry(pub(super) Arc<Context>);

fn caller(identity: &Identity) -> Caller {
    Caller { principal: principal_of(identity), address: identity.address }
}

impl RegistryService for HttpRegistry {
    fn request<'a>(
        &'a self,
        identity: &'a Identity,
        request: Request,
    ) -> BoxFuture<'a, Result<Response, Error>> {
        Box::pin(async move { handlers::request(&self.0, &caller(identity), request).await })
    }

    fn schema_by_id<'a>(&'a self, identity: &'a Identity, id: i32) -> BoxFuture<'a, Result<Schema, Error>> {
        Box::pin(async move { handlers::schema_by_id(&self.0, &caller(identity), id).await })
    }

    fn latest_schema<'a>(
        &'a self,
        identity: &'a Identity,
        subject: &'a str,
    ) -> BoxFuture<'a, Result<Option<SubjectSchema>, Error>> {
        Box::pin(async move {
            let latest = handlers::latest(&self.0, &caller(identity), subject).await?;
            Ok(latest.map(|(id, version, schema)| SubjectSchema { id, version, schema }))
        })
    }
}
