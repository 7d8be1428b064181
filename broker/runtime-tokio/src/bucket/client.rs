//! Configures the library's client of a bucket.
//!
//! An option has the library's name with dots for underscores, and overrides the provider's environment
//! variable. Without keys, the client gets its credentials from the platform, such as an instance's role.

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::multipart::MultipartStore;
use object_store::{ClientConfigKey, ObjectStore, RetryConfig};
use runtime::store::{Bucket, BucketOptions, Provider};
use std::str::FromStr;
use std::sync::Arc;

/// The library's limit for a whole request. Callers have shorter ones, which depend on the request.
const TIMEOUT: &str = "10m";

/// With [`MultipartStore`], a single part can be retried.
pub(super) trait Client: ObjectStore + MultipartStore {}

impl<T: ObjectStore + MultipartStore> Client for T {}

pub(super) fn build(bucket: &Bucket, options: &BucketOptions) -> Result<Arc<dyn Client>, String> {
    // The HTTP client uses the process's default. An error means that it is set already.
    #[allow(
        deprecated,
        reason = "rustls prefers a provider with post-quantum key exchange, which ring lacks"
    )]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let retry = RetryConfig { max_retries: 0, ..RetryConfig::default() };
    let is_plain =
        |endpoint: Option<String>| endpoint.is_some_and(|url| url.starts_with("http://")).to_string();
    let client = match bucket.provider {
        Provider::S3 => {
            // Not every compatible server implements DeleteObjects.
            let builder = AmazonS3Builder::from_env().with_disable_bulk_delete(true);
            let builder = configured(builder, AmazonS3Builder::with_config, options)?;
            let endpoint = [AmazonS3ConfigKey::S3Endpoint, AmazonS3ConfigKey::Endpoint];
            let is_plain = is_plain(endpoint.iter().find_map(|key| builder.get_config_value(key)));
            let builder =
                builder.with_config(AmazonS3ConfigKey::Client(ClientConfigKey::AllowHttp), is_plain);
            builder.with_bucket_name(&bucket.name).with_retry(retry).build().map(shared)
        }
        Provider::Gcs => {
            let builder = GoogleCloudStorageBuilder::from_env();
            let builder = configured(builder, GoogleCloudStorageBuilder::with_config, options)?;
            builder.with_bucket_name(&bucket.name).with_retry(retry).build().map(shared)
        }
        Provider::Azure => {
            let builder = MicrosoftAzureBuilder::from_env();
            let builder = configured(builder, MicrosoftAzureBuilder::with_config, options)?;
            let is_plain = is_plain(builder.get_config_value(&AzureConfigKey::Endpoint));
            let builder = builder.with_config(AzureConfigKey::Client(ClientConfigKey::AllowHttp), is_plain);
            builder.with_container_name(&bucket.name).with_retry(retry).build().map(shared)
        }
    };
    client.map_err(|error| error.to_string())
}

fn configured<B, K: FromStr>(
    builder: B,
    set: impl Fn(B, K, String) -> B,
    options: &BucketOptions,
) -> Result<B, String> {
    let options = options.iter().map(|(name, value)| (name.as_str(), value.expose().as_str()));
    [("timeout", TIMEOUT)].into_iter().chain(options).try_fold(builder, |builder, (name, value)| {
        let key =
            name.replace('.', "_").parse().map_err(|_| format!("this kind of store has no option {name}"))?;
        if name.ends_with("endpoint") && !["http://", "https://"].iter().any(|it| value.starts_with(it)) {
            return Err(format!("{name} must start with https:// or http://"));
        }
        if name.ends_with("endpoint") {
            let url = reqwest::Url::parse(value).map_err(|why| format!("{name} is not a URL: {why}"))?;
            if !url.username().is_empty() || url.password().is_some() {
                return Err(format!("{name} must have no user name and no password"));
            }
        }
        Ok(set(builder, key, value.to_owned()))
    })
}

fn shared(client: impl Client) -> Arc<dyn Client> {
    Arc::new(client)
}
