//! Tests the client credentials grant and the token cache against a mock OAuth server.

use super::*;
use crate::ToClientRuntime;
use crate::http_fixture::{response, serve};
use crate::mock_runtime::{self, MockRuntime};
use crate::secured_fixture::lookup;
use runtime::Runtime;

async fn source(rt: &MockRuntime, url: &str) -> TokenSource {
    let options = [("clientId", "app"), ("clientSecret", "hunter2"), ("scope", "read write/all")];
    TokenSource::load(&rt.to_client_runtime(), &lookup(&[(URL, url)]), &lookup(&options)).await.unwrap()
}

fn granted(token: &str) -> String {
    response(200, &format!(r#"{{"access_token":"{token}","expires_in":100}}"#))
}

#[test]
fn token_is_cached_refreshed_and_kept_while_the_server_is_down() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let mut requests = serve(&rt, None, vec![granted("first"), granted("second"), response(503, "")]);
        let source = source(&rt, "http://10.0.0.1:8080/token").await;
        for (second, expected) in [(0, "first"), (69, "first"), (71, "second"), (150, "second")] {
            rt.sleep_until(Instant(0) + Duration::from_secs(second)).await;
            assert_eq!(
                source.token(&rt.to_client_runtime()).await.unwrap().expose(),
                expected,
                "at {second} s"
            );
        }
        rt.sleep_until(Instant(0) + Duration::from_secs(172)).await;
        assert!(matches!(source.token(&rt.to_client_runtime()).await, Err(OpenError::Interrupted(_))));
        let request = requests.recv().await.unwrap();
        assert!(request.contains("authorization: Basic YXBwOmh1bnRlcjI=\r\n"), "{request}");
        assert!(
            request.ends_with("\r\n\r\ngrant_type=client_credentials&scope=read+write%2Fall"),
            "{request}"
        );
    });
}

#[test]
fn discarded_token_is_requested_again_and_a_wrong_secret_is_a_rejection() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        serve(&rt, None, vec![granted("first"), response(401, "invalid_client")]);
        let source = source(&rt, "http://10.0.0.1:8080/token?key=hunter2").await;
        source.token(&rt.to_client_runtime()).await.unwrap();
        source.discard();
        let expected =
            "cannot get an OAuth token from http://10.0.0.1:8080/token: HTTP status 401: invalid_client";
        assert_eq!(source.token(&rt.to_client_runtime()).await, Err(OpenError::rejected(expected)));
    });
}

#[test]
fn token_file_is_read_at_every_login() {
    mock_runtime::run(&[], Vec::new(), async |rt| {
        let source = source(&rt, "file:///run/token").await;
        assert!(matches!(source.token(&rt.to_client_runtime()).await, Err(OpenError::Rejected(_))));
        for token in ["first", "second"] {
            rt.write_file("/run/token", &format!("{token}\n"));
            assert_eq!(source.token(&rt.to_client_runtime()).await.unwrap().expose(), token);
        }
    });
}

#[test]
fn lifetime_of_a_jwt_ends_at_its_exp_claim() {
    let jwt = |claims: &str| format!("e30.{}.c2ln", URL_SAFE_NO_PAD.encode(claims));
    assert_eq!(jwt_lifetime(&jwt(r#"{"exp":100}"#), 40_000), Some(Duration::from_secs(60)));
    assert_eq!(jwt_lifetime(&jwt(r#"{"exp":10}"#), 40_000), Some(Duration::ZERO));
    assert_eq!(jwt_lifetime(&jwt("[]"), 0), None);
    assert_eq!(jwt_lifetime("opaque", 0), None);
}
