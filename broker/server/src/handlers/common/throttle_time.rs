//! Sets `throttle_time_ms` in an encoded response.
//!
//! It is the first field of nearly all responses, including those to metadata changes, which another node may
//! have encoded. The Produce handler sets the field itself. ApiVersions and OffsetDelete responses do not
//! report a throttle time.

use super::response::LENGTH_LEN;
use crate::quotas::throttle_ms;
use bytes::Bytes;
use model::time::Duration;
use protocol::{ApiKey, Message, Response, response_header_version};

/// Bytes of the correlation ID, and of `throttle_time_ms`.
const INT_LEN: usize = 4;

/// Whether `throttle_time_ms` is the first field of the response in this version.
pub(crate) fn is_first_field<T: Response>(version: i16) -> bool {
    let first = <T as Message>::SCHEMA.fields.iter().find(|field| field.versions.contains(version));
    first.is_some_and(|field| field.name == "throttle_time_ms")
}

/// Raises `throttle_time_ms`, which must be the response's first field, to at least `throttle`. Returns the
/// resulting throttle time.
pub(crate) fn raise_throttle_time(
    parts: &mut [Bytes],
    api: ApiKey,
    version: i16,
    throttle: Duration,
) -> Duration {
    // A flexible header ends with a list of tagged fields, which is empty.
    let at = LENGTH_LEN + INT_LEN + usize::from(response_header_version(api, version) > 0);
    let current = parts[0].get(at..).and_then(|body| body.first_chunk::<INT_LEN>());
    let Some(current) = current.map(|ms| i32::from_be_bytes(*ms)) else { return throttle };
    let ms = throttle_ms(throttle);
    if ms > current {
        let mut frame = parts[0].to_vec();
        frame[at..at + INT_LEN].copy_from_slice(&ms.to_be_bytes());
        parts[0] = Bytes::from(frame);
    }
    Duration::from_millis(u64::try_from(ms.max(current)).unwrap_or(0))
}

#[cfg(test)]
#[path = "throttle_time_test.rs"]
mod tests;
