//! The registry's entry points on any broker. Lookups by id use the cache.
//!
//! The cache holds only schemas that exist. If an entry does not allow a request, the leader decides: the
//! schema may have joined another subject since.

use super::routing::query;
use crate::context::Context;
use crate::registry::{CacheKey, Cached, CachedSchema, Caller, Lookup, Query, Rights, Served, Work};
use ::registry::{Error, Request, Response, Selector, Version};
use model::Instant;
use model::time::Duration;
use schema::Schema;
use schema::wire::SchemaKey;
use std::sync::Arc;

/// How long an HTTP client's request waits for a leader.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

/// Handles a request of an HTTP client.
pub(crate) async fn request(
    context: &Arc<Context>,
    caller: &Caller,
    request: Request,
) -> Result<Response, Error> {
    let deadline = context.now() + REQUEST_TIMEOUT;
    let (key, subject) = match &request {
        Request::SchemaById { id, subject, view, fetch_max_id: false } if !view.may_inline_references() => {
            (CacheKey::response(*id, subject, view), subject)
        }
        _ => return query(context, Some(caller), Query::Request(request), deadline).await?.result,
    };
    if let Some(Cached::Response(cached)) = lookup(context, &key, deadline).await? {
        let (rights, (response, subjects)) = (Rights::of(&context.authorizer, Some(caller)), &*cached);
        let is_allowed = match response {
            Response::Schema(info) if info.subject.is_some() => {
                info.subject.iter().all(|it| rights.may_read(it))
            }
            _ => subjects.iter().any(|subject| rights.may_read(subject)),
        };
        if is_allowed {
            return Ok(response.clone());
        }
    }
    let named = subject.clone();
    let Served { result, generation, subjects } =
        query(context, Some(caller), Query::Request(request), deadline).await?;
    let response = result?;
    // The registry falls back to other subjects and contexts, and a new version can change that choice.
    let is_final = match (&named, &response) {
        (Some(_), Response::Schema(info)) => info.subject == named,
        _ => subjects.first().is_some_and(|subject| !has_context(subject)),
    };
    if is_final {
        let value = (response.clone(), subjects);
        context.registry.cache.with(|cache| cache.insert_response(generation, key, value));
    }
    Ok(response)
}

/// The parsed schema with an id or a GUID, for an HTTP client. Each context has its own ids, so `subject`
/// selects among them.
pub(crate) async fn schema_by_key(
    context: &Arc<Context>,
    caller: &Caller,
    key: SchemaKey,
    subject: Option<&str>,
) -> Result<Schema, Error> {
    let rights = Rights::of(&context.authorizer, Some(caller));
    let is_readable = |schema: &CachedSchema| rights.may_read_schema(schema);
    let deadline = context.now() + REQUEST_TIMEOUT;
    let (SchemaKey::Id(id), Some(subject)) = (key, subject) else {
        return parse(context, &resolve(context, Some(caller), key, &is_readable, deadline).await?).await;
    };
    let key = CacheKey::InSubject(id, subject.to_owned());
    // If the registry has fallen back to another subject or context, a new version can change its choice.
    let is_final = |schema: &CachedSchema| schema.resolved.subjects.iter().any(|it| it == subject);
    let schema = match lookup(context, &key, deadline).await? {
        Some(Cached::Schema(schema)) if is_final(&schema) && is_readable(&schema) => schema,
        _ => {
            let selector = Selector::Id { id, subject: Some(subject.to_owned()) };
            fetch(context, Some(caller), selector, key, deadline).await?
        }
    };
    parse(context, &schema).await
}

/// The id, the version and the parsed schema of a subject's latest version. It always asks the leader, so a
/// client can use a schema as soon as it has registered it.
pub(crate) async fn latest(
    context: &Arc<Context>,
    caller: &Caller,
    subject: &str,
) -> Result<Option<(i32, i32, Schema)>, Error> {
    if !context.registry.is_enabled {
        return Ok(None);
    }
    let selector = Selector::Version { subject: subject.to_owned(), version: Version::Latest };
    let (key, deadline) = (CacheKey::Latest(subject.to_owned()), context.now() + REQUEST_TIMEOUT);
    let schema = match fetch(context, Some(caller), selector, key, deadline).await {
        Err(Error::SubjectNotFound(_) | Error::VersionNotFound(_)) => return Ok(None),
        fetched => fetched?,
    };
    let (id, version) = (schema.resolved.id, schema.resolved.version.unwrap_or_default());
    Ok(Some((id, version, parse(context, &schema).await?)))
}

/// The schema that a record names, if the cache can serve it without waiting.
pub(crate) fn cached_schema(context: &Context, key: SchemaKey) -> Option<Arc<CachedSchema>> {
    let now = context.now();
    match context.registry.cache.with(|cache| cache.get(&CacheKey::Schema(key), now)) {
        Lookup::Hit(Cached::Schema(schema)) => Some(schema),
        _ => None,
    }
}

/// The schema that a record names: from the cache if `suffices` holds for the entry, or else from the leader.
pub(crate) async fn resolve(
    context: &Arc<Context>,
    caller: Option<&Caller>,
    key: SchemaKey,
    suffices: &(dyn Fn(&CachedSchema) -> bool + Sync),
    deadline: Instant,
) -> Result<Arc<CachedSchema>, Error> {
    if let Some(Cached::Schema(schema)) = lookup(context, &CacheKey::Schema(key), deadline).await?
        && suffices(&schema)
    {
        return Ok(schema);
    }
    let selector = match key {
        SchemaKey::Id(id) => Selector::Id { id, subject: None },
        SchemaKey::Guid(guid) => Selector::Guid(guid.to_string()),
    };
    fetch(context, caller, selector, CacheKey::Schema(key), deadline).await
}

/// Parses a schema, once for all requests.
pub(crate) async fn parse(context: &Context, schema: &Arc<CachedSchema>) -> Result<Schema, Error> {
    let parse = || {
        let schema = schema.clone();
        context.registry.compute(Work::Read, move || schema.resolved.parse())
    };
    schema.parsed.get_or_init(parse).await.clone()
}

async fn fetch(
    context: &Arc<Context>,
    caller: Option<&Caller>,
    selector: Selector,
    key: CacheKey,
    deadline: Instant,
) -> Result<Arc<CachedSchema>, Error> {
    let Served { result, generation, subjects: referenced_subjects } =
        query(context, caller, Query::Request(Request::Resolve(selector)), deadline).await?;
    let Response::Resolved(resolved) = result? else {
        return Err(Error::Forwarding("The leader sent the wrong kind of response.".to_owned()));
    };
    // The registry falls back to other contexts for an id that the default context does not have yet.
    if matches!(key, CacheKey::Schema(SchemaKey::Id(_))) && resolved.subjects.iter().any(|it| has_context(it))
    {
        return Ok(Arc::new(CachedSchema {
            resolved: *resolved,
            referenced_subjects,
            parsed: Arc::default(),
        }));
    }
    Ok(context
        .registry
        .cache
        .with(|cache| cache.insert_schema(generation, key, *resolved, referenced_subjects)))
}

/// Looks up an entry. If the leader must confirm the cache first, one request asks for all that wait.
async fn lookup(context: &Arc<Context>, key: &CacheKey, deadline: Instant) -> Result<Option<Cached>, Error> {
    let (registry, arrived) = (&context.registry, context.now());
    let get = || registry.cache.with(|cache| cache.get(key, arrived));
    let mut found = get();
    if matches!(found, Lookup::Unconfirmed) {
        let _permit = tokio::select! { biased;
            permit = registry.cache_refresh.acquire() => Some(permit),
            () = context.sleep_until(deadline) => None,
        };
        if matches!(get(), Lookup::Unconfirmed) {
            query(context, None, Query::Generation, deadline).await?;
        }
        found = get();
    }
    if let Lookup::Hit(cached) = found {
        registry.stats.cache_hits.add(1);
        return Ok(Some(cached));
    }
    registry.stats.cache_misses.add(1);
    Ok(None)
}

fn has_context(subject: &str) -> bool {
    ::registry::subject::split(subject).0 != "."
}
