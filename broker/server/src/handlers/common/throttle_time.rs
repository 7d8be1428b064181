//! Sets `throttle_time_ms` in an encoded response.
//!
//! It is the first field of nearly all responses, including those to metadata changes, which another node may
//! have encoded. Only in the responses to changes of delegation tokens is it the last field. The Produce and
//! DescribeDelegationToken handlers set the field themselves. ApiVersions and OffsetDelete responses do not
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

/// Whether `throttle_time_ms` is the last field of this metadata change's response.
fn is_last_field(api: ApiKey) -> bool {
    matches!(
        api,
        ApiKey::CreateDelegationToken | ApiKey::RenewDelegationToken | ApiKey::ExpireDelegationToken
    )
}

/// Raises `throttle_time_ms` to at least `throttle`, and returns the resulting throttle time. It must be the
/// response's first field, unless the API changes delegation tokens.
pub(crate) fn raise_throttle_time(
    parts: &mut [Bytes],
    api: ApiKey,
    version: i16,
    throttle: Duration,
) -> Duration {
    // A flexible header and a flexible body each end with a list of tagged fields, which is empty.
    let tags_len = usize::from(response_header_version(api, version) > 0);
    let (part, at) = match is_last_field(api) {
        true => (parts.len() - 1, parts[parts.len() - 1].len().saturating_sub(INT_LEN + tags_len)),
        false => (0, LENGTH_LEN + INT_LEN + tags_len),
    };
    let current = parts[part].get(at..).and_then(|body| body.first_chunk::<INT_LEN>());
    let Some(current) = current.map(|ms| i32::from_be_bytes(*ms)) else { return throttle };
    let ms = throttle_ms(throttle);
    if ms > current {
        let mut frame = parts[part].to_vec();
        frame[at..at + INT_LEN].copy_from_slice(&ms.to_be_bytes());
        parts[part] = Bytes::from(frame);
    }
    Duration::from_millis(u64::try_from(ms.max(current)).unwrap_or(0))
}

#[cfg(test)]
#[path = "throttle_time_test.rs"]
mod tests;
