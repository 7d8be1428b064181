//! The settings of a consumer instance, from the request that creates it.

use crate::error::ApiError;
use crate::rest::embedded::Embedded;
use crate::rest::json::Scalar;
use crate::rest::{error, reader};
use client::consumer::{IsolationLevel, Reset};
use model::time::Duration;
use serde::Deserialize;

/// Confluent's maximum of `fetch.min.bytes`.
const MIN_BYTES_MAX: i64 = 10_000_000;
/// The time that a read waits for records if neither the request nor the instance sets one.
const READ_TIMEOUT_DEFAULT: Duration = Duration::from_secs(1);
const READ_TIMEOUT_MAX: Duration = Duration::from_secs(60);

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CreateRequest {
    /// The former name of `name`, which takes precedence.
    pub id: Option<String>,
    pub name: Option<String>,
    format: Option<String>,
    #[serde(rename = "auto.offset.reset")]
    reset: Option<String>,
    #[serde(rename = "auto.commit.enable", alias = "enable.auto.commit")]
    auto_commit: Option<Scalar<String>>,
    #[serde(rename = "fetch.min.bytes", alias = "responseMinBytes")]
    min_bytes: Option<Scalar<i64>>,
    #[serde(rename = "consumer.request.timeout.ms", alias = "requestWaitMs")]
    timeout_ms: Option<Scalar<i64>>,
    #[serde(rename = "isolation.level")]
    isolation: Option<String>,
    /// Clients of Karapace send this. It has no effect.
    #[serde(rename = "topic.metadata.refresh.interval.ms")]
    _metadata_refresh_ms: Option<Scalar<i64>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Settings {
    pub format: Embedded,
    pub reset: Reset,
    pub isolation: IsolationLevel,
    pub auto_commit: bool,
    /// The size of keys and values for which a read waits.
    pub min_bytes: Option<usize>,
    timeout: Option<Duration>,
}

impl Settings {
    pub fn new(request: &CreateRequest) -> Result<Settings, ApiError> {
        let invalid = |name: &str, value: &str, allowed: &str| {
            let detail = format!("Invalid value {} for configuration {name}", error::excerpt(value));
            ApiError::coded(
                42204,
                format!("Invalid consumer configuration: {detail}: must be one of: {allowed}"),
            )
        };
        let format = Embedded::from_name(request.format.as_deref().unwrap_or("binary"));
        let format = format.filter(|format| *format != Embedded::String);
        let reset = match request.reset.as_deref().unwrap_or("latest") {
            "earliest" => Reset::Earliest,
            "latest" => Reset::Latest,
            "none" => Reset::Error,
            other => return Err(invalid("auto.offset.reset", other, "latest, earliest, none")),
        };
        let auto_commit = request.auto_commit.as_ref().map_or("true", |text| &text.0);
        let isolation = request.isolation.as_deref().unwrap_or("read_uncommitted");
        let min_bytes = request.min_bytes.map_or(-1, |bytes| bytes.0);
        if !(-1..=MIN_BYTES_MAX).contains(&min_bytes) {
            let message = format!(
                "Invalid consumer configuration. It does not abide by the constraints: Invalid value \
                 {min_bytes} for configuration fetch.min.bytes: must be from -1 to {MIN_BYTES_MAX}"
            );
            return Err(ApiError { error_code: 40001, ..ApiError::coded(422, message) });
        }
        Ok(Settings {
            format: format.ok_or_else(|| ApiError::coded(422, "Invalid format type."))?,
            reset,
            isolation: reader::isolation_level(isolation)
                .ok_or_else(|| invalid("isolation.level", isolation, "read_committed, read_uncommitted"))?,
            auto_commit: (auto_commit.to_ascii_lowercase().parse())
                .map_err(|_| invalid("auto.commit.enable", auto_commit, "true, false"))?,
            min_bytes: usize::try_from(min_bytes).ok(),
            timeout: request.timeout_ms.and_then(|ms| positive_millis(ms.0)),
        })
    }

    /// The time that a read with this `timeout` parameter waits.
    pub fn read_timeout(&self, requested_ms: Option<i64>) -> Duration {
        let timeouts = requested_ms.and_then(positive_millis).into_iter().chain(self.timeout);
        timeouts.min().unwrap_or(READ_TIMEOUT_DEFAULT).min(READ_TIMEOUT_MAX)
    }
}

fn positive_millis(ms: i64) -> Option<Duration> {
    (ms > 0).then(|| Duration::from_millis(ms.unsigned_abs()))
}
