//! UpdateFeatures (key 57), versions 0 to 2: the levels of features that the whole cluster agrees on (KIP-584).
//!
//! Version 1 tells a safe downgrade from one that loses metadata, and can only check (KIP-778). 2 changes all features or
//! none, and so has one result.

use super::pair;

records::message! {
    /// Which features.
    pub struct UpdateFeaturesRequest("0-2", flexible "0+") {
        /// Milliseconds to wait until it is done.
        timeout_ms: i32, "0+", default(60_000);
        /// The features.
        feature_updates: Vec<FeatureUpdateKey>, "0+";
        /// Only check that they could be changed.
        validate_only: bool, "1+";
    }

    /// One feature.
    pub struct FeatureUpdateKey {
        /// Its name, `metadata.version` for one.
        feature: String, "0+";
        /// The level that it is to have; below 1 to take it away.
        max_version_level: i16, "0+";
        /// The level may be lower than before.
        allow_downgrade: bool, "0";
        /// 1 to go up, 2 to go down if nothing is lost, 3 to go down in any case.
        upgrade_type: i8, "1+", default(1);
    }

    /// What became of them.
    pub struct UpdateFeaturesResponse("0-2", flexible "0+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// Zero, or what went wrong.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
        /// The features, before version 2.
        results: Vec<UpdatableFeatureResult>, "0-1", ignorable;
    }

    /// One feature of an answer.
    pub struct UpdatableFeatureResult {
        /// Its name.
        feature: String, "0+";
        /// Zero, or why its level is what it was.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(UpdateFeatures: UpdateFeaturesRequest, UpdateFeaturesResponse);
