//! ApiVersions (key 18), versions 0 to 5: the APIs and features that a broker supports. It is the first
//! request on most connections.
//!
//! The client does not yet know the broker's versions, so the response header is always version 0. A request
//! with an unknown version gets a version 0 response, and its body is not read (KIP-511): see
//! [`ApiVersionsResponse::unsupported`]. Version 3 adds features (KIP-584) and is the first flexible one, 4
//! allows a minimum feature level of 0 (KAFKA-17011), and 5 lets the client name the cluster and node that it
//! expects (KIP-1242).

use super::pair;
use crate::{ApiKey, ErrorCode, Supported};
use bytes::Bytes;
use records::codec::{DecodeError, Reader};
use records::message::Message;

records::message! {
    /// The ApiVersions request.
    pub struct ApiVersionsRequest("0-5", flexible "3+") {
        /// The name of the client's library.
        client_software_name: String, "3+", ignorable;
        /// The version of the client's library.
        client_software_version: String, "3+", ignorable;
        /// The cluster id that the client expects.
        cluster_id: Option<String>, "5+", nullable("5+"), default_null, ignorable;
        /// The node id that the client expects; -1 for any.
        node_id: i32, "5+", default(-1), ignorable;
    }

    /// The ApiVersions response.
    pub struct ApiVersionsResponse("0-5", flexible "3+") {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The APIs.
        api_keys: Vec<ApiVersion>, "0+";
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "1+", ignorable;
        /// The features that the broker supports.
        supported_features: Vec<SupportedFeatureKey>, "3+", tag(0, "3+"), ignorable;
        /// The epoch of the finalized features; -1 when it is not known.
        finalized_features_epoch: i64, "3+", default(-1), tag(1, "3+"), ignorable;
        /// The feature levels finalized for the whole cluster.
        finalized_features: Vec<FinalizedFeatureKey>, "3+", tag(2, "3+"), ignorable;
        /// Used in ZooKeeper migration. Tidemark never sets it.
        zk_migration_ready: bool, "3+", tag(3, "3+"), ignorable;
        /// What the node can do beyond Kafka's protocol, one bit each. Only Tidemark sends this and the
        /// following fields, and only to Tidemark.
        capabilities: i64, "3+", tag(10000, "3+"), ignorable;
        /// The history in a controller's metadata log, as `ID:LOG_END`; empty if the log names none yet.
        history: String, "3+", tag(10001, "3+"), ignorable;
        /// Whether the controller knows that the identity of that history is committed.
        is_history_committed: bool, "3+", tag(10002, "3+"), ignorable;
        /// The controller's cluster ID.
        cluster_id: String, "3+", tag(10003, "3+"), ignorable;
        /// The latest activations in the controller's log, as `EPOCH:START:RANDOM,...`.
        activations: String, "3+", tag(10004, "3+"), ignorable;
        /// The offset below which the controller knows its log to be committed.
        committed_end: i64, "3+", tag(10005, "3+"), ignorable;
    }

    /// An API and its versions.
    pub struct ApiVersion {
        /// API key.
        api_key: i16, "0+";
        /// Lowest supported version.
        min_version: i16, "0+";
        /// Highest supported version.
        max_version: i16, "0+";
    }

    /// A feature that the broker supports.
    pub struct SupportedFeatureKey {
        /// Feature name.
        name: String, "3+";
        /// Lowest supported level.
        min_version: i16, "3+";
        /// Highest supported level.
        max_version: i16, "3+";
    }

    /// A finalized feature.
    pub struct FinalizedFeatureKey {
        /// Feature name.
        name: String, "3+";
        /// Highest finalized level.
        max_version_level: i16, "3+";
        /// Lowest finalized level.
        min_version_level: i16, "3+";
    }
}

pair!(ApiVersions: ApiVersionsRequest, ApiVersionsResponse);

impl From<&Supported> for ApiVersion {
    fn from(supported: &Supported) -> ApiVersion {
        ApiVersion { api_key: supported.key as i16, min_version: supported.min, max_version: supported.max }
    }
}

impl ApiVersionsResponse {
    /// A response with the APIs of `table` and no features.
    pub fn offering(table: &[Supported]) -> ApiVersionsResponse {
        ApiVersionsResponse { api_keys: table.iter().map(ApiVersion::from).collect(), ..Default::default() }
    }

    /// The response to a request with an unknown version, to be encoded as version 0. It has an error and the
    /// version range of ApiVersions only, so that the client can retry.
    pub fn unsupported(table: &[Supported]) -> ApiVersionsResponse {
        let own = table.iter().filter(|supported| supported.key == ApiKey::ApiVersions);
        ApiVersionsResponse {
            error_code: ErrorCode::UnsupportedVersion as i16,
            api_keys: own.map(ApiVersion::from).collect(),
            ..Default::default()
        }
    }

    /// Removes the features with a minimum level of 0 if `version` is below 4, because such clients cannot
    /// read them (KAFKA-17492).
    pub fn for_version(mut self, version: i16) -> ApiVersionsResponse {
        if version < 4 {
            self.supported_features.retain(|feature| feature.min_version != 0);
        }
        self
    }

    /// Decodes a response frame (without its length prefix) to a request of `version`. Falls back to version
    /// 0, which a broker uses if it does not support `version`.
    pub fn decode_frame(frame: Bytes, version: i16) -> Result<(i32, ApiVersionsResponse), DecodeError> {
        let mut reader = Reader::new(frame);
        let correlation_id = reader.i32()?;
        let mut again = reader.clone();
        let response = ApiVersionsResponse::decode(&mut reader, version)
            .or_else(|_| ApiVersionsResponse::decode(&mut again, 0))?;
        Ok((correlation_id, response))
    }
}

#[cfg(test)]
#[path = "api_versions_test.rs"]
mod tests;
