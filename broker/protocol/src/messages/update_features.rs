//! UpdateFeatures (key 57), versions 0 to 2: changes the cluster's finalized feature levels (KIP-584).
//!
//! Version 1 distinguishes safe from lossy downgrades and adds validate-only mode (KIP-778). Version 2
//! updates all features atomically and has a single result.

use super::pair;

records::message! {
    /// The UpdateFeatures request.
    pub struct UpdateFeaturesRequest("0-2", flexible "0+") {
        /// Request timeout, in milliseconds.
        timeout_ms: i32, "0+", default(60_000);
        /// The features.
        feature_updates: Vec<FeatureUpdateKey>, "0+";
        /// Whether to validate the request without applying it.
        validate_only: bool, "1+";
    }

    /// One feature.
    pub struct FeatureUpdateKey {
        /// Feature name, such as `metadata.version`.
        feature: String, "0+";
        /// The new level; below 1 to disable the feature.
        max_version_level: i16, "0+";
        /// Whether the new level may be lower than the current one.
        allow_downgrade: bool, "0";
        /// 1 for an upgrade, 2 for a lossless downgrade, 3 for a downgrade that may lose metadata.
        upgrade_type: i8, "1+", default(1);
    }

    /// The UpdateFeatures response.
    pub struct UpdateFeaturesResponse("0-2", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The features, before version 2.
        results: Vec<UpdatableFeatureResult>, "0-1", ignorable;
    }

    /// One feature in the response.
    pub struct UpdatableFeatureResult {
        /// Feature name.
        feature: String, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(UpdateFeatures: UpdateFeaturesRequest, UpdateFeaturesResponse);
