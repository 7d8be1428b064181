//! Passes the registry requests of HTTP sessions to their handlers.

use super::client::principal_of;
use crate::context::Context;
use crate::handlers::registry as handlers;
use crate::registry::Caller;
use crate::security::audit::{PendingChange, Quoted, Requester};
use http::{BoxFuture, Identity, RegistryService, SubjectSchema};
use protocol::{ApiKey, ErrorCode};
use registry::{Error, Request, Response, Version};
use schema::Schema;
use schema::wire::SchemaKey;
use std::sync::Arc;

pub(super) struct HttpRegistry(pub(super) Arc<Context>);

fn caller(identity: &Identity) -> Caller {
    Caller { principal: principal_of(identity), address: identity.address }
}

/// The entry of the audit log, if the request deletes schemas.
fn begin_deletion(caller: &Caller, request: &Request) -> Option<PendingChange> {
    let (subject, version, permanent) = match request {
        Request::DeleteSubject { subject, permanent } => (subject, "all".to_owned(), permanent),
        Request::DeleteVersion { subject, version: Version::Latest, permanent } => {
            (subject, "latest".to_owned(), permanent)
        }
        Request::DeleteVersion { subject, version: Version::Number(number), permanent } => {
            (subject, number.to_string(), permanent)
        }
        _ => return None,
    };
    let fields = format_args!("subject={} version={version} permanent={permanent}", Quoted(subject));
    Some(Requester::new(&caller.principal, caller.address, ApiKey::Envelope).begin("deleted schema", fields))
}

impl RegistryService for HttpRegistry {
    fn request<'a>(
        &'a self,
        identity: &'a Identity,
        request: Request,
    ) -> BoxFuture<'a, Result<Response, Error>> {
        Box::pin(async move {
            let caller = caller(identity);
            let deletion = begin_deletion(&caller, &request);
            let result = handlers::request(&self.0, &caller, request).await;
            if let Some(deletion) = deletion {
                deletion.end(match result {
                    Ok(_) => ErrorCode::None,
                    Err(Error::Timeout(_)) => ErrorCode::RequestTimedOut,
                    Err(_) => ErrorCode::InvalidRequest,
                });
            }
            result
        })
    }

    fn schema_by_key<'a>(
        &'a self,
        identity: &'a Identity,
        key: SchemaKey,
        subject: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Schema, Error>> {
        Box::pin(async move { handlers::schema_by_key(&self.0, &caller(identity), key, subject).await })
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
