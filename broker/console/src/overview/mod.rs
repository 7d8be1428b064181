//! The first page: the health of the cluster.

use crate::prelude::*;

pub(crate) fn routes() -> Router {
    Router::new().route(url::ROOT, get(overview))
}

#[derive(Template)]
#[template(path = "overview/overview.html")]
struct Overview {
    brokers: usize,
    topics: usize,
}

async fn overview(cx: Context) -> Result<Page> {
    let overview = Overview { brokers: cx.brokers().await?.brokers.len(), topics: cx.topics().await?.len() };
    Ok(Page::new("Overview", &overview).live())
}
