//! Serves a query on the leader of `_schemas`.
//!
//! A read runs on a snapshot of the committed state. A write goes to the coordinator, which hands any parsing
//! back to this task. Neither delays the coordinator, whatever the schema.

use super::leadership::confirm;
use super::routing::check_enabled;
use crate::context::Context;
use crate::registry::{
    Caller, Command, Failure, Generation, Query, Reply, Rights, Served, TopicView, Work, check_topic,
};
use ::registry::{Outcome, Registry, Request, Response, Step};
use model::SCHEMAS_TOPIC;
use protocol::ErrorCode;

pub(super) async fn serve(
    context: &Context,
    caller: Option<&Caller>,
    query: Query,
) -> Result<Served, Failure> {
    check_enabled(context).map_err(Failure::Final)?;
    let view = {
        let image = context.image();
        check_topic(&image, &context.request_settings()).map_err(Failure::Final)?;
        TopicView::of(&image)
    };
    if view.leadership.and_then(|leadership| leadership.leader()) != Some(context.settings.node_id) {
        return Err(Failure::NotApplied(cause(ErrorCode::NotCoordinator)));
    }
    let rights = Rights::of(&context.authorizer, caller);
    // A write takes a snapshot too. If the coordinator is not ready, the write is then known to be unapplied.
    let snapshot = match context.registry.send(Command::Snapshot).await {
        Ok(Reply::Snapshot(registry, generation)) => (registry, generation),
        Ok(_) => unreachable!("the reply to `Snapshot` is a snapshot"),
        Err(code) => return Err(Failure::NotApplied(cause(code))),
    };
    let (served, has_records) = match query {
        Query::Request(request) if request.writes() => write(context, request, rights).await?,
        query => evaluate(context, snapshot, rights, query).await,
    };
    if !has_records {
        confirm(context, view).await?;
    }
    Ok(served)
}

/// Returns the result, and whether records were committed for it.
async fn write(context: &Context, request: Request, rights: Rights) -> Result<(Served, bool), Failure> {
    let mut command = Command::Write(request, rights);
    loop {
        match context.registry.send(command).await.map_err(|code| Failure::Unknown(cause(code)))? {
            Reply::Check(check) => {
                command = Command::Finish(context.registry.compute(Work::Check, || check.run()).await);
            }
            Reply::Done { result, generation, has_records } => {
                return Ok((Served { result, generation, subjects: Vec::new() }, has_records));
            }
            Reply::Snapshot(..) | Reply::Summary(_) => unreachable!("the reply to a write is its next step"),
        }
    }
}

/// Runs a query on a private copy of a registry. Also returns whether it generated records, which it drops.
pub(super) async fn evaluate(
    context: &Context,
    (mut registry, generation): (Registry, Generation),
    rights: Rights,
    query: Query,
) -> (Served, bool) {
    let (is_point_read, now_ms) = (query.is_point_read(), context.wall().0);
    let Query::Request(request) = query else {
        return (Served { result: Ok(Response::Empty), generation, subjects: Vec::new() }, false);
    };
    let subjects = subjects_for_cache(&registry, &rights, &request);
    let first_step = move || (rights.handle(&mut registry, request, now_ms), registry);
    let (mut step, mut registry) =
        if is_point_read { first_step() } else { context.registry.compute(Work::Read, first_step).await };
    loop {
        match step {
            Step::Done(Outcome { records, response }) => {
                return (Served { result: response, generation, subjects }, !records.is_empty());
            }
            Step::Check(check) => {
                let kind = if is_point_read { Work::Read } else { Work::Check };
                step = registry.finish(context.registry.compute(kind, || check.run()).await, now_ms);
            }
        }
    }
}

/// The subjects whose ACLs decide whether a cache may serve the response to another client.
fn subjects_for_cache(registry: &Registry, rights: &Rights, request: &Request) -> Vec<String> {
    /// A client that may read only other subjects of the schema is not served from the cache.
    const SUBJECTS_MAX: usize = 16;
    match request {
        Request::Resolve(selector) => rights.referenced_subjects(registry, selector),
        Request::SchemaById { id, subject, .. } => {
            let subjects = rights.subjects_with_schema(registry, *id, subject.as_deref());
            subjects.into_iter().take(SUBJECTS_MAX).collect()
        }
        _ => Vec::new(),
    }
}

fn cause(code: ErrorCode) -> String {
    match code {
        ErrorCode::CoordinatorLoadInProgress => format!("the leader is loading {SCHEMAS_TOPIC}"),
        ErrorCode::CoordinatorNotAvailable => format!("the leader cannot commit records to {SCHEMAS_TOPIC}"),
        _ => format!("the leader of {SCHEMAS_TOPIC} has changed, or has to load the topic again"),
    }
}
