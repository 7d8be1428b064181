//! Tests lists that are sent whole, streamed, or fail on a later page.

use super::*;
use crate::extract::Path;
use crate::fixture::Fixture;
use crate::rest::producers::Producers;
use crate::rest::v3::Shared;
use crate::routes::Routes;
use http_body_util::BodyExt;

/// Pages with one resource of 300 KiB and an index, and an empty page between them.
struct Source {
    remaining: std::ops::Range<usize>,
    fails_at_end: bool,
}

impl Pages for Source {
    fn next<'a>(&'a mut self, _: &'a Cluster) -> BoxFuture<'a, Result<Option<Page>, ApiError>> {
        let page = |index: usize| {
            let items = index.is_multiple_of(2).then_some(index / 2);
            Page::new(items, |_, index| json!([index, "a".repeat(300 << 10)]))
        };
        let next = match self.remaining.next() {
            None if self.fails_at_end => Err(error::retriable("a broker is down")),
            next => Ok(next.map(page)),
        };
        Box::pin(std::future::ready(next))
    }
}

fn fixture() -> Fixture {
    async fn handler(cluster: Cluster, Path((count, fails_at_end)): Path<(usize, bool)>) -> Reply {
        paged(cluster, "Thing", String::new(), Source { remaining: 0..2 * count, fails_at_end }).await
    }
    let mut routes = Routes::new("Test", Shared::new(&Producers::new()));
    routes.get("/{count}/{fails}", "List things", handler);
    Fixture::with_routes(routes.finish())
}

#[tokio::test]
async fn list_has_all_pages_in_order_at_every_length() {
    let fixture = fixture();
    for count in [0, 1, 3, 4, 6] {
        let list = fixture.request("GET", &format!("/{count}/false"), &[], "").await.json();
        let indexes: Vec<Value> = list["data"].as_array().unwrap().iter().map(|it| it[0].clone()).collect();
        assert_eq!(indexes, (0..count).map(Value::from).collect::<Vec<_>>());
        assert_eq!(list["kind"], "ThingList");
    }
}

#[tokio::test]
async fn failed_page_sets_the_status_or_aborts_the_body() {
    let fixture = fixture();
    assert_eq!(fixture.request("GET", "/2/true", &[], "").await.json()["error_code"], error::RETRIABLE);
    let streamed = fixture.respond("GET", "/5/true", &[], "").await;
    assert_eq!(streamed.status(), StatusCode::OK);
    assert!(streamed.into_body().collect().await.is_err());
}

#[tokio::test]
async fn unread_streams_limit_only_the_long_lists_of_their_principal() {
    let (mut fixture, mut unread) = (fixture(), Vec::new());
    for _ in 0..STREAMS_PER_PRINCIPAL_MAX {
        unread.push(fixture.respond("GET", "/1000000/false", &[], "").await);
    }
    assert!(unread.iter().all(|response| response.status() == StatusCode::OK));
    assert_eq!(fixture.request("GET", "/5/false", &[], "").await.status, 429);
    assert_eq!(fixture.request("GET", "/1/false", &[], "").await.status, 200);
    fixture.user = "bob";
    assert_eq!(fixture.request("GET", "/5/false", &[], "").await.status, 200);
}
