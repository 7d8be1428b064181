//! Tests the stores on the real kernel, and on an S3 server.

use crate::segments_test::{open, round_trip};
use model::security::Secret;
use remote::connect;
use runtime::conformance;
use runtime::store::BucketOptions;
use runtime_tokio::TokioRuntime;
use tidemark_tests::{S3Server, directory};

async fn check(url: &str, options: &BucketOptions) {
    let data = directory();
    let rt = TokioRuntime::new(data.path()).unwrap();
    conformance::store::all(&*connect(&rt, &url.parse().unwrap(), options).await.unwrap()).await;
    round_trip(&open(&rt, (url, options), "c").await.unwrap()).await;
}

async fn error(url: &str, options: &BucketOptions) -> String {
    let data = directory();
    open(&TokioRuntime::new(data.path()).unwrap(), (url, options), "c").await.err().unwrap().to_string()
}

fn options(server: &S3Server, changed: (&str, &str)) -> Vec<(String, Secret)> {
    let value = |name, value| Secret::new(if name == changed.0 { changed.1.to_owned() } else { value });
    server.options().into_iter().map(|(name, own)| (name.to_owned(), value(name, own))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn directory_conforms_and_is_never_created() {
    let store = directory();
    let url = format!("file://{}", store.path().display());
    check(&url, &[]).await;
    assert!(error(&format!("{url}/unmounted"), &[]).await.contains("unmounted"));
    assert!(!store.path().join("unmounted").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn s3_conforms_and_names_the_cause_of_an_error() {
    let Some(server) = S3Server::start() else { return };
    let right = options(&server, ("", ""));
    check("s3://archive/a/prefix", &right).await;
    if !S3Server::is_real() {
        // SeaweedFS creates a missing bucket for an administrator, and moto checks no signature.
        return assert!(error("s3://missing", &right).await.contains("the bucket does not exist"));
    }
    for (name, cause) in
        [("access.key.id", "the access key ID is unknown"), ("secret.access.key", "the secret key is wrong")]
    {
        let message = error("s3://archive", &options(&server, (name, "mistyped"))).await;
        assert!(message.contains(cause) && !message.contains("mistyped"), "{message}");
    }
}
