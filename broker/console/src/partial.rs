//! Lets a page show the data that it has while a node is down or slow.

use crate::prelude::*;
use client::admin::{Admin, AdminError, Moves, PerPartition};
use model::time::Duration;
use protocol::messages::metadata::MetadataResponseTopic;

/// The time for which a page waits for data that it can do without.
const OPTIONAL_TIMEOUT: Duration = Duration::from_millis(1_000);
/// The time that a broker has to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1_000);
/// The time that a fenced broker gets to respond. It is usually down.
pub(crate) const FENCED_TIMEOUT: Duration = Duration::from_millis(300);
/// The time for which a page repeats a request while a leader or a coordinator changes.
const RETRY_TIMEOUT: Duration = Duration::from_millis(200);

/// An admin client that gives up on a broker or a partition early. A change should use [`Context::admin`].
pub(crate) async fn admin(cx: &Context) -> Result<Admin> {
    let mut admin = cx.admin().await?;
    admin.set_broker_connect_timeout(CONNECT_TIMEOUT);
    admin.set_retry_timeout(RETRY_TIMEOUT);
    Ok(admin)
}

/// The output of `call`, or `None` if it takes too long.
pub(crate) async fn in_time<T>(cx: &Context, call: impl Future<Output = T>) -> Option<T> {
    let node = cx.session.node();
    tokio::select! {
        biased;
        output = call => Some(output),
        () = node.sleep_until(node.now() + OPTIONAL_TIMEOUT) => None,
    }
}

/// The result of `call`, or `None` if it fails or takes too long.
pub(crate) async fn optional<T>(
    cx: &Context,
    call: impl Future<Output = Result<T, AdminError>>,
) -> Option<T> {
    in_time(cx, call).await?.ok()
}

/// The result of CPU-bound `work`, which must not delay the node's other requests.
pub(crate) async fn compute<T: Send + 'static>(cx: &Context, work: impl FnOnce() -> T + Send + 'static) -> T {
    let (reply, result) = tokio::sync::oneshot::channel();
    cx.session.node().compute(Box::new(move || drop(reply.send(work())))).await;
    result.await.expect("the work has run")
}

/// The reassignments among `topics`. There are none for a principal that may not list them.
pub(crate) async fn moves(cx: &Context, topics: &[MetadataResponseTopic]) -> Result<Moves> {
    let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
    // A reassignment completes once all replicas are in sync.
    if partitions.all(|at| at.isr_nodes.len() == at.replica_nodes.len()) {
        return Ok(Moves::default());
    }
    let mut admin = admin(cx).await?;
    Ok(Moves::new(optional(cx, admin.reassignments()).await.unwrap_or_default()))
}

/// The operator's requests to the balancer. There are none for a principal that may not read them.
pub(crate) async fn requests(cx: &Context) -> Result<balancer::State> {
    Ok(optional(cx, admin(cx).await?.balancer_state()).await.unwrap_or_default())
}

/// Warns that the page lacks the `missing` of the brokers that have failed.
pub(crate) fn warn<'a>(
    page: Page,
    missing: &str,
    failed: impl IntoIterator<Item = (&'a i32, &'a AdminError)>,
) -> Page {
    failed.into_iter().fold(page, |page, (broker, error)| {
        page.warning(match error.code() {
            Some(code) => format!("The {missing} of broker {broker} are missing. {}", code.description()),
            None => format!("Broker {broker} is not responding, so its {missing} are missing."),
        })
    })
}

/// Fails if a change has failed for some partitions, and says for how many it was made. `verb` is in the past
/// tense.
pub(crate) fn check_all(results: PerPartition<()>, verb: &str) -> Result<()> {
    let (all, done) = (results.len(), results.values().flatten().count());
    let failure = results.into_iter().find_map(|(partition, result)| Some((partition, result.err()?)));
    let Some((partition, error)) = failure else { return Ok(()) };
    let mut error = PageError::from(error);
    error.message = format!("{verb} {done} of {all} partitions. {partition} failed: {}", error.message);
    Err(error)
}
