//! The copies that run on this node, each in its own task and as the principal that has started it.

use super::Input;
use crate::prelude::*;
use client::admin::{CopySide, CopyStatus, SchemaSource, TopicCopy};
use http::BoxFuture;
use schema::Schema;
use schema::wire::SchemaKey;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Locked;

/// The copies that run at a time, on the node and for one principal. Each takes up to about 150 MiB.
const RUNNING_MAX: usize = 4;
const RUNNING_PER_PRINCIPAL_MAX: usize = 2;
/// The copies that a node remembers. The oldest one that has ended is forgotten first.
const KEPT_MAX: usize = 100;

#[derive(Clone)]
pub(super) struct Job {
    pub id: u64,
    principal: String,
    pub input: Input,
    pub status: CopyStatus,
    pub is_stopping: bool,
    /// `None` while it runs.
    pub outcome: Option<Result<(), String>>,
}

#[derive(Clone)]
pub(super) struct Jobs(Arc<Locked<BTreeMap<u64, Job>>>);

fn principal(cx: &Context) -> String {
    cx.session.identity().principal.to_string()
}

impl Jobs {
    pub fn new() -> Jobs {
        Jobs(Arc::new(Locked::new(BTreeMap::new())))
    }

    /// The principal's copies, the newest first.
    pub fn of(&self, cx: &Context) -> Vec<Job> {
        let principal = principal(cx);
        self.0.with(|jobs| jobs.values().rev().filter(|job| job.principal == principal).cloned().collect())
    }

    pub fn stop(&self, cx: &Context, id: u64) {
        let principal = principal(cx);
        self.change(id, |job| job.is_stopping |= job.principal == principal);
    }

    fn change<T>(&self, id: u64, change: impl FnOnce(&mut Job) -> T) -> Option<T> {
        self.0.with(|jobs| jobs.get_mut(&id).map(change))
    }

    pub fn start(&self, cx: &Context, copy: TopicCopy, input: Input) -> Result<()> {
        let status =
            CopyStatus { offsets: copy.remaining(), remaining: copy.remaining(), ..CopyStatus::default() };
        let principal = principal(cx);
        let id = self.0.with(|jobs| {
            let running = || jobs.values().filter(|job| job.outcome.is_none());
            let own = running().filter(|job| job.principal == principal).count();
            if running().count() >= RUNNING_MAX || own >= RUNNING_PER_PRINCIPAL_MAX {
                let why = "Too many copies run on this node. Wait for one, or use `tidemark topics copy`.";
                return Err(PageError::new(StatusCode::TOO_MANY_REQUESTS, why));
            }
            let id = jobs.keys().last().map_or(1, |last| last + 1);
            if let Some(oldest) = jobs.values().find(|job| job.outcome.is_some() && jobs.len() >= KEPT_MAX) {
                jobs.remove(&{ oldest.id });
            }
            jobs.insert(id, Job { id, principal, input, status, is_stopping: false, outcome: None });
            Ok(id)
        })?;
        let (jobs, mut registry, stopping) = (self.clone(), Registry(cx.clone()), cx.session.stopping());
        let run = async move {
            let mut report = |status| {
                let runs = jobs.change(id, |job| {
                    job.status = status;
                    !job.is_stopping
                });
                runs.expect("a running copy is kept")
            };
            let outcome = tokio::select! { biased;
                () = stopping => return,
                outcome = copy.run(Some(&mut registry), &mut report) => outcome,
            };
            jobs.change(id, |job| job.outcome = Some(outcome.map(drop)));
        };
        cx.session.node().spawn("copy", Box::pin(run));
        Ok(())
    }
}

/// Both topics have this cluster's registry, but their subjects may be in different contexts.
struct Registry(Context);

impl SchemaSource for Registry {
    fn schema<'a>(
        &'a mut self,
        _: CopySide,
        id: i32,
        subject: &'a str,
    ) -> BoxFuture<'a, Result<Option<Schema>, String>> {
        Box::pin(async move {
            match self.0.session.schema_by_key(SchemaKey::Id(id), Some(subject)).await {
                Err(registry::Error::SchemaNotFound(_)) => Ok(None),
                found => found.map(Some).map_err(|why| why.to_string()),
            }
        })
    }
}
