//! Writes a list of resources. A long list is streamed, because its JSON is many times larger than the
//! Kafka responses that it comes from.

use super::resource::{Cluster, Reply};
use crate::error::ApiError;
use crate::node::BoxFuture;
use crate::response::{self, BodySender, JSON};
use crate::rest::yielder::Yielder;
use crate::rest::{ReadLimit, error};
use axum::http::StatusCode;
use serde_json::{Value, json};

/// A list up to this size is sent whole, so an error still decides its status.
const FIRST_CHUNK_BYTES: usize = 1 << 20;
/// The size of each later chunk.
const CHUNK_BYTES: usize = 64 << 10;
/// Maximum number of streamed lists on a node. At the limit, a further one gets the status 429.
const STREAMS_MAX: usize = 64;
/// Maximum number of streamed lists of one principal.
const STREAMS_PER_PRINCIPAL_MAX: usize = 16;

pub(super) fn stream_limit() -> ReadLimit {
    ReadLimit::with_limits(STREAMS_MAX, STREAMS_PER_PRINCIPAL_MAX)
}

/// Resources whose data the node already has. Each becomes JSON only when it is written.
pub(super) struct Page(Box<NextResource>);

type NextResource = dyn FnMut(&Cluster) -> Option<Value> + Send;

impl Page {
    pub fn new<T: 'static>(
        items: impl IntoIterator<Item = T, IntoIter: Send + 'static> + 'static,
        describe: impl Fn(&Cluster, T) -> Value + Send + 'static,
    ) -> Page {
        let mut items = items.into_iter();
        Page(Box::new(move |cluster: &Cluster| items.next().map(|item| describe(cluster, item))))
    }
}

/// The source of a list that takes several Kafka requests.
pub(super) trait Pages: Send {
    /// The next page, or `None` at the end of the list.
    fn next<'a>(&'a mut self, cluster: &'a Cluster) -> BoxFuture<'a, Result<Option<Page>, ApiError>>;
}

/// The response with the resources of one page. `kind` is that of one resource.
pub(super) async fn of(cluster: Cluster, kind: &str, url: String, page: Page) -> Reply {
    List::new(cluster, kind, url, Some(page), None).respond().await
}

/// The response with the resources of all pages. The node holds one page at a time.
pub(super) async fn paged(cluster: Cluster, kind: &str, url: String, pages: impl Pages + 'static) -> Reply {
    List::new(cluster, kind, url, None, Some(Box::new(pages))).respond().await
}

struct List {
    cluster: Cluster,
    page: Option<Page>,
    later_pages: Option<Box<dyn Pages>>,
    /// The text that has not been sent.
    text: String,
    is_empty: bool,
    yielder: Yielder,
}

impl List {
    fn new(
        cluster: Cluster,
        kind: &str,
        url: String,
        page: Option<Page>,
        later_pages: Option<Box<dyn Pages>>,
    ) -> List {
        let metadata = json!({"self": url, "next": null});
        let text = format!(r#"{{"kind":"{kind}List","metadata":{metadata},"data":["#);
        List { cluster, page, later_pages, text, is_empty: true, yielder: Yielder::default() }
    }

    async fn respond(mut self) -> Reply {
        if self.fill(FIRST_CHUNK_BYTES).await? {
            return Ok(response::bytes(StatusCode::OK, JSON, self.text));
        }
        let session = self.cluster.session.clone();
        let permit = self.cluster.streamed_lists.acquire(&session.identity().principal)?;
        let (sender, response) = response::stream(JSON);
        let stream = async move {
            self.stream(sender).await;
            drop(permit);
        };
        session.node().spawn("rest-list", Box::pin(stream));
        Ok(response)
    }

    async fn stream(mut self, sender: BodySender) {
        let (mut is_complete, stopping) = (false, self.cluster.session.stopping());
        let send_all = async {
            while sender.send(std::mem::take(&mut self.text)).await.is_ok() && !is_complete {
                is_complete = self.fill(CHUNK_BYTES).await?;
            }
            Ok::<(), ApiError>(())
        };
        let sent = tokio::select! {
            biased;
            () = sender.closed() => Ok(()),
            () = stopping => Err(error::retriable("the node is shutting down")),
            sent = send_all => sent,
        };
        if let Err(error) = &sent {
            tracing::info!(error = ?error.message, "closing an HTTP connection: cannot complete a list");
        }
        sender.end(sent);
    }

    /// Adds resources until the text has `bytes`. Returns true if the list is complete.
    async fn fill(&mut self, bytes: usize) -> Result<bool, ApiError> {
        while self.text.len() < bytes {
            let Some(resource) = self.next_resource().await? else {
                self.text.push_str("]}");
                return Ok(true);
            };
            if !std::mem::take(&mut self.is_empty) {
                self.text.push(',');
            }
            self.text.push_str(&resource);
            self.yielder.processed(resource.len()).await;
        }
        Ok(false)
    }

    async fn next_resource(&mut self) -> Result<Option<String>, ApiError> {
        loop {
            if let Some(resource) = self.page.as_mut().and_then(|page| page.0(&self.cluster)) {
                return Ok(Some(resource.to_string()));
            }
            let Some(pages) = &mut self.later_pages else { return Ok(None) };
            self.page = pages.next(&self.cluster).await?;
            if self.page.is_none() {
                return Ok(None);
            }
        }
    }
}

#[cfg(test)]
#[path = "list_test.rs"]
mod tests;
