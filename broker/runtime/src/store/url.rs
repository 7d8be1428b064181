//! The URL that selects an object store.

use super::ObjectKey;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

/// Where the objects are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreUrl {
    /// `file:///PATH`. The path is taken literally, without percent-decoding.
    Directory(PathBuf),
    /// `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or `az://CONTAINER/PREFIX`.
    Bucket(Bucket),
}

/// A bucket, or a directory in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bucket {
    /// The API.
    pub provider: Provider,
    /// The name of the bucket, or of Azure's container.
    pub name: String,
    /// The directory that has all objects.
    pub prefix: Option<ObjectKey>,
}

/// The API of a bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provider {
    /// Amazon S3, or a compatible server.
    S3,
    /// Google Cloud Storage.
    Gcs,
    /// Azure Blob Storage.
    Azure,
}

/// The reason omits the URL, which may contain a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid URL of an object store: {0}")]
pub struct InvalidUrl(String);

const SCHEMES: [(&str, Provider); 3] = [("s3", Provider::S3), ("gs", Provider::Gcs), ("az", Provider::Azure)];

impl FromStr for StoreUrl {
    type Err = InvalidUrl;

    fn from_str(text: &str) -> Result<StoreUrl, InvalidUrl> {
        let invalid = |why: &str| InvalidUrl(why.to_owned());
        let (scheme, rest) = text.trim().split_once("://").unwrap_or_default();
        if scheme.eq_ignore_ascii_case("file") {
            return match rest.starts_with('/') {
                true => Ok(StoreUrl::Directory(rest.into())),
                false => Err(invalid("a directory needs an absolute path, as in file:///mnt/archive")),
            };
        }
        let Some(&(_, provider)) = SCHEMES.iter().find(|(name, _)| scheme.eq_ignore_ascii_case(name)) else {
            return Err(invalid("it must start with s3://, gs://, az:// or file://"));
        };
        if rest.contains(['@', ':', '?']) {
            return Err(invalid(
                "it names only the bucket and a prefix; the endpoint and the keys are options",
            ));
        }
        let rest = rest.trim_end_matches('/');
        let (name, prefix) = rest.split_once('/').map_or((rest, None), |(name, prefix)| (name, Some(prefix)));
        ObjectKey::new(name).map_err(|_| invalid("the bucket's name is missing or invalid"))?;
        let prefix = prefix.map(ObjectKey::new).transpose().map_err(|why| invalid(&why.to_string()))?;
        Ok(StoreUrl::Bucket(Bucket { provider, name: name.to_owned(), prefix }))
    }
}

impl Bucket {
    /// An object's name in the bucket.
    pub fn path_of(&self, key: &ObjectKey) -> String {
        self.prefix.as_ref().map_or_else(|| key.to_string(), |prefix| format!("{prefix}/{key}"))
    }

    /// The inverse of [`Bucket::path_of`].
    pub fn key_of(&self, path: &str) -> Option<ObjectKey> {
        let key = match &self.prefix {
            Some(prefix) => path.strip_prefix(prefix.as_str())?.strip_prefix('/')?,
            None => path,
        };
        ObjectKey::new(key).ok()
    }
}

impl fmt::Display for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (scheme, _) = SCHEMES.iter().find(|(_, it)| *it == self.provider).expect("each has a scheme");
        write!(f, "{scheme}://{}", self.name)?;
        self.prefix.iter().try_for_each(|prefix| write!(f, "/{prefix}"))
    }
}

impl fmt::Display for StoreUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StoreUrl::Directory(path) => write!(f, "file://{}", path.display()),
            StoreUrl::Bucket(bucket) => bucket.fmt(f),
        }
    }
}

#[cfg(test)]
#[path = "url_test.rs"]
mod tests;
