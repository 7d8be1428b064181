//! Counts what a request builds from its body against `tidemark.http.memory.bytes`.
//!
//! The body has its own lease, but defaults of a schema and the names of CSV columns can make its records
//! much larger. A request never waits for this memory, because it already holds some.

use crate::body::{BodyLimits, UNPOOLED_BYTES};
use crate::error::ApiError;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use sync::{Lease, Pool};

/// A handler's lease from the pool for requests. It is released when the value is dropped.
pub(super) struct Memory {
    pool: Pool,
    lease: Option<Lease>,
}

impl Memory {
    /// Grows the lease to `bytes`, unless they are few.
    pub fn cover(&mut self, bytes: usize) -> Result<(), ApiError> {
        let rounded = bytes.next_multiple_of(UNPOOLED_BYTES);
        match &mut self.lease {
            None if bytes <= UNPOOLED_BYTES => {}
            None => self.lease = Some(self.take(rounded)?),
            Some(lease) if lease.bytes() >= bytes => {}
            Some(lease) => return lease.try_grow(rounded).then_some(()).ok_or_else(exhausted),
        }
        Ok(())
    }

    /// A separate lease, for memory that is released before the request ends.
    pub fn take(&self, bytes: usize) -> Result<Lease, ApiError> {
        self.pool.try_take(bytes).ok_or_else(exhausted)
    }
}

fn exhausted() -> ApiError {
    ApiError::coded(
        503,
        "the memory for requests is in use (tidemark.http.memory.bytes): try again, or send fewer records",
    )
}

impl<S: Sync> FromRequestParts<S> for Memory {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Memory, ApiError> {
        let limits =
            parts.extensions.get::<BodyLimits>().expect("the service adds the limits before routing");
        Ok(Memory { pool: limits.memory.clone(), lease: None })
    }
}

#[cfg(test)]
#[path = "memory_test.rs"]
mod tests;
