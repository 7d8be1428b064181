//! Tests URLs, limits and TLS against a mock HTTP server.

use super::*;
use crate::http_fixture::{response, serve};
use crate::mock_runtime::{self, MockRuntime};
use crate::secured_fixture::{acceptor, authority, lookup};
use model::time::Duration;

async fn get(rt: &MockRuntime, url: &str, ssl: &[(&str, &str)]) -> Result<Bytes, HttpError> {
    HttpEndpoint::load(rt, url, &lookup(ssl)).await?.get(rt, 10, rt.now() + Duration::from_secs(1)).await
}

#[test]
fn get_returns_only_a_complete_body_within_the_limit() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nke\r\n2\r\nys\r\n0\r\n\r\n";
        let status = |status, text: &str| Err(HttpError::Status { status, text: text.to_owned() });
        let cases = [
            (response(200, "keys"), Ok(Bytes::from("keys"))),
            (chunked.to_owned(), Ok(Bytes::from("keys"))),
            (response(200, "eleven long"), Err(HttpError::TooLong(10))),
            (response(302, "moved"), status(302, "moved")),
            (response(500, "a\nb"), status(500, "a\\nb")),
            (response(200, "keys").replace("keys", "ke"), Err(HttpError::TimedOut)),
        ];
        let mut requests = serve(&rt, None, cases.iter().map(|(response, _)| response.clone()).collect());
        for (_, expected) in cases {
            assert_eq!(get(&rt, "http://10.0.0.1:8080/keys?a=b", &[]).await, expected);
        }
        let request = requests.recv().await.unwrap();
        assert!(request.starts_with("GET /keys?a=b HTTP/1.1\r\nhost: 10.0.0.1:8080\r\n"), "{request}");
    });
}

#[test]
fn call_appends_its_path_and_returns_the_body_of_an_error() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let mut requests = serve(&rt, None, vec![response(409, "conflict")]);
        let endpoint = HttpEndpoint::load(&rt, "http://10.0.0.1:8080/api/", &lookup(&[])).await.unwrap();
        assert!(endpoint.is_exposed());
        let login = basic_authorization("a:b");
        let request =
            JsonRequest { method: "PUT", path: "/config", authorization: Some(&login), body: Some("{}") };
        let response = endpoint.call(&rt, request, 10, rt.now() + Duration::from_secs(1)).await;
        assert_eq!(response, Ok((409, Bytes::from("conflict"))));
        let request = requests.recv().await.unwrap();
        assert!(
            request.starts_with("PUT /api/config HTTP/1.1\r\nauthorization: Basic YTpi\r\n"),
            "{request}"
        );
    });
}

#[test]
fn https_verifies_the_host_name() {
    mock_runtime::run(&[("broker", &["10.0.0.1"]), ("other", &["10.0.0.1"])], Vec::new(), async |rt| {
        let authority = authority(&rt, "ca");
        serve(&rt, Some(acceptor(&rt, &authority, "none").await), vec![response(200, "keys"); 2]);
        let ssl =
            [("ssl.truststore.type", "PEM"), ("ssl.truststore.certificates", authority.certificate_pem())];
        assert_eq!(get(&rt, "https://broker:8080", &ssl).await, Ok(Bytes::from("keys")));
        assert!(matches!(get(&rt, "https://other:8080", &ssl).await, Err(HttpError::Tls(_))));
    });
}

#[test]
fn invalid_urls_are_rejected_without_being_shown() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        for url in
            ["", "hunter2", "ftp://hunter2/", "http://a:hunter2@b/", "http://hunter2:99999/", "http://a b"]
        {
            let result = get(&rt, url, &[]).await;
            assert!(
                matches!(&result, Err(HttpError::Config(why)) if !why.contains("hunter2")),
                "{url}: {result:?}"
            );
        }
        assert!(rt.tried().is_empty());
    });
}
