//! Tests URLs, limits and TLS against a mock HTTP server.

use super::*;
use crate::http_fixture::{response, serve};
use crate::mock_runtime::{self, MockRuntime};
use crate::secured_fixture::{acceptor, authority, lookup};
use model::time::Duration;
use runtime::Runtime;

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
fn missing_client_certificate_is_named_in_both_tls_versions() {
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        mock_runtime::run(&[("broker", &["10.0.0.1"])], Vec::new(), async |rt| {
            let authority = authority(&rt, "ca");
            serve(&rt, Some(acceptor(&rt, &authority, "required").await), vec![response(200, "keys")]);
            let ssl = [
                ("ssl.truststore.type", "PEM"),
                ("ssl.truststore.certificates", authority.certificate_pem()),
                ("ssl.enabled.protocols", protocol),
            ];
            let result = get(&rt, "https://broker:8080", &ssl).await;
            assert!(matches!(&result, Err(HttpError::Tls(why)) if why.contains("certificate")), "{result:?}");
        });
    }
}

#[test]
fn malformed_body_of_any_success_is_an_error_with_its_cause() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let malformed = "HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n";
        serve(&rt, None, vec![malformed.to_owned()]);
        let result = get(&rt, "http://10.0.0.1:8080", &[]).await;
        assert!(matches!(&result, Err(HttpError::Failed(why)) if why.contains("chunk size")), "{result:?}");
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

fn redirect(location: &str) -> String {
    response(302, "").replace("\r\n\r\n", &format!("\r\nLocation: {location}\r\n\r\n"))
}

#[test]
fn location_is_resolved_against_the_url_and_keeps_its_scheme() {
    let base = Url::parse("https://a:1/b/c/d?e").unwrap();
    let resolve = |location| base.redirected(location).ok().map(|url| url.origin() + &url.target);
    for (location, expected) in [
        ("https://x/y?z#f", "https://x/y?z"),
        ("//x:2/y", "https://x:2/y"),
        ("/y?u=http://z", "https://a:1/y?u=http://z"),
        ("?y", "https://a:1/b/c/d?y"),
        ("y", "https://a:1/b/c/y"),
        ("./../y", "https://a:1/b/y"),
        ("../../../y", "https://a:1/y"),
    ] {
        assert_eq!(resolve(location).as_deref(), Some(expected));
    }
    for location in ["http://a:1/", "HTTP://a:1/", "file:/keys", "https://user:password@x/", "//user@x/"] {
        assert_eq!(resolve(location), None, "{location}");
    }
}

#[test]
fn get_follows_a_limited_number_of_redirects_and_a_login_none() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let mut responses = vec![redirect("/next"); 2 * REDIRECTS_MAX + 2];
        responses.insert(REDIRECTS_MAX, response(200, "keys"));
        serve(&rt, None, responses);
        let url = "http://10.0.0.1:8080/first";
        assert_eq!(get(&rt, url, &[]).await, Ok(Bytes::from("keys")));
        assert_eq!(get(&rt, url, &[]).await, Err(HttpError::Failed("more than 20 redirects".to_owned())));
        let (endpoint, login) =
            (HttpEndpoint::load(&rt, url, &lookup(&[])).await.unwrap(), basic_authorization("a:b"));
        let posted = endpoint
            .post_form(&rt.to_client_runtime(), &login, "", 10, rt.now() + Duration::from_secs(1))
            .await;
        assert!(matches!(posted, Err(HttpError::Status { status: 302, .. })), "{posted:?}");
    });
}

#[test]
fn redirect_to_another_host_does_not_get_the_client_certificate() {
    mock_runtime::run(&[("broker", &["10.0.0.1"]), ("other", &["10.0.0.1"])], Vec::new(), async |rt| {
        let authority = authority(&rt, "ca");
        let responses =
            [redirect("/next"), response(200, "keys"), redirect("//other:8080/"), response(200, "keys")];
        serve(&rt, Some(acceptor(&rt, &authority, "required").await), responses.to_vec());
        let issued = authority.issue("client", &[]).unwrap();
        let ssl = [
            ("ssl.truststore.certificates", authority.certificate_pem()),
            ("ssl.endpoint.identification.algorithm", ""),
            ("ssl.keystore.key", issued.key_pem.expose().as_str()),
            ("ssl.keystore.certificate.chain", issued.certificate_pem.as_str()),
        ];
        assert_eq!(get(&rt, "https://broker:8080", &ssl).await, Ok(Bytes::from("keys")));
        assert!(get(&rt, "https://broker:8080", &ssl).await.is_err());
        assert_eq!(rt.tried().len(), 4);
    });
}

#[test]
fn http_uses_its_proxy_unless_the_host_is_excluded() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let mut requests = serve(&rt, None, vec![response(200, "keys")]);
        let settings = [
            ("tidemark.proxy.http", "10.0.0.1:8080"),
            ("tidemark.proxy.excluded.hosts", "a|*.Internal|10.*"),
        ];
        assert_eq!(get(&rt, "http://login/keys", &settings).await, Ok(Bytes::from("keys")));
        let request = requests.recv().await.unwrap();
        assert!(request.starts_with("GET http://login/keys HTTP/1.1\r\nhost: login\r\n"), "{request}");
        let applies =
            |settings, host| Proxy::of_scheme("http", &lookup(settings)).unwrap().unwrap().applies_to(host);
        assert!(["a", "b.internal", "10.1.2.3"].iter().all(|host| !applies(&settings, host)));
        assert!(["ab", "internal", "110.1.2.3"].iter().all(|host| applies(&settings, host)));
        assert!(["localhost", "127.0.0.2", "::1"].iter().all(|host| !applies(&settings[..1], host)));
        let invalid = get(&rt, "http://login/", &[("tidemark.proxy.http", "http://proxy:1")]).await;
        assert_eq!(invalid, Err(HttpError::Config("tidemark.proxy.http must be HOST:PORT".to_owned())));
    });
}

#[test]
fn https_goes_through_a_tunnel_and_trusts_the_default_truststore() {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let (authority, other) = (authority(&rt, "ca"), authority(&rt, "other"));
        serve(&rt, Some(acceptor(&rt, &authority, "none").await), vec![response(200, "keys"); 2]);
        let (mut clients, runtime) = (rt.accept_at("10.0.0.2:3128"), rt.clone());
        rt.spawn_detached("proxy", async move {
            for status in [200, 200, 407] {
                let (mut client, mut request) = (clients.recv().await.unwrap(), Vec::with_capacity(4096));
                client.read_buf(&mut request).await.unwrap();
                assert!(request.starts_with(b"CONNECT broker:443 HTTP/1.1\r\n"));
                client.write_all(response(status, "").as_bytes()).await.unwrap();
                if let Ok(mut server) = runtime.connect("10.0.0.1:8080".parse().unwrap()).await {
                    let _ = tokio::io::copy_bidirectional(&mut client, &mut server).await;
                }
            }
        });
        rt.write_file("/ca.pem", authority.certificate_pem());
        let settings = [
            ("tidemark.proxy.https", "10.0.0.2:3128"),
            ("tidemark.default.truststore.location", "/ca.pem"),
            ("ssl.truststore.certificates", other.certificate_pem()),
        ];
        assert_eq!(get(&rt, "https://broker", &settings[..2]).await, Ok(Bytes::from("keys")));
        let untrusted = get(&rt, "https://broker", &settings).await.unwrap_err().for_oauth();
        assert!(untrusted.contains("OAuthBearerLoginModule"), "{untrusted}");
        assert!(matches!(
            get(&rt, "https://broker", &settings).await,
            Err(HttpError::Status { status: 407, .. })
        ));
    });
}

#[test]
fn credentials_are_hidden_in_urls_and_parameters() {
    let text =
        "at https://ann:p@ss@db/x and jdbc:pg://db/x?user=ann&Password=s3&ssl=true; token = \"a b\" failed";
    let hidden = "at https://(hidden)db/x and jdbc:pg://db/x?user=ann&Password=(hidden)&ssl=true; token = (hidden) failed";
    assert_eq!(without_credentials(text), hidden);
    for text in [
        r#"{"connection.password":"a\" s3","user":"ann"}"#,
        "jdbc:oracle:thin:ann/s3@db:1521:x",
        "Authorization: Bearer s3",
        "Authorization: Basic s3",
        "amqp://ann:a/s3@host",
        "jdbc:sqlserver://db;password={a;s3};encrypt=true",
    ] {
        assert!(!without_credentials(text).contains("s3"), "{text}");
    }
}
