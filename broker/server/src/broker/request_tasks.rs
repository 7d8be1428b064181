//! Starts the tasks that request handlers call: the coordinators, forwarding, quotas and logins.

use super::startup::Startup;
use crate::cluster::forwarding::Forwarder;
use crate::cluster::producer_id_manager::ProducerIds;
use crate::cluster::remote_offsets::EndOffsetLookup;
use crate::context::{Context, RuntimeAdapter, TaskHandles};
use crate::coordinator_runtime::CoordinatorHandles;
use crate::diagnostics::Diagnostics;
use crate::handlers::write_markers;
use crate::quotas::{Quotas, Windows};
use crate::registry::SchemaRegistry;
use crate::replication::suspect_leaders::SuspectLeaders;
use crate::security::logins::{LoginTasks, Logins};
use crate::share::Shares;
use crate::transactions::{LocalMarkerWriter, TransactionManager};
use model::time::Duration;
use runtime::Runtime;
use std::sync::{Arc, Weak};
use tokio::sync::Notify;

/// The handles of the started tasks.
pub(super) struct RequestTasks {
    pub context: Arc<Context>,
    /// Stops the transaction coordinators.
    pub stop_transactions: Arc<Notify>,
}

impl<R: Runtime> Startup<R> {
    pub(super) fn start_request_tasks(
        &self,
        diagnostics: Diagnostics,
        producer_ids: ProducerIds,
        logins: Logins,
        login_tasks: LoginTasks,
    ) -> RequestTasks {
        let Startup { rt, settings, security, storage, metadata } = self;
        let transactions = TransactionManager::new(
            metadata.image.clone(),
            metadata.image_changed.transactions.clone(),
            producer_ids.clone(),
            security.clone(),
        );
        let context = Arc::new_cyclic(|context| {
            Context::new(
                settings.clone(),
                self.start_services(context, &transactions, diagnostics, producer_ids),
                metadata.members.clone(),
                metadata.image.clone(),
                metadata.request_settings.clone(),
                logins,
                RuntimeAdapter(rt.clone()),
            )
        });
        login_tasks.start(rt, metadata.image.clone(), security.clone());
        // The transaction coordinators write markers through a handler, so they need the context.
        let clock = storage.dirs.metadata.checkpoints.retention_clock();
        let stop_transactions =
            transactions.start(rt, settings, clock, storage.shards.clone(), local_marker_writer(&context));
        RequestTasks { context, stop_transactions }
    }

    /// Starts the tasks that the context refers to. `context` is usable only afterwards.
    fn start_services(
        &self,
        context: &Weak<Context>,
        transactions: &TransactionManager,
        diagnostics: Diagnostics,
        producer_ids: ProducerIds,
    ) -> TaskHandles {
        let Startup { rt, settings, security, storage, metadata } = self;
        let coordinators = crate::groups::start(
            rt,
            settings,
            storage.dirs.metadata.checkpoints.retention_clock(),
            storage.shards.clone(),
            metadata.image.clone(),
            metadata.image_changed.groups.clone(),
            diagnostics.timeline.clone(),
        );
        let handles = |image_changed: &Arc<Notify>| CoordinatorHandles {
            shards: storage.shards.clone(),
            security: security.clone(),
            image: metadata.image.clone(),
            image_changed: image_changed.clone(),
        };
        let windows = Windows {
            clients: Duration::from_secs(settings.quota_window_seconds),
            replicas: Duration::from_secs(settings.throttle_window_seconds),
        };
        TaskHandles {
            dirs: storage.dirs.clone(),
            shards: storage.shards.clone(),
            coordinators,
            transactions: transactions.coordinators(),
            add_partitions: transactions.start_client(rt, settings),
            metadata: metadata.handle.clone(),
            forwarder: Forwarder::start(rt, &metadata.members, &metadata.handle),
            producer_ids,
            registry: SchemaRegistry::new(rt, settings, handles(&metadata.image_changed.registry)),
            shares: Shares::new(rt, handles(&metadata.image_changed.shares), Arc::new(context.clone())),
            diagnostics,
            remote: storage.remote.clone(),
            suspect_leaders: SuspectLeaders::default(),
            quotas: Quotas::start(rt, windows),
            remote_offsets: EndOffsetLookup::start(rt, settings, security.clone(), metadata.image.clone()),
        }
    }
}

/// Lets the transaction coordinators call this broker's WriteTxnMarkers handler.
fn local_marker_writer(context: &Arc<Context>) -> LocalMarkerWriter {
    let context = context.clone();
    Box::new(move |request| {
        let context = context.clone();
        Box::pin(async move { write_markers(&context, request).await })
    })
}
