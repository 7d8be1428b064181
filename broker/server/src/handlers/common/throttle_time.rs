//! Where answers say for how long a quota holds their client up. Nearly all begin with it, also those to changes of the cluster, which another
//! node may have given. Of the others Produce's handler tells it itself; those of ApiVersions and OffsetDelete don't.

use super::response::LENGTH_LEN;
use crate::quotas::throttle_ms;
use bytes::Bytes;
use model::time::Duration;
use protocol::{ApiKey, Message, Response, response_header_version};

/// Bytes of the correlation id, and of the milliseconds themselves.
const INT_LEN: usize = 4;

/// Whether answers begin with it at this version.
pub(crate) fn is_first<T: Response>(version: i16) -> bool {
    let first = <T as Message>::SCHEMA.fields.iter().find(|field| field.versions.contains(version));
    first.is_some_and(|field| field.name == "throttle_time_ms")
}

/// Has an answer that begins with it say that its client has to wait for so long, unless it says more. How long it says then.
pub(crate) fn tell(parts: &mut [Bytes], api: ApiKey, version: i16, throttle: Duration) -> Duration {
    // A flexible header ends with a list of tagged fields, which is empty.
    let at = LENGTH_LEN + INT_LEN + usize::from(response_header_version(api, version) > 0);
    let said = parts[0].get(at..).and_then(|body| body.first_chunk::<INT_LEN>());
    let Some(said) = said.map(|ms| i32::from_be_bytes(*ms)) else { return throttle };
    let ms = throttle_ms(throttle);
    if ms > said {
        let mut frame = parts[0].to_vec();
        frame[at..at + INT_LEN].copy_from_slice(&ms.to_be_bytes());
        parts[0] = Bytes::from(frame);
    }
    Duration::from_millis(u64::try_from(ms.max(said)).unwrap_or(0))
}

#[cfg(test)]
#[path = "throttle_time_test.rs"]
mod tests;
