//! Checks a client's batch for `_schemas` against the registry that this broker leads.
//!
//! A batch with a record that would replace a schema gets INVALID_RECORD. From the check to the append, the
//! request holds the registry's [write turn](crate::registry::SchemaRegistry::write_turn).

use super::schema_scan::SchemaFault;
use crate::context::Context;
use crate::registry::{Command, Reply, TopicView, Work};
use crate::support::decompression::SizeClass;
use ::registry::Registry;
use bytes::Bytes;
use model::time::Duration;
use protocol::ErrorCode;
use records::batch::for_each_record;
use shard::error_codes;
use shard::messages::AppendRejection;
use tokio::sync::SemaphorePermit;

/// How long a batch waits for the registry, which may have to load the topic.
const TIMEOUT: Duration = Duration::from_secs(5);
const BACKOFF: Duration = Duration::from_millis(10);

/// Returns the write turn, or sets `faults` to the first `faults_max` records that are not admitted.
pub(super) async fn check<'a>(
    context: &'a Context,
    batch: Bytes,
    class: SizeClass,
    faults_max: usize,
    faults: &mut Vec<SchemaFault>,
) -> Result<SemaphorePermit<'a>, AppendRejection> {
    let current = tokio::select! { biased;
        current = current_state(context) => current,
        () = context.sleep_until(context.now() + TIMEOUT) => None,
    };
    let Some((turn, mut registry)) = current else {
        let message = Some("cannot check the records now: the schema registry is not available");
        return Err(AppendRejection { message, ..ErrorCode::RequestTimedOut.into() });
    };
    let _slot = context.decompression.slot(class).await;
    let admit_all = move || {
        let mut faults = Vec::new();
        let scanned = for_each_record(&batch, class.bytes_max(), |record| {
            if faults.len() < faults_max.max(1)
                && let Err(conflict) = registry.admit(record.key, record.value)
            {
                let reason = format!("The schema registry rejects record {}: {conflict}", record.index);
                faults.push(SchemaFault { index: record.index as i32, reason });
            }
        });
        scanned.map(|()| faults)
    };
    let scanned = context.registry.compute(Work::Decode, admit_all).await;
    *faults = scanned.map_err(|error| error_codes::rejected(error.into()))?;
    if faults.is_empty() { Ok(turn) } else { Err(ErrorCode::InvalidRecord.into()) }
}

/// The write turn, and the state after all records of the log. `None` if this broker is not the leader.
async fn current_state(context: &Context) -> Option<(SemaphorePermit<'_>, Registry)> {
    let turn = context.registry.write_turn().await;
    while TopicView::of(&context.image()).leadership?.leader() == Some(context.settings.node_id) {
        if let Ok(Reply::Snapshot(registry, _)) = context.registry.send(Command::Snapshot).await {
            return Some((turn, registry));
        }
        context.sleep_until(context.now() + BACKOFF).await;
    }
    None
}
