//! Passes the registry requests of HTTP sessions to their handlers.

use crate::context::Context;
use http::{BoxFuture, Identity, RegistryService, SubjectSchema};
use registry::{Error, Request, Response};
use schema::Schema;
use std::future::ready;
use std::sync::Arc;

pub(super) struct HttpRegistry(pub(super) Arc<Context>);

impl HttpRegistry {
    fn unavailable(&self) -> Error {
        Error::Store(format!("node {} has no schema registry", self.0.settings.node_id))
    }
}

impl RegistryService for HttpRegistry {
    fn request<'a>(&'a self, _: &'a Identity, _: Request) -> BoxFuture<'a, Result<Response, Error>> {
        Box::pin(ready(Err(self.unavailable())))
    }

    fn schema_by_id<'a>(&'a self, _: &'a Identity, _: i32) -> BoxFuture<'a, Result<Schema, Error>> {
        Box::pin(ready(Err(self.unavailable())))
    }

    fn latest_schema<'a>(
        &'a self,
        _: &'a Identity,
        _: &'a str,
    ) -> BoxFuture<'a, Result<Option<SubjectSchema>, Error>> {
        Box::pin(ready(Ok(None)))
    }
}
